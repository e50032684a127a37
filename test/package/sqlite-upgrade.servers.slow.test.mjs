/** A group on SQLite is upgraded under load, from a release that is built from this repository. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { kontiki } from '../../packages/kontiki/dist/cli/cli.test-support.js';
import { connect } from '../../packages/kontiki/dist/index.js';
import { eventually, findFreePorts } from '../../packages/kontiki/dist/testing/index.js';
import {
  buildRelease,
  unlessKnown,
} from '../../packages/objectstore/dist/node/test/releases.test-support.js';
import { REPOSITORY } from '../../scripts/lib/files.mjs';

const RELEASE = '2457c0bb';
const IDS = ['n0', 'n1', 'n2'];
const SETTINGS = [
  'raft.server.rpc.timeout.min=1s',
  'raft.server.rpc.timeout.max=2s',
  'kontiki.server.digest.interval=1s',
].flatMap((one) => ['-D', one]);

const ENTRY = 'packages/kontiki/dist/sqlite/index.js';
const sourceOf = (home) => `
  import { defineSqliteMachine } from '${pathToFileURL(home)}/${ENTRY}';
  export default defineSqliteMachine({
    driver: 'node:sqlite',
    initial: (db) => db.exec('CREATE TABLE orders (id INTEGER PRIMARY KEY, name TEXT UNIQUE)'),
    commands: {
      add: (db, name) => db.get('INSERT INTO orders (name) VALUES (?) RETURNING id', name).id,
    },
    queries: { all: (db) => db.all('SELECT id, name FROM orders ORDER BY id') },
  });`;

const skip = unlessKnown(RELEASE);

test('no call fails and no row is lost, whichever release leads', { skip }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-sqlite-upgrade-'));
  const servers = new Map();
  const stop = async (id, signal = 'SIGKILL') => {
    if (servers.get(id).kill(signal)) await once(servers.get(id), 'exit');
  };
  t.after(async () => {
    await Promise.all([...servers.keys()].map((id) => stop(id)));
    rmSync(folder, { recursive: true });
  });
  await buildRelease(RELEASE, folder);
  const homes = { old: folder, new: REPOSITORY };
  for (const [name, home] of Object.entries(homes))
    writeFileSync(join(folder, `${name}.mjs`), sourceOf(home));
  const peers = (await findFreePorts(3)).map((port, i) => `n${i}:127.0.0.1:${port}`).join();
  const start = (id, release) => {
    const command = join(homes[release], 'packages/kontiki/bin/kontiki.cjs');
    const args = ['server', '-i', id, '--peers', peers, '-s', id, '-m', `./${release}.mjs`];
    const options = { cwd: folder, stdio: 'ignore' };
    servers.set(id, spawn(process.execPath, [command, ...args, ...SETTINGS], options));
  };
  const run = (...args) => kontiki(...args, '--peers', peers);
  for (const id of IDS) start(id, 'old');
  const definition = (await import(pathToFileURL(join(folder, 'new.mjs')))).default;
  const client = await connect(definition, peers, { connectTimeoutMs: 60_000, timeoutMs: 55_000 });
  t.after(() => client.close());

  const [rows, failures] = [[], []];
  let isWriting = true;
  const write = async (writer) => {
    for (let n = 0; isWriting; n++) {
      const name = `${writer}-${n}`;
      rows.push({ id: await client.add(name), name });
    }
  };
  const writers = [...'abcd'].map((one) => write(one).catch((error) => failures.push(error)));
  t.after(() => {
    isWriting = false;
  });
  const lead = async (id) => {
    await eventually(`${id} leads`, async () => (await run('leader', 'transfer', id)).code === 0);
    const count = rows.length;
    await eventually('more writes', () => rows.length > count + 200 || failures.length > 0);
    assert.deepEqual(failures, []);
  };
  await lead('n2');
  for (const id of IDS) {
    await stop(id, 'SIGTERM');
    start(id, 'new');
    await lead(id);
    await lead('n2');
  }
  isWriting = false;
  await Promise.all(writers);
  assert.deepEqual(failures, []);
  rows.sort((a, b) => a.id - b.id);
  for (const member of IDS) assert.deepEqual(await client.all(undefined, { member }), rows);
  assert.doesNotMatch((await run('doctor')).out, /differ/);
});
