import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import {
  freePorts,
  kontiki,
  startServer,
  stopped,
  temporaryFolder,
} from '#src/cli/cli.test-support.js';
import { connect } from '#src/index.js';
import { loadDriver } from '#src/sqlite/driver.js';
import { testDrivers } from '#src/sqlite/drivers.test-support.js';
import { defineSqliteMachine } from '#src/sqlite/index.js';
import { eventually } from '#src/testing/index.js';
import { GROUP, oneNode, SERIES, SETTINGS } from './one-node.test-support.js';

const pathOf = (name: string) => JSON.stringify(fileURLToPath(import.meta.resolve(name)));
const FLAGS = Object.entries(SETTINGS).flatMap(([key, value]) => ['-D', `${key}=${value}`]);
const SHOP = `CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT);
  CREATE TABLE orders (user REFERENCES users ON DELETE CASCADE)`;
const REBUILD = `CREATE TABLE next (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
  INSERT INTO next SELECT * FROM users; DROP TABLE users; ALTER TABLE next RENAME TO users`;

const specOf = (driver: string) => `{
  driver: ${JSON.stringify(driver)},
  initial: (db) => db.exec(\`${SHOP}\`),
  commands: { run: (db, what) => db.run(...what) },
  queries: { rows: (db, sql) => db.values(sql) },
  slowQueries: { report: (db, what) => db.values(...what) },
}`;
const machineOf = (driver: string) =>
  defineSqliteMachine(new Function(`return ${specOf(driver)}`)());

/** Saves a module for `kontiki server`. Version 2 rebuilds the table of users. */
function moduleIn(folder: string, driver: string, version: 1 | 2): string {
  const path = join(folder, `shop-${version}.mjs`);
  const later = `defineSqliteMachine({
    ...spec, version: 2, previous: one, migrate: (db) => db.exec(\`${REBUILD}\`) })`;
  writeFileSync(
    path,
    `import { defineSqliteMachine } from '${import.meta.resolve('#src/sqlite/index.js')}';
     const spec = ${specOf(driver)};
     const one = defineSqliteMachine(spec);
     export default ${version === 1 ? 'one' : later};`,
  );
  return path;
}

function shopFile(driver: string, path: string, sql: string): string {
  const connection = loadDriver(driver).open(path);
  connection.exec(`PRAGMA foreign_keys = OFF; ${SHOP}; ${sql}`);
  connection.close();
  return path;
}

testDrivers('a bundle runs checkpoints and slow queries', async (driver, t) => {
  const folder = await temporaryFolder(t);
  const modules = dirname(dirname(dirname(JSON.parse(pathOf('esbuild')))));
  symlinkSync(modules, join(folder, 'node_modules'), 'junction');
  const peers = `n0:127.0.0.1:${(await freePorts(1))[0]}`;
  const contents = `
    import { connect, startNode } from ${pathOf('#src/index.js')};
    import { defineSqliteMachine } from ${pathOf('#src/sqlite/index.js')};
    const shop = defineSqliteMachine(${specOf(driver)});
    (async () => {
      const node = await startNode(shop, { id: 'n0', peers: '${peers}', dir: process.argv[2] });
      const client = await connect(shop, '${peers}');
      for (let i = 0; i < 20; i++)
        await client.run(['INSERT INTO users (name) VALUES (hex(zeroblob(500000)))']);
      console.log(JSON.stringify(await client.report(['SELECT count(*) FROM users'])));
      await client.close();
      await node.close();
    })();`;
  for (const [format, name] of [
    ['esm', 'main.mjs'],
    ['cjs', 'main.cjs'],
  ]) {
    const outfile = join(folder, name);
    const options = { format, outfile, bundle: true, minify: true, platform: 'node' };
    await build({ ...options, stdin: { contents, resolveDir: folder }, logLevel: 'error' });
    const { stdout } = await promisify(execFile)(process.execPath, [outfile, join(folder, format)]);
    assert.equal(stdout, '[[20]]\n', format);
  }
});

testDrivers('temporary files are beside a database that is open', async (driver, t) => {
  if (!existsSync('/proc/self/fd')) return t.skip('it reads /proc');
  const deletedFiles = () =>
    readdirSync('/proc/self/fd')
      .filter((fd) => existsSync(`/proc/self/fd/${fd}`))
      .map((fd) => readlinkSync(`/proc/self/fd/${fd}`))
      .filter((path) => /\/(etilqs_\w+|#\d+) \(deleted\)$/.test(path));
  const machine = defineSqliteMachine({
    driver,
    initial: (db) => db.run(`CREATE TABLE t AS ${SERIES} SELECT zeroblob(200) a FROM n`, 2000),
    commands: {
      update: (db, a) => db.run('UPDATE t SET a = zeroblob(?)', a) && deletedFiles().map(dirname),
    },
  });
  const [first, second] = [await oneNode(t), await oneNode(t)];
  const client = await first.start(machine);
  await client.update(201);
  await second.start(machine);
  await second.stop();
  assert.deepEqual([...new Set(await client.update(202))], [dirname(first.file)]);
});

testDrivers(
  'the file of another group is refused, although its position fits',
  async (driver, t) => {
    const [own, other, machine] = [await oneNode(t), await oneNode(t), machineOf(driver)];
    for (const [i, one] of [own, other].entries()) {
      await (await one.start(machine)).run(['INSERT INTO users VALUES (?, NULL)', i]);
      await one.stop();
    }
    const kept = readFileSync(own.file);
    copyFileSync(other.file, own.file);
    await assert.rejects(own.start(machine), /belongs to another group/);
    const id = join(dirname(own.file), 'state.id');
    const keptId = readFileSync(id);
    copyFileSync(join(dirname(other.file), 'state.id'), id);
    await assert.rejects(own.start(machine), /belongs to another group .*database-ids/);
    await assert.rejects(own.start(machine, { dir: join(own.dir, GROUP) }), /give its parent/);
    writeFileSync(id, keptId);
    writeFileSync(own.file, kept);
    assert.deepEqual(await (await own.start(machine)).rows('SELECT id FROM users'), [[0]]);
  },
);

testDrivers(
  'an imported file is the state of a group, which rebuilds a table',
  async (driver, t) => {
    const folder = await temporaryFolder(t);
    const members = (await freePorts(3)).map((port, i) => `n${i}:127.0.0.1:${port}`);
    const peers = members.slice(0, 2).join();
    const fileWith = (name: string, sql: string) => shopFile(driver, join(folder, name), sql);
    const importTo = (id: string, file: string) =>
      kontiki(
        'storage',
        'import-sqlite',
        file,
        '-s',
        join(folder, id),
        '-r',
        peers,
        '--driver',
        driver,
      );
    writeFileSync(join(folder, 'text'), 'no database, but a text that is long enough');
    for (const [file, reason] of [
      [fileWith('a', 'INSERT INTO orders VALUES (9)'), /a row of orders refers/],
      [
        fileWith('b', 'CREATE TABLE x (a DEFAULT (random()))'),
        /in x, RANDOM differs.* out of the schema/,
      ],
      [fileWith('c', 'CREATE TABLE x (a UNIQUE ON CONFLICT ROLLBACK)'), /in x, ROLLBACK/],
      [fileWith('d', 'INSERT INTO users VALUES (9223372036854775807, 1)'), /must be below/],
      [join(folder, 'text'), /not a database/],
      [join(folder, 'missing'), /cannot be imported: it does not exist/],
    ]) {
      assert.match((await importTo('n0', file)).err, reason);
      assert.deepEqual(readdirSync(join(folder, 'n0')), []);
    }
    const rows =
      "INSERT INTO users VALUES (7, 'a'); INSERT INTO orders (rowid, user) VALUES (5, 7)";
    const file = fileWith('shop', rows);
    const before = readFileSync(file);
    for (const id of ['n0', 'n1']) assert.equal((await importTo(id, file)).err, '');
    assert.match((await importTo('n0', file)).err, /exists already/);
    assert.deepEqual(readFileSync(file), before);

    const module = moduleIn(folder, driver, 2);
    const start = (id: string, ...more: string[]) =>
      startServer(t, '-i', id, '-s', join(folder, id), '-m', module, ...FLAGS, ...more);
    const servers = await Promise.all(['n0', 'n1'].map((id) => start(id, '--peers', peers)));
    const shop = (await import(pathToFileURL(module).href)).default;
    const client = await connect(shop, peers, { connectTimeoutMs: 60_000 });
    t.after(() => client.close());
    await eventually('the migration', () =>
      client.run(['UPDATE users SET name = NULL']).then(
        () => client.run(["UPDATE users SET name = 'a'"]).then(() => false),
        ({ message }) => /NOT NULL/.test(message),
      ),
    );
    await start('n2', '--peers', members[2], '--join');
    assert.equal((await kontiki('member', 'add', members[2], '--peers', peers)).err, '');
    await stopped(servers[0], 'SIGKILL');
    await start('n0', '--peers', peers);
    const all = await connect(shop, members.join());
    t.after(() => all.close());
    const ordersAt = (serverId: string) =>
      all.raft
        .io()
        .sendReadOnly(shop.encode('rows', 'SELECT rowid, user FROM orders'), { serverId })
        .then(({ message }) => JSON.stringify(shop.decode(message)), String);
    for (const expected of ['[[5,7]]', '[]']) {
      for (const id of ['n0', 'n1', 'n2'])
        await eventually(`${id} has ${expected}`, async () => (await ordersAt(id)) === expected);
      await all.run(['DELETE FROM users']);
    }
  },
);

testDrivers('the process of slow queries does not outlive a killed server', async (driver, t) => {
  if (!existsSync('/proc/self/task')) return t.skip('it reads /proc');
  const folder = await temporaryFolder(t);
  const main = `
    import { connect, startNode } from '${import.meta.resolve('#src/index.js')}';
    import shop from '${pathToFileURL(moduleIn(folder, driver, 1))}';
    const peers = 'n0:127.0.0.1:${(await freePorts(1))[0]}';
    await startNode(shop, { id: 'n0', peers, dir: ${JSON.stringify(folder)} });
    const client = await connect(shop, peers);
    await client.run(['DELETE FROM users']);
    await client.report(['SELECT 1']);
    setTimeout(() => console.log('running'), 1000);
    await client.report(['${SERIES} SELECT count(*) FROM n', 1e10]);`;
  const server = spawn(process.execPath, ['--input-type=module', '-e', main]);
  t.after(() => server.kill('SIGKILL'));
  await once(server.stdout, 'data');
  const statOf = (pid: string): string => {
    try {
      return readFileSync(`/proc/${pid}/stat`, 'utf8');
    } catch {
      return ''; // it has ended
    }
  };
  const reader = readdirSync('/proc').find((pid) => statOf(pid).split(' ')[3] === `${server.pid}`);
  assert.ok(reader);
  await stopped(server, 'SIGKILL');
  await eventually('it has ended', () => /^$|\) Z /.test(statOf(reader)));
});
