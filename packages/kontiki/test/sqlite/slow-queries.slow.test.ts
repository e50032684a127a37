import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createDeferred } from '#src/runtime/deferred.js';
import { nodeFileSystem } from '#src/runtime/index.js';
import { testDrivers } from '#src/sqlite/drivers.test-support.js';
import {
  DatabaseFullError,
  defineSqliteMachine,
  QueryTimeoutError,
  ReadLimitError,
} from '#src/sqlite/index.js';
import { oneNode, SERIES } from './one-node.test-support.js';

const ENDLESS = [`${SERIES} SELECT count(*) FROM n`, Number.MAX_SAFE_INTEGER];

const machineOf = (driver: string, limits: object, slowQueries = {}) =>
  defineSqliteMachine({
    driver,
    limits,
    initial: (db) => db.exec('CREATE TABLE t (a)'),
    commands: { add: (db, a) => db.run('INSERT INTO t VALUES (?)', a) },
    slowQueries: { all: (db, what) => db.all(...what), ...slowQueries },
  });

testDrivers('a slow query sees earlier writes, and none that run meanwhile', async (driver, t) => {
  const [begun, written] = [createDeferred(), createDeferred()];
  let kept: { get(sql: string): Promise<unknown> };
  const twice = async (db) => {
    const first = await db.values('SELECT count(*) FROM t');
    kept = db;
    begun.resolve();
    await written.promise;
    return [first, await db.get('SELECT count(*) AS n FROM t')];
  };
  const one = await oneNode(t);
  const machine = machineOf(driver, { rows: 5 }, { twice });
  const client = await one.start(machine);
  assert.deepEqual(await client.all(['SELECT * FROM t']), []);
  await client.add(Buffer.of(1));
  const reply = client.raft.io().sendReadOnly(machine.encode('twice'));
  await begun.promise;
  await client.add(2n ** 62n);
  written.resolve();
  assert.deepEqual(machine.decode((await reply).message), [[[1]], { n: 1 }]);
  const rows = await client.all(['SELECT a FROM t']);
  assert.deepEqual([[...rows[0].a], rows[1].a], [[1], 2n ** 62n]);
  await assert.rejects(kept!.get('SELECT 1'), /only until/);
  await assert.rejects(client.all(['DELETE FROM t']), /must not change/);
  await assert.rejects(client.all(['SELECT b FROM t']), { sqliteCode: 'SQLITE_ERROR' });
  await assert.rejects(client.all([`${SERIES} SELECT i FROM n`, 6]), ReadLimitError);
});

testDrivers('a statement without an end is killed at its deadline', async (driver, t) => {
  const one = await oneNode(t);
  const machine = machineOf(driver, { slowQueryMs: 8000 });
  const client = await one.start(machine);
  await client.add(1);
  let hasEnded = false;
  const endless = client.raft.io().sendReadOnly(machine.encode('all', ENDLESS));
  void endless.then(() => {
    hasEnded = true;
  });
  for (let i = 0; i < 5; i++) await client.add(i);
  assert.equal(hasEnded, false);
  const { message } = await endless;
  assert.throws(() => machine.decode(message), QueryTimeoutError);
  assert.deepEqual(await client.all(['SELECT count(*) AS n FROM t']), [{ n: 6 }]);
});

testDrivers('a slow query is ended before the disk is full', async (driver, t) => {
  const [one, fileSystem] = [await oneNode(t), nodeFileSystem()];
  let freeBytes = 2 ** 30;
  fileSystem.freeBytes = async () => freeBytes;
  const greedy = (db) => {
    freeBytes = 2 ** 23;
    return db.all(...ENDLESS);
  };
  const client = await one.start(machineOf(driver, {}, { greedy }), { fileSystem });
  await client.add(1);
  await assert.rejects(client.greedy(), DatabaseFullError);
  assert.deepEqual(await client.all(['SELECT a FROM t']), [{ a: 1 }]);
});

test('a slow query needs a name of its own', () => {
  assert.throws(() => machineOf('node:sqlite', {}, { add: () => 0 }), /has the name of a command/);
  assert.throws(() => machineOf('node:sqlite', {}, { other: 1 }), /must be a function/);
});
