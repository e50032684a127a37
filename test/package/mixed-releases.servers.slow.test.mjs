/**
 * A group of the library with members of release 0.3.0, built from this repository's history.
 */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { kontiki } from '../../packages/kontiki/dist/cli/cli.test-support.js';
import { connect } from '../../packages/kontiki/dist/index.js';
import { eventually, findFreePorts } from '../../packages/kontiki/dist/testing/index.js';
import {
  buildRelease,
  unlessKnown,
} from '../../packages/objectstore/dist/node/test/releases.test-support.js';
import { REPOSITORY } from '../../scripts/lib/files.mjs';

const RELEASE = '19d43122';
const SETTINGS = [
  'rpc.timeout.min=1s',
  'rpc.timeout.max=2s',
  'log.purge.gap=1',
  'log.segment.size.max=1KB',
  'snapshot.auto.trigger.threshold=20',
].flatMap((one) => ['-D', `raft.server.${one}`]);

const sourceOf = (home) => `
  import { defineStateMachine } from '${pathToFileURL(home)}/packages/kontiki/dist/index.js';
  const spec = { initial: () => ({ n: 0 }), commands: { add: (state) => ++state.n } };
  export const previous = defineStateMachine(spec);
  const commands = { ...spec.commands, addAgain: spec.commands.add };
  export default defineStateMachine({ ...spec, version: 2, previous, commands });`;

const skip = unlessKnown(RELEASE);
const folder = mkdtempSync(join(tmpdir(), 'kontiki-mixed-'));
before(() => skip || buildRelease(RELEASE, folder));
after(() => rmSync(folder, { recursive: true }));

test('members are upgraded and rolled back, and either release leads', { skip }, async (t) => {
  const servers = new Map();
  const stop = async (id) => {
    if (servers.get(id).kill('SIGKILL')) await once(servers.get(id), 'exit');
  };
  t.after(() => Promise.all([...servers.keys()].map(stop)));
  const homes = { old: folder, new: REPOSITORY };
  for (const [name, home] of Object.entries(homes))
    writeFileSync(join(folder, `${name}.mjs`), sourceOf(home));
  const peers = (await findFreePorts(3)).map((port, i) => `n${i}:127.0.0.1:${port}`).join();
  const start = (id, release) => {
    const command = join(homes[release], 'packages/kontiki/bin/kontiki.cjs');
    const args = ['server', '-i', id, '--peers', peers, '-s', id, '-m', `./${release}.mjs`];
    servers.set(
      id,
      spawn(process.execPath, [command, ...args, ...SETTINGS], { cwd: folder, stdio: 'ignore' }),
    );
  };
  const run = (...args) => kontiki(...args, '--peers', peers);
  for (const id of ['n0', 'n1', 'n2']) start(id, 'old');
  const versions = await import(pathToFileURL(join(folder, 'new.mjs')));
  const first = await connect(versions.previous, peers, { connectTimeoutMs: 60_000 });
  const second = await connect(versions.default, peers);
  t.after(() => Promise.all([first.close(), second.close()]));
  let count = 0;
  /** The member misses so much that it needs a snapshot, and then leads. */
  const restart = async (id, release) => {
    await stop(id);
    for (let i = 0; i < 60; i++) assert.equal(await first.add(), ++count);
    start(id, release);
    await eventually(`${id} leads`, async () => (await run('leader', 'transfer', id)).code === 0);
    assert.equal(await first.add(), ++count);
  };
  await restart('n0', 'new');
  await restart('n1', 'new');
  await restart('n0', 'old');
  await restart('n2', 'new');
  await assert.rejects(second.addAgain(), /yet: n0 has not reported its version/);
  assert.match((await run('member', 'resync', 'n0', '--from', 'n2')).err, /up to 0\.3\.0/);
  await restart('n0', 'new');
  assert.equal(await second.addAgain(), ++count);
});

const DATABASE = `
  import { DurableStateMachine } from '${pathToFileURL(REPOSITORY)}/packages/kontiki/dist/index.js';
  export default class extends DurableStateMachine {
    openState() {}
    flushState() {}
    closeState() {}
    applyTransaction() {}
    query() {}
  }`;

test('a directory with a database is refused by the last release, and by a state in memory', {
  skip,
}, async () => {
  const cwd = mkdtempSync(join(folder, 'database-'));
  writeFileSync(join(cwd, 'database.mjs'), DATABASE);
  const peers = `n0:127.0.0.1:${await findFreePorts(1)}`;
  const server = (home, machine) => [
    process.execPath,
    [
      join(home, 'packages/kontiki/bin/kontiki.cjs'),
      ...['server', '-i', 'n0', '--peers', peers, '-s', 'n0', '-m', machine],
      ...['--raftGroup', 'demoRaftGroup123'],
    ],
    { cwd, encoding: 'utf8', timeout: 60_000 },
  ];
  // Each election rewrites the file that has the mark.
  for (let round = 0; round < 2; round++) {
    const child = spawn(...server(REPOSITORY, './database.mjs'));
    const ended = once(child, 'exit');
    await eventually(
      'it leads',
      async () => (await kontiki('status', '--peers', peers)).code === 0,
    );
    child.kill('SIGKILL');
    await ended;
  }
  for (const [home, refusal] of [
    [folder, /needs a newer Kontiki/],
    [REPOSITORY, /is a database, but this state machine/],
  ]) {
    const { status, stderr } = spawnSync(...server(home, 'counter'));
    assert.match(stderr, refusal);
    assert.equal(status, 1);
  }
});
