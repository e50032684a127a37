/** Each server has a file system of its own, in a mount namespace of its own. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { freePorts, kontiki, startServerWith, temporaryFolder } from '#src/cli/cli.test-support.js';
import { connect } from '#src/index.js';
import { testDrivers } from '#src/sqlite/drivers.test-support.js';
import { DatabaseFullError } from '#src/sqlite/index.js';
import { eventually } from '#src/testing/index.js';
import { SERIES, SETTINGS } from './one-node.test-support.js';

const MIB = 2 ** 20;
const FLAGS = Object.entries(SETTINGS).flatMap(([key, value]) => ['-D', `${key}=${value}`]);
const UNSHARE = ['unshare', process.getuid?.() === 0 ? '-m' : '-rm'];
const MOUNT = 'mount -t tmpfs -o "size=$0m" volume "$1" && shift && exec "$@"';
const canMount = (folder: string): boolean =>
  spawnSync(UNSHARE[0], [UNSHARE[1], 'sh', '-c', MOUNT, '1', folder, 'true']).status === 0;

const ADD = `${SERIES} INSERT INTO t (a) SELECT zeroblob(20000) FROM n`;
const REBUILD = `CREATE TABLE next (id INTEGER PRIMARY KEY, a NOT NULL, b);
  INSERT INTO next SELECT * FROM t; DROP TABLE t; ALTER TABLE next RENAME TO t`;

const moduleOf = (driver: string) => `
  import { defineSqliteMachine } from '${import.meta.resolve('#src/sqlite/index.js')}';
  const spec = {
    driver: ${JSON.stringify(driver)},
    initial: (db) => db.exec(\`CREATE TABLE t (id INTEGER PRIMARY KEY, a, b);
      CREATE TABLE child (id REFERENCES t ON DELETE CASCADE)\`),
    commands: {
      run: (db, what) => db.run(...what),
      loop(db, count) {
        for (let i = 0; i < count; i++) db.run('INSERT INTO t (a) VALUES (zeroblob(20000))');
      },
      read: (db, what) => db.values(...what),
      careless(db, what) {
        try { db.run(...what); } catch {}
        db.run('INSERT INTO t (a) VALUES (1)');
      },
    },
    queries: { count: (db) => db.values('SELECT count(*) FROM t')[0][0] },
  };
  export const one = defineSqliteMachine(spec);
  export default defineSqliteMachine({
    ...spec, version: 2, previous: one, migrate: (db) => db.exec(\`${REBUILD}\`),
    queries: { ...spec.queries, isNew: () => true },
  });`;

async function groupOn(t: TestContext, driver: string, folder: string, megabytes: number[]) {
  const module = join(folder, 'machine.mjs');
  writeFileSync(module, moduleOf(driver));
  const ids = megabytes.map((_, i) => `n${i}`);
  const peers = (await freePorts(ids.length)).map((port, i) => `n${i}:127.0.0.1:${port}`).join();
  const servers = await Promise.all(
    ids.map((id, i) => {
      const dir = join(folder, id);
      mkdirSync(dir);
      const wrapper = [...UNSHARE, 'sh', '-c', MOUNT, String(megabytes[i]), dir];
      return startServerWith(t, wrapper, '-i', id, '-s', dir, '-m', module, '-r', peers, ...FLAGS);
    }),
  );
  let logs = '';
  for (const { stderr } of servers) stderr!.on('data', (text) => (logs += text));
  const { one, default: two } = await import(pathToFileURL(module).href);
  const clientOf = async (definition) => {
    const client = await connect(definition, peers, {
      connectTimeoutMs: 60_000,
      timeoutMs: 55_000,
    });
    t.after(() => client.close());
    return client;
  };
  const client = await clientOf(one);
  return {
    client,
    logs: () => logs,
    newClient: () => clientOf(two),
    fileOf: (i: number) => `/proc/${servers[i].pid}/root${join(folder, ids[i], 'other')}`,
    lead: (id: string) =>
      eventually(
        `${id} leads`,
        async () => (await kontiki('leader', 'transfer', id, '--peers', peers)).code === 0,
        60_000,
      ),
    /** Every member runs, serves, and has these rows. */
    async requireRows(count: number) {
      assert.deepEqual(new Set(servers.map(({ exitCode }) => exitCode)), new Set([null]), logs);
      for (const serverId of ids) {
        const read = () =>
          client.raft
            .io()
            .sendReadOnly(one.encode('count'), { serverId })
            .then(({ message }) => one.decode(message), String);
        await eventually(`${serverId} has ${count}`, async () => (await read()) === count, 60_000);
      }
      assert.doesNotMatch((await kontiki('doctor', '--peers', peers)).out, /differ/);
    },
  };
}

function testDisks(title: string, megabytes: number[], body): void {
  testDrivers(title, async (driver, t) => {
    const folder = await temporaryFolder(t);
    if (!canMount(folder)) return t.skip('it mounts file systems in namespaces of Linux');
    await body(await groupOn(t, driver, folder, megabytes));
  });
}

const isFull = (error): boolean =>
  error instanceof DatabaseFullError && /that the disk of n[12] can spare/.test(error.message);

for (const [leader, disk] of [
  ['n0', 'the largest'],
  ['n1', 'a small'],
]) {
  const title = `a command that does not fit is its caller's error, if the leader has ${disk} disk`;
  testDisks(title, [900, 128, 128], async ({ client, lead, requireRows }) => {
    await lead(leader);
    for (let i = 0; i < 8; i++) await client.run([ADD, 300]);
    await client.loop(1);
    await requireRows(2401);
    const sorted = `${SERIES} SELECT count(*) FROM (SELECT DISTINCT i, zeroblob(20000) FROM n)`;
    for (const [name, input] of [
      ['run', [ADD, 7000]],
      ['loop', 7000],
      ['careless', [ADD, 7000]],
      ['run', ['UPDATE t SET a = zeroblob(20001)']],
      ['run', ['CREATE INDEX i ON t (a)']],
      ['run', [sorted, 7000]],
      ['read', ['SELECT a FROM t']],
    ])
      await assert.rejects(client[name](input), isFull, `${name} ${input}`);
    await client.run([ADD, 99]);
    await requireRows(2500);
  });
}

testDisks(
  'a member whose disk another program fills says so',
  [48],
  async ({ client, fileOf, logs }) => {
    await client.run([ADD, 1]);
    assert.throws(() => writeFileSync(fileOf(0), Buffer.alloc(48 * MIB)), { code: 'ENOSPC' });
    await Promise.allSettled([client.run(['DELETE FROM t'], { timeoutMs: 5000 })]);
    await eventually('its log', () => /the disk of \S+\/n0\S* is full: free/.test(logs()), 60_000);
  },
);

testDisks('commands in flight do not fill a disk together', [900, 128, 128], async (group) => {
  await group.lead('n0');
  await group.client.run([ADD, 1]);
  const double = () => group.client.run(['INSERT INTO t (a) SELECT a FROM t']);
  const outcomes = await Promise.allSettled(Array.from({ length: 14 }, double));
  const refused = outcomes.filter(({ status }) => status === 'rejected');
  assert.ok(refused.length > 0 && refused.length < 10, `${refused.length} were refused`);
  for (const { reason } of refused) assert.ok(reason instanceof DatabaseFullError, reason);
  await group.requireRows(2 ** (14 - refused.length));
});

testDisks(
  'a migration waits for space, and the old version runs',
  [900, 200, 900],
  async (group) => {
    const { client, fileOf, lead, newClient, requireRows } = group;
    await lead('n0');
    for (let i = 0; i < 6; i++) await client.run([ADD, 300]);
    await client.run(['INSERT INTO child VALUES (1)']);
    writeFileSync(fileOf(1), Buffer.alloc(90 * MIB));
    await eventually(
      'the leader knows',
      () =>
        client
          .run([`${SERIES} SELECT DISTINCT i, zeroblob(20000) FROM n`, 3000])
          .then(() => false, isFull),
      60_000,
    );
    const next = await newClient();
    await assert.rejects(next.isNew(), (error) => isFull(error) && /migration/.test(error.message));
    assert.equal(await next.run(['DELETE FROM t WHERE id > 1700']), 100);
    assert.equal(await next.count(), 1700);
    await requireRows(1700);
    rmSync(fileOf(1));
    await eventually(
      'it has migrated',
      () => next.isNew().catch((error) => assert.ok(isFull(error))),
      300_000,
    );
    assert.equal(await next.run(['DELETE FROM child']), 1);
    await requireRows(1700);
  },
);
