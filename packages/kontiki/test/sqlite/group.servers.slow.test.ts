import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import {
  freePorts,
  kontiki,
  startServer,
  stopped,
  temporaryFolder,
} from '#src/cli/cli.test-support.js';
import { connect, groupIdOf } from '#src/index.js';
import { loadDriver } from '#src/sqlite/driver.js';
import { testDrivers } from '#src/sqlite/drivers.test-support.js';
import { defineSqliteMachine, SqlError } from '#src/sqlite/index.js';
import { eventually, MiniCluster } from '#src/testing/index.js';

const LIBRARY = import.meta.resolve('#src/sqlite/index.js');
const GROUP = groupIdOf('demoRaftGroup123').uuid;
const SETTINGS = ['rpc.timeout.min=1s', 'rpc.timeout.max=2s', 'log.purge.gap=1'].flatMap((one) => [
  '-D',
  `raft.server.${one}`,
]);

const sourceOf = (driver: string, exported: string) => `
  import { defineSqliteMachine } from ${JSON.stringify(LIBRARY)};
  const spec = {
    driver: ${JSON.stringify(driver)},
    initial: (db) => db.exec('CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT NOT NULL)'),
    commands: {
      add: (db, texts) => texts.map((one) => db.run('INSERT INTO notes (text) VALUES (?)', one)),
    },
    queries: { count: (db) => db.get('SELECT count(*) AS n FROM notes').n },
  };
  const one = defineSqliteMachine(spec);
  const migrate = (db) => db.exec("ALTER TABLE notes ADD tag DEFAULT 'old'");
  const queries = { ...spec.queries, tag: (db) => db.get('SELECT tag FROM notes').tag };
  const two = defineSqliteMachine({ ...spec, version: 2, previous: one, migrate, queries });
  const initial = (db) => [spec.initial(db), migrate(db)];
  const forgetful = defineSqliteMachine({ ...spec, version: 2, previous: one, initial, queries });
  const broken = defineSqliteMachine({
    ...spec, version: 2, previous: one, queries, migrate: (db) => db.exec('DROP TABLE none') });
  export default ${exported};`;

async function groupOf(t: TestContext, driver: string, size: number) {
  const folder = await temporaryFolder(t);
  const peers = (await freePorts(size)).map((port, i) => `n${i}:127.0.0.1:${port}`).join();
  const moduleOf = (version: string) => join(folder, `${version}.mjs`);
  for (const version of ['one', 'two', 'forgetful', 'broken'])
    writeFileSync(moduleOf(version), sourceOf(driver, version));
  const servers = {};
  const rootOf = (id: string) => join(folder, id, GROUP);
  const group = {
    ...{ folder, peers, rootOf },
    databaseOf: (id: string) => join(rootOf(id), 'sm/durable-state/state.sqlite'),
    async start(id: string, version = 'one', storage = id) {
      servers[id] = await startServer(
        t,
        '-i',
        id,
        '--peers',
        peers,
        '-s',
        join(folder, storage),
        '-m',
        moduleOf(version),
        ...SETTINGS,
      );
    },
    kill: (id: string) => stopped(servers[id], 'SIGKILL'),
    command: (...args: string[]) => kontiki(...args, '--peers', peers),
    async connect(version = 'one') {
      const definition = (await import(pathToFileURL(moduleOf(version)).href)).default;
      const client = await connect(definition, peers, { connectTimeoutMs: 60_000 });
      t.after(() => client.close());
      const countAt = (serverId: string) =>
        client.raft
          .io()
          .sendReadOnly(definition.encode('count'), { serverId })
          .then(({ message }) => definition.decode(message), String);
      return { ...client, countAt };
    },
  };
  await Promise.all(Array.from({ length: size }, (_, i) => group.start(`n${i}`)));
  return group;
}

testDrivers(
  'a member gets a copy, and the schema is upgraded one member at a time',
  async (driver, t) => {
    const group = await groupOf(t, driver, 3);
    const notes = await group.connect();
    assert.equal(await notes.count(), 0);
    await assert.rejects(
      notes.add(['a', null]),
      (error) => error instanceof SqlError && error.sqliteCode === 'SQLITE_CONSTRAINT_NOTNULL',
    );
    await eventually('n2 has reported', async () => (await notes.countAt('n2')) === 0);
    await group.kill('n2');
    for (let i = 0; i < 60; i++) await notes.add(['x'.repeat(500_000)]);
    await eventually('a checkpoint', () => statSync(group.databaseOf('n0')).size > 8e6);
    for (const id of ['n0', 'n1']) {
      await group.kill(id);
      await group.start(id, 'two');
    }
    const upgraded = await group.connect('two');
    await assert.rejects(upgraded.tag(), {
      name: 'StateVersionError',
      message: /yet: n2 runs version 1 \(SQLite [\d.]+\)\./,
    });
    assert.match(
      (await group.command('status')).out,
      /RUNS[\s\S]*n1 .*version 2 .*\nn2 +no reply .*version 1/,
    );
    await group.start('n2', 'two');
    await eventually('n2 has all', async () => (await notes.countAt('n2')) === 60);
    assert.ok(
      !readdirSync(join(group.rootOf('n2'), 'current')).some((name) =>
        /^log_(inprogress_)?0\b/.test(name),
      ),
    );
    assert.equal(await upgraded.tag(), 'old');
    await eventually('no copy is left', () =>
      ['n0', 'n1'].every((id) => readdirSync(join(group.rootOf(id), 'tmp')).length === 0),
    );
  },
);

testDrivers(
  'a row that was changed by hand is noticed, and resync repairs it',
  async (driver, t) => {
    const group = await groupOf(t, driver, 3);
    const notes = await group.connect();
    await notes.add(['a', 'b']);
    await group.command('leader', 'transfer', 'n1');
    assert.match((await group.command('member', 'resync', 'n1')).err, /not known to differ/);
    await eventually('n1 has them', async () => (await notes.countAt('n1')) === 2);
    await notes.raft.snapshotManagement('n1').create(30_000, { force: true });
    const byHand = loadDriver(driver).open(group.databaseOf('n1'));
    byHand.exec("DELETE FROM notes WHERE text = 'a'");
    byHand.close();
    await notes.add(['c']);
    const doctor = async () => (await group.command('doctor')).out;
    await eventually(
      'n1 is named',
      async () => /state of n1 differs.*\n.*member resync n1/.test(await doctor()),
      300_000,
    );
    const { out, err } = await group.command('member', 'resync', 'n1');
    assert.match(out, /^n1 has the state of n[02]/, err);
    await eventually('all agree', async () => !/differs/.test(await doctor()));
    await eventually('n1 serves again', async () => (await notes.countAt('n1')) === 3);
  },
);

testDrivers('a member whose file was changed replaces its state by itself', async (driver, t) => {
  const group = await groupOf(t, driver, 3);
  const notes = await group.connect();
  await notes.add(['a', 'b']);
  await eventually('n1 has them', async () => (await notes.countAt('n1')) === 2);
  await notes.raft.snapshotManagement('n1').create(30_000, { force: true });
  const byHand = loadDriver(driver).open(group.databaseOf('n1'));
  byHand.exec("DELETE FROM notes WHERE text = 'a'");
  byHand.close();
  await notes.add(['c']);
  const refuses = async () => /NotLeader/.test(String(await notes.countAt('n1')));
  await eventually('n1 stops serving', refuses, 300_000);
  assert.equal(await notes.count(), 3);
  await eventually('n1 serves again', async () => (await notes.countAt('n1')) === 3, 120_000);
  assert.ok(readdirSync(group.rootOf('n1')).includes('sm.before-resync'));
});

testDrivers('an online backup holds a verified copy, and restores', async (driver, t) => {
  const group = await groupOf(t, driver, 1);
  const notes = await group.connect();
  const backup = join(group.folder, 'backup', GROUP);
  await notes.add(['first']);
  let result: { code: number; err: string } | undefined;
  void kontiki('storage', 'backup', '--online', group.rootOf('n0'), backup).then((ended) => {
    result = ended;
  });
  while (result === undefined) await notes.add(['x'.repeat(50_000)]);
  assert.deepEqual([result.code, result.err], [0, '']);
  await group.kill('n0');
  const restored = await group.command(
    'storage',
    'restore',
    '--yes',
    backup,
    '--storage',
    join(group.folder, 'new'),
  );
  assert.equal(restored.code, 0, restored.err);
  await group.start('n0', 'one', 'new');
  assert.ok((await (await group.connect()).count()) > 1);
  const file = join(backup, 'sm', readdirSync(join(backup, 'sm'))[0]!, 'state.sqlite');
  writeFileSync(file, readFileSync(file).fill(1, 5000, 5001));
  assert.match((await kontiki('storage', 'check', backup)).out, /does not match its MD5/);
});

testDrivers(
  'an offline backup is verified by a check, a restore and a start',
  async (driver, t) => {
    const group = await groupOf(t, driver, 1);
    await (await group.connect()).add(['first']);
    await group.kill('n0');
    const backup = join(group.folder, 'backup', GROUP);
    assert.equal((await kontiki('storage', 'backup', group.rootOf('n0'), backup)).code, 0);
    const restore = (name: string) =>
      group.command('storage', 'restore', '--yes', backup, '--storage', join(group.folder, name));
    assert.equal((await restore('new')).code, 0);
    writeFileSync(join(backup, 'sm/durable-state/state.sqlite-wal'), '');
    assert.match(
      (await kontiki('storage', 'check', backup)).out,
      /since the backup.*CANNOT start/s,
    );
    assert.match((await restore('other')).err, /since the backup/);
    await assert.rejects(group.start('n0', 'one', 'backup'), /since the backup/);
    for (const count of [1, 2]) {
      await group.start('n0', 'one', 'new');
      const notes = await group.connect();
      assert.equal(await notes.count(), count);
      await notes.add(['next']);
      await group.kill('n0');
    }
  },
);

testDrivers(
  'a retry gets its first reply after a restart, and from a member with a copy',
  async (driver) => {
    const tickets = defineSqliteMachine({
      driver,
      initial: (db) => db.exec('CREATE TABLE t (id INTEGER PRIMARY KEY)'),
      commands: { next: (db) => db.get('INSERT INTO t DEFAULT VALUES RETURNING id')!['id'] },
    });
    const options = {
      'raft.server.log.purge.gap': 1,
      'raft.server.log.segment.size.max': '100',
      // Otherwise the leader keeps its log for the late member, which then may need no copy.
      'kontiki.server.log.catch-up.byte-limit': 0,
    };
    await using cluster = await MiniCluster.start({
      stateMachine: (_id, _group, context) => tickets.create(context),
      options,
    });
    const next = async (callId: number) =>
      tickets.decode((await cluster.write(tickets.encode('next'), { callId })).message);
    await cluster.waitForAgreement();
    const late = cluster.idOf(cluster.followers()[0]!);
    await cluster.stopServer(late);
    for (let call = 1; call <= 5; call++) assert.equal(await next(call), call);
    await cluster.waitForAgreement();
    for (const division of cluster.divisions()) await division.takeSnapshot(1, 0);
    await cluster.restartAll();
    assert.equal(await next(2), 2);
    await cluster.waitForAgreement();
    assert.ok(cluster.division(late).inspection!.log.startIndex > 5);
    await eventually('it leads', () => cluster.tryEnforceLeader(late));
    assert.deepEqual([await next(3), await next(6)], [3, 6]);
  },
);

testDrivers('the database of another group is refused, and the log is kept', async (driver, t) => {
  const [own, other] = [await groupOf(t, driver, 1), await groupOf(t, driver, 1)];
  await (await own.connect()).add(['own']);
  const notes = await other.connect();
  for (let i = 0; i < 10; i++) await notes.add(['other']);
  await notes.raft.snapshotManagement('n0').create(30_000, { force: true });
  await Promise.all([own.kill('n0'), other.kill('n0')]);
  const state = join(own.rootOf('n0'), 'sm');
  rmSync(state, { recursive: true });
  cpSync(join(other.rootOf('n0'), 'sm'), state, { recursive: true });
  await assert.rejects(own.start('n0'), /durable-state .*not in this member's log/);
  assert.match((await kontiki('storage', 'check', own.rootOf('n0'))).out, /only the server can/);
  rmSync(state, { recursive: true });
  await own.start('n0');
  assert.equal(await (await own.connect()).count(), 1);
});

testDrivers('a corrected migration waits until all members have it', async (driver, t) => {
  const group = await groupOf(t, driver, 2);
  await (await group.connect()).add(['first']);
  for (const id of ['n0', 'n1']) await group.kill(id).then(() => group.start(id, 'broken'));
  const client = await group.connect('two');
  const tag = () => client.tag().catch(String);
  await eventually('the trial', async () => /no such table: none/.test(await tag()), 60_000);
  assert.match((await group.command('doctor')).out, /still runs its old version: .*none/);
  await group.kill('n0');
  await group.start('n0', 'two');
  const leads = async () => (await group.command('leader', 'transfer', 'n0')).code === 0;
  await eventually('n0 leads', leads, 60_000);
  assert.match(await tag(), /has another "migrate" for version 2 than the leader/);
  assert.deepEqual([await client.add(['second']), await client.count()], [[1], 2]);
  await group.kill('n1');
  await group.start('n1', 'two');
  await eventually('the migration', async () => (await tag()) === 'old', 60_000);
  assert.doesNotMatch((await group.command('doctor')).out, /old version/);
});

testDrivers('a migration that leaves out a new column is not logged', async (driver, t) => {
  const group = await groupOf(t, driver, 1);
  await (await group.connect()).add(['first']);
  await group.kill('n0');
  await group.start('n0', 'forgetful');
  await assert.rejects((await group.connect('two')).tag(), /lacks notes\.tag, .*Correct "migrate"/);
  await group.kill('n0');
  await group.start('n0', 'two');
  assert.equal(await (await group.connect('two')).tag(), 'old');
});
