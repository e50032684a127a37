import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import {
  freePorts,
  kontiki,
  startServer,
  stopped,
  temporaryFolder,
} from '#src/cli/cli.test-support.js';
import { connect, QueryInterruptedError } from '#src/index.js';
import { eventually } from '#src/testing/index.js';

const IDS = ['n0', 'n1', 'n2'];
const SETTINGS = ['rpc.timeout.min=1s', 'rpc.timeout.max=2s', 'close.threshold=4s'].flatMap(
  (one) => ['-D', `raft.server.${one}`],
);
const PATIENT = { timeoutMs: 90_000 };

/** Each slow run adds its member to the file `runs`. The file `fee-ID` changes that one's `add`. */
const sourceOf = (folder: string) => `
  import { appendFileSync, existsSync } from 'node:fs';
  import { defineStateMachine } from ${JSON.stringify(import.meta.resolve('#src/index.js'))};
  const id = process.argv[process.argv.indexOf('-i') + 1];
  const folder = ${JSON.stringify(folder)};
  function block(ms) {
    appendFileSync(folder + '/runs', id + ' ');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  }
  const spec = {
    initial: () => ({ n: 0 }),
    commands: { add: (state) => (state.n += existsSync(folder + '/fee-' + id) ? 50 : 1) },
    queries: {
      n: ({ n }) => n,
      slow: (_, ms) => (block(ms), 'done'),
      deadly: () => (block(600), process.kill(process.pid, 'SIGKILL')),
    },
  };
  export const one = defineStateMachine(spec);
  const migrate = (state) => (block(5000), state);
  export default defineStateMachine({ ...spec, version: 2, previous: one, migrate });`;

async function groupOf(t: TestContext, settings = SETTINGS) {
  const folder = await temporaryFolder(t);
  const peers = (await freePorts(3)).map((port, i) => `n${i}:127.0.0.1:${port}`).join();
  const file = join(folder, 'machine.mjs');
  writeFileSync(file, sourceOf(folder));
  const servers = {};
  for (const id of IDS) {
    const args = ['-i', id, '--peers', peers, '-s', join(folder, id), '-m', file, ...settings];
    servers[id] = await startServer(t, ...args);
  }
  const { one, default: two } = await import(pathToFileURL(file).href);
  const open = (machine) => connect(machine, peers, { connectTimeoutMs: 60_000, ...PATIENT });
  const [old, current] = await Promise.all([one, two].map(open));
  t.after(() => Promise.all([old.close(), current.close()]));
  await old.add();
  // A member with an empty log cannot elect another.
  for (const serverId of IDS) await old.raft.io().sendReadOnly(one.encode('n'), { serverId });
  const runsFile = join(folder, 'runs');
  writeFileSync(runsFile, '');
  const runs = () => readFileSync(runsFile, 'utf8').split(' ').slice(0, -1);
  const command = (...args: string[]) => kontiki(...args, '--peers', peers);
  const termOf = async (id: string) =>
    (await old.raft.groupManagement(id).info(old.raft.groupId)).diagnostics.values.term;
  return { folder, servers, old, current, connectOld: () => open(one), runs, command, termOf };
}

test('a slow migration is tried once, causes no election, and fails no call', async (t) => {
  const { old, current, runs, termOf } = await groupOf(t);
  const { leaderId } = old.raft;
  const term = await termOf(leaderId);
  const migrating = current.add();
  await eventually('the trial', () => runs().length > 0);
  const [read] = await Promise.all([old.n('not asked before'), old.add(), migrating]);
  assert.ok(read >= 1);
  for (const member of IDS) assert.equal(await current.n(undefined, { member }), 3);
  // The leader has run the trial as well.
  assert.deepEqual(runs().sort(), [...IDS, leaderId].sort());
  assert.equal(await termOf(leaderId), term);
});

test('a leader that is killed during its trial is replaced', async (t) => {
  const { old, current, runs, servers } = await groupOf(t);
  const migrating = current.add();
  await eventually('the trial', () => runs().length > 0);
  await stopped(servers[runs()[0]], 'SIGKILL');
  assert.equal(await migrating, 2);
  assert.equal(await old.n(), 2);
});

test('a query that outlasts an attempt runs once, and its caller gets the result', async (t) => {
  const { old, runs } = await groupOf(t);
  assert.equal(await old.slow(3500), 'done');
  assert.equal(runs().length, 1);
});

test('a query that also outlasts an attempt to reconnect gets its result', async (t) => {
  // Such a pause must not close the server, so its threshold keeps the default.
  const { old, runs } = await groupOf(t, SETTINGS.slice(0, -2));
  assert.equal(await old.slow(8000), 'done');
  assert.equal(runs().length, 1);
});

test('a query for a member that hangs before it is connected goes to the group', async (t) => {
  const { connectOld, old, servers } = await groupOf(t);
  const member = IDS.findLast((id) => id !== old.raft.leaderId);
  servers[member].kill('SIGSTOP');
  await using fresh = await connectOld();
  assert.equal(await fresh.n(undefined, { member, timeoutMs: 20_000 }), 1);
});

test('a query that ends its member is not carried to another', async (t) => {
  const { old, runs } = await groupOf(t);
  await assert.rejects(old.deadly(), QueryInterruptedError);
  assert.equal(await old.add(), 2);
  assert.equal(runs().length, 1);
});

test('a query that was quick fails over from a leader that hangs', async (t) => {
  const { old, servers } = await groupOf(t);
  await old.n();
  servers[old.raft.leaderId].kill('SIGSTOP');
  assert.equal(await old.n(), 1);
});

test('an operator can still choose the state of an outvoted member', async (t) => {
  const { old, folder, command } = await groupOf(t);
  writeFileSync(join(folder, 'fee-n0'), '');
  await old.add();
  await eventually(
    'n0 is named',
    async () => /n0 differs/.test((await command('doctor')).out),
    60_000,
  );
  assert.match((await command('doctor')).out, /entry \d+ \(add, \d+ bytes\) had another outcome/);
  rmSync(join(folder, 'fee-n0'));
  assert.equal(await old.n(undefined, { member: 'n0' }), 2);
  for (const id of ['n1', 'n2']) {
    const { code, err } = await command('member', 'resync', id, '--from', 'n0');
    assert.equal(code, 0, err);
  }
  await eventually('all agree', async () => !/differs/.test((await command('doctor')).out), 60_000);
  for (const member of IDS) assert.equal(await old.n(undefined, { member }), 51);
});
