import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Logger, nodeRuntime } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { Scheduler } from '../common/scheduler.js';
import { StoreError } from '../model/errors.js';
import { Database } from './database.js';
import { DigestComparison, verdictOf } from './digest-comparison.js';
import { simulatedEngine } from './engine/simulated-engine.test-support.js';
import { RESULTS } from './executor.js';
import { numberKey } from './keys.js';
import { APPLIED } from './positions.js';
import { digestOf } from './state-digest.js';
import { storageOf } from './storage.js';
import { table } from './types.js';

const ROWS = table<unknown>('r');
const HOUR_MS = 3_600_000;
const runtime = nodeRuntime();

/** Members whose comparisons call each other directly. `old` ones do not know the call. */
async function startGroup(t: TestContext, size: number, { old = -1, intervalMs = HOUR_MS } = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-digest-'));
  const voters = Array.from({ length: size }, (_, n) => ({ id: `${n}`, address: `node-${n}:1` }));
  const start = async ({ id }: { id: string }) => {
    const failures: Error[] = [];
    const verdicts: string[] = [];
    const database = await Database.open({
      directory: join(folder, id),
      format: { name: 'test', version: 1 },
      runtime,
      storage: storageOf({ databaseEngine: simulatedEngine() }),
      onFailure: (error) => failures.push(error),
    });
    const logger: Logger = {
      isEnabled: () => true,
      log: (_, text) => void verdicts.push(...(/entry \d+ is \w+$/.exec(text) ?? [])),
    };
    const state = { database, appliedIndex: -1 };
    const comparison: DigestComparison = new DigestComparison({
      task: new Scheduler(runtime).task('digest'),
      nodeId: id,
      intervalMs,
      runtime,
      logger,
      state: () => state,
      voters: () => voters,
      async ask(member, index) {
        if (member.id === `${old}`) throw new StoreError('NotSupported', 'no such method');
        return members[Number(member.id)]!.comparison.reply(index);
      },
    });
    const apply = (timeMs: number, row: unknown): void => {
      const index = state.appliedIndex + 1;
      if (id !== `${old}`) comparison.beforeCommand(index, timeMs);
      database.write((tx) => {
        tx.put(ROWS, numberKey(index), row);
        tx.put(APPLIED, '', { term: 1, index });
      });
      state.appliedIndex = index;
    };
    return { database, comparison, failures, verdicts, apply };
  };
  const members: Awaited<ReturnType<typeof start>>[] = await Promise.all(voters.map(start));
  t.after(async () => {
    for (const { comparison } of members) await comparison.close();
    for (const { database } of members) await database.close();
    await rm(folder, { recursive: true });
  });
  const verdicts = async (count = 1): Promise<string[]> => {
    const current = members.filter((_, n) => n !== old);
    await eventually('verdicts', () => current.every((one) => one.verdicts.length >= count));
    return current.map((one) => one.verdicts[count - 1]!);
  };
  return { members, verdicts };
}

test('only more than half of all voters can outvote a member', () => {
  assert.equal(verdictOf('a', ['a', 'a'], 3), 'agreed');
  assert.equal(verdictOf('a', ['a', 'b', 'b'], 3), 'outvoted');
  assert.equal(verdictOf('a', ['a', 'b', 'c'], 3), 'disputed');
  assert.equal(verdictOf('a', ['a', 'b', 'b'], 4), 'disputed');
  assert.equal(verdictOf('a', ['a', 'a'], 5), 'unknown');
});

test('a digest has every replicated row of its moment, and nothing local', async (t) => {
  const [a, b] = (await startGroup(t, 2)).members.map(({ database }) => database);
  const digest = (database: Database) => digestOf(database, () => new Promise(setImmediate));
  for (let n = 0; n < 600; n++) {
    a!.write((tx) => tx.put(ROWS, numberKey(n), { x: n, y: { p: 1, q: [2] }, z: undefined }));
    b!.write((tx) => tx.put(ROWS, numberKey(n), { y: { q: [2], p: 1 }, x: n }));
    a!.write((tx) => tx.put(RESULTS, numberKey(n), { result: n }));
  }
  a!.write((tx) => tx.put(APPLIED, '', { term: 1, index: 7 }));
  await a!.flush();
  const running = digest(a!);
  a!.write((tx) => tx.delete(ROWS, numberKey(599)));
  await a!.flush();
  assert.equal(await running, await digest(b!));
  assert.notEqual(await digest(a!), await digest(b!));
});

test('members compare at one entry, wherever each is, and one is outvoted', async (t) => {
  const { members, verdicts } = await startGroup(t, 3);
  for (const [n, { apply }] of members.entries()) {
    apply(0, n === 1 ? 'wrong' : 'right');
    apply(1, 'right');
    for (let more = 0; more <= n; more++) apply(HOUR_MS, 'later');
    await new Promise(setImmediate);
  }
  assert.deepEqual(await verdicts(), [
    'entry 1 is agreed',
    'entry 1 is outvoted',
    'entry 1 is agreed',
  ]);
  assert.deepEqual(
    members.map(({ failures }) => failures.length),
    [0, 1, 0],
  );
  assert.throws(() => members[1]!.database.records(), { reason: 'Corrupt', message: /majority/ });
});

test('without a majority the members report, until they agree again', async (t) => {
  const { members, verdicts } = await startGroup(t, 3, { old: 2 });
  for (const [n, { apply }] of members.entries()) {
    apply(0, n);
    apply(HOUR_MS, 'right');
  }
  assert.deepEqual(await verdicts(), ['entry 0 is disputed', 'entry 0 is disputed']);
  assert.match(members[0]!.comparison.dispute!, /of that on node-1:1 differ at entry 0/);
  for (const { database, apply } of members) {
    database.write((tx) => tx.put(ROWS, numberKey(0), 'right'));
    apply(2 * HOUR_MS, 'right');
  }
  assert.deepEqual(await verdicts(2), ['entry 1 is agreed', 'entry 1 is agreed']);
  assert.equal(members[0]!.comparison.dispute, undefined);
  assert.deepEqual(
    members.flatMap(({ failures }) => failures),
    [],
  );
});

test('in an idle group, one member makes the others compare', async (t) => {
  const { members, verdicts } = await startGroup(t, 3, { intervalMs: 50 });
  for (const [n, { apply }] of members.entries()) apply(0, n === 2 ? 'wrong' : 'right');
  members[0]!.comparison.start();
  assert.deepEqual(await verdicts(), [
    'entry 0 is agreed',
    'entry 0 is agreed',
    'entry 0 is outvoted',
  ]);
});

test('a member takes no digest for a position that it has not reached, or has left', async (t) => {
  const { apply, comparison } = (await startGroup(t, 2)).members[0]!;
  apply(0, 'a');
  apply(0, 'b');
  assert.deepEqual(
    [comparison.reply(0), comparison.reply(2)],
    [{ state: 'none' }, { state: 'pending' }],
  );
});
