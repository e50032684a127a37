import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { simulatedEngine } from './engine/simulated-engine.test-support.js';
import { roleFolder } from './folder.test-support.js';
import { loadMany } from './load-many.js';
import { storageOf } from './storage.js';
import { residentTable, table } from './types.js';

const ROWS = table('r');
const RESIDENT = residentTable('s');
const KEYS = ['a', 'b', 'c'];
const turn = () => new Promise(setImmediate);

/** While `bed.isLate`, each read and write of the engine waits in `bed.waiting` with its result. */
async function lateDatabase(t, cacheBytes?: number) {
  const engine = simulatedEngine();
  const bed = { isLate: false, waiting: [], snapshots: 0, writing: undefined, fetches: [] };
  const late = (result) =>
    bed.isLate ? new Promise((resolve) => bed.waiting.push(() => resolve(result))) : result;
  async function open(...where) {
    const rows = await engine.open(...where);
    return {
      close: () => rows.close(),
      write(batch) {
        bed.writing = rows.write(batch);
        return late(bed.writing);
      },
      snapshot() {
        const snapshot = rows.snapshot();
        bed.snapshots++;
        return {
          getMany: (keys) => bed.fetches.push(keys.length) && late(snapshot.getMany(keys)),
          scan: (...page) => late(snapshot.scan(...page)),
          close: () => snapshot.close().then(() => bed.snapshots--),
        };
      },
    };
  }
  const storage = storageOf({ databaseEngine: { ...engine, open, cacheBytes } });
  return { bed, late, database: await roleFolder(t).open({ storage, resident: [RESIDENT] }) };
}

/** The flush ends while the step before the write still waits. */
const OVERTAKING_WRITE = [
  ['put', 0],
  ['flush', 0],
  ['end', 1],
];
/** Orders that random steps seldom take. */
const RACES = [
  ['put', 'read', 'put'].map((kind) => [kind, 0]),
  [['load', 0], ...OVERTAKING_WRITE],
  [['read', 0], ...OVERTAKING_WRITE],
  [['read', 0], ...OVERTAKING_WRITE, ['load', 0], ['end', 0]],
];

for (const cacheBytes of [0, undefined]) {
  test(`readers keep their state among late reads, cache: ${cacheBytes !== 0}`, async (t) => {
    const { bed, late, database } = await lateDatabase(t, cacheBytes);
    const kinds = fc.constantFrom('put', 'put', 'delete', 'flush', 'read', 'load', 'end', 'end');
    const steps = fc.array(fc.tuple(kinds, fc.nat(59)), { minLength: 30, maxLength: 50 });
    let runs = 0;
    const property = fc.property(steps, async (drawn) => {
      const prefix = `${runs++}/`;
      const model = new Map();
      const running = [];
      const read = (key, state = new Map(model)) =>
        database.read(async (reader) => {
          await late(undefined);
          assert.equal(await reader.load(ROWS, key), state.get(key));
          assert.equal(reader.get(RESIDENT, key), state.get(key));
          const expected = [...state].filter(([, row]) => row !== undefined).sort();
          assert.deepEqual(await reader.scan(ROWS, { prefix }).take(9), expected);
        });
      const load = async (key, row = model.get(key)) =>
        assert.equal(await database.load(ROWS, key), row);
      const write = (key, row) => {
        model.set(key, row);
        database.write((tx) =>
          [ROWS, RESIDENT].map((rows) =>
            row === undefined ? tx.delete(rows, key) : tx.put(rows, key, row),
          ),
        );
      };
      bed.isLate = true;
      for (const [n, [kind, choice]] of drawn.entries()) {
        const end = () => bed.waiting.splice(choice % bed.waiting.length, 1)[0]?.();
        const put = (key) => write(key, n);
        const step = { put, delete: write, flush: () => database.flush(), read, load, end }[kind];
        running.push(Promise.allSettled([step(prefix + KEYS[choice % 3])]));
        await turn()
          .then(turn)
          .then(() => bed.writing);
      }
      bed.isLate = false;
      for (const end of bed.waiting.splice(0)) end();
      for (const [{ reason }] of await Promise.all(running)) assert.ifError(reason);
      for (const key of model.keys()) await load(key);
    });
    await fc.assert(property, { numRuns: 150, examples: RACES.map((race) => [race]) });
    await turn();
    assert.equal(bed.snapshots, 1);
  });
}

test('O-115c: a row that has changed since its reader began gets no stamp', async (t) => {
  const { database } = await lateDatabase(t);
  const told = [];
  const body = async (reader) => {
    database.write((tx) => tx.put(ROWS, 'a', 1));
    await loadMany(reader, ROWS, ['a', 'b']);
    await database.flush();
    await reader.load(ROWS, 'a');
  };
  await database.read(body, (key) => told.push(key));
  assert.deepEqual(told, [undefined, 'r/b', undefined]);
});

test('loads share bounded reads, and absent and flushed rows need no further one', async (t) => {
  const { bed, database } = await lateDatabase(t);
  const keys = Array.from({ length: 70 }, (_, n) => `${n}`);
  await Promise.all([loadMany(database, ROWS, keys), database.load(ROWS, '0')]);
  database.write((tx) => tx.put(ROWS, 'new', 1));
  await database.flush();
  await loadMany(database, ROWS, [...keys, 'new']);
  assert.deepEqual(bed.fetches, [32, 32, 6]);
});

test('a transaction that has ended takes no change, and pins no snapshot', async (t) => {
  const tx = (await lateDatabase(t)).database.write((one) => one);
  assert.throws(() => tx.delete(ROWS, 'a'), /after its end/);
  assert.throws(() => tx.scan(ROWS), /after its end/);
});
