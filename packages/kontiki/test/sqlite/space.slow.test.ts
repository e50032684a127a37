import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, kontiki, temporaryFolder } from '#src/cli/cli.test-support.js';
import { NULL_LOGGER } from '#src/common/logger.js';
import { connect, startNode } from '#src/index.js';
import { nodeFileSystem } from '#src/runtime/index.js';
import { loadDriver } from '#src/sqlite/driver.js';
import { testDrivers } from '#src/sqlite/drivers.test-support.js';
import { DatabaseFullError, defineSqliteMachine } from '#src/sqlite/index.js';
import { eventually } from '#src/testing/index.js';
import { GROUP, oneNode, SERIES, SETTINGS } from './one-node.test-support.js';

const MIB = 2 ** 20;

const machineOf = (driver: string) =>
  defineSqliteMachine({
    driver,
    initial: (db) => db.exec('CREATE TABLE t (a, b DEFAULT 0)'),
    commands: {
      add: (db, rows) => db.run(`${SERIES} INSERT INTO t (a) SELECT zeroblob(2000) FROM n`, rows),
      run: (db, sql) => db.run(sql),
    },
    queries: { ids: (db) => db.values('SELECT count(*), min(rowid), max(rowid) FROM t')[0] },
  });

/** A file system that reports the free space that the test sets. */
function diskWith(freeBytes: number) {
  const disk = { freeBytes, fileSystem: nodeFileSystem() };
  disk.fileSystem.freeBytes = async () => disk.freeBytes;
  return disk;
}

testDrivers('near a full disk only what adds no data is accepted', async (driver, t) => {
  const [one, disk] = [await oneNode(t), diskWith(1000 * MIB)];
  const client = await one.start(machineOf(driver), { fileSystem: disk.fileSystem });
  const doctor = async () => (await kontiki('doctor', '--peers', one.peers)).out;
  await client.add(4000);
  disk.freeBytes = 10 * MIB;
  await eventually('doctor knows', async () => /refuses commands that add/.test(await doctor()));
  for (const sql of [
    'INSERT INTO t VALUES (1, 1)',
    `${SERIES.replace('?', '100')} INSERT INTO t (a) SELECT zeroblob(100000) FROM n`,
    'UPDATE t SET a = zeroblob(20000) WHERE rowid = 1',
  ])
    await assert.rejects(client.run(sql), DatabaseFullError, sql);
  await assert.rejects(client.run('DELETE FROM t'), /change fewer rows/);
  await assert.rejects(client.run('DELETE FROM nothing'), { name: 'SqlError' });
  assert.equal(await client.run('UPDATE t SET b = 1 WHERE rowid = 1'), 1);
  assert.equal(await client.run('DELETE FROM t WHERE rowid <= 100'), 100);
  assert.deepEqual([await client.ids(), client.node.failure], [[3900, 101, 4000], undefined]);
  disk.freeBytes = 1000 * MIB;
  await eventually('there is room', async () => !/refuses/.test(await doctor()));
  assert.equal(await client.add(4000), 4000);
});

testDrivers("a follower's full disk stops growth too", async (driver, t) => {
  const [dir, machine] = [await temporaryFolder(t), machineOf(driver)];
  const peers = (await freePorts(2)).map((port, i) => `n${i}:127.0.0.1:${port}`).join();
  const disks = [diskWith(1000 * MIB), diskWith(1000 * MIB)];
  const start = (i: number) => {
    const options = { id: `n${i}`, peers, dir: join(dir, `n${i}`), options: SETTINGS };
    return startNode(machine, { ...options, logger: NULL_LOGGER, fileSystem: disks[i].fileSystem });
  };
  await using first = await start(0);
  await using _second = await start(1);
  await using client = await connect(machine, peers, { connectTimeoutMs: 60_000 });
  await client.add(2);
  const follower = first.isLeader ? 1 : 0;
  disks[follower].freeBytes = 10 * MIB;
  const outcome = () => client.add(1).then(String, String);
  await eventually('it is refused', async () =>
    (await outcome()).includes(`n${follower} is nearly`),
  );
  assert.equal(await client.run('DELETE FROM t WHERE rowid = 1'), 1);
  disks[follower].freeBytes = 1000 * MIB;
  await eventually('it is accepted', async () => (await outcome()) === '1');
});

testDrivers('a copy that would take the reserve is refused beforehand', async (driver, t) => {
  const [one, disk] = [await oneNode(t), diskWith(1000 * MIB)];
  const client = await one.start(machineOf(driver), { fileSystem: disk.fileSystem });
  await client.add(8000);
  disk.freeBytes = 40 * MIB;
  const root = join(one.dir, GROUP);
  const backup = () => kontiki('storage', 'backup', '--online', root, join(one.dir, 'backup'));
  assert.match((await backup()).err, /needs \d+ MiB of free space beside it, and 40 MiB are free/);
  assert.match((await kontiki('doctor', '--peers', one.peers)).out, /to copy its database/);
  disk.freeBytes = 1000 * MIB;
  assert.equal((await backup()).code, 0);
});

testDrivers('the file shrinks after a deletion, without further commands', async (driver, t) => {
  const one = await oneNode(t);
  const client = await one.start(machineOf(driver));
  await client.add(10_000);
  await eventually('a checkpoint', () => statSync(one.file).size > 15 * MIB);
  await client.run('DELETE FROM t WHERE rowid <= 9900');
  await eventually('it is small', () => statSync(one.file).size < 3 * MIB, 60_000);
  assert.deepEqual(await client.ids(), [100, 9901, 10_000]);
});

testDrivers('compact shrinks a database of 0.4.0, and keeps its rowids', async (driver, t) => {
  const [one, machine] = [await oneNode(t), machineOf(driver)];
  await (await one.start(machine)).add(5000);
  const compact = () => kontiki('storage', 'compact', one.dir, '--driver', driver);
  assert.match((await compact()).err, /stop its server/);
  await one.stop();
  const byHand = loadDriver(driver).open(one.file);
  byHand.exec('PRAGMA auto_vacuum = NONE; VACUUM; DELETE FROM t WHERE rowid <= 4900');
  byHand.close();
  assert.ok(statSync(one.file).size > 8 * MIB);
  assert.equal((await compact()).err, '');
  assert.ok(statSync(one.file).size < MIB);
  assert.deepEqual(readdirSync(join(one.file, '..')).sort(), ['state.id', 'state.sqlite']);
  assert.deepEqual(await (await one.start(machine)).ids(), [100, 4901, 5000]);
  await one.stop();
  const after = loadDriver(driver).open(one.file);
  assert.equal(after.prepare('PRAGMA auto_vacuum').get()?.['auto_vacuum'], 2n);
  after.close();
});
