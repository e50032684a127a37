import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  connect,
  defineStateMachine,
  NULL_LOGGER,
  type StateMachineDefinition,
  StateVersionError,
  startNode,
} from '#src/index.js';
import { eventually, findFreePorts, MiniCluster } from '#src/testing/index.js';

const v1 = defineStateMachine({
  initial: () => ({ total: 0 }),
  commands: { add: (state, n: number) => (state.total += n) },
  queries: { total: ({ total }) => total },
});

/** Its `add` has another effect, so a replay with the wrong version shows. */
const v2 = defineStateMachine({
  version: 2,
  previous: v1,
  migrate: ({ total }) => ({ cents: total * 100 }),
  initial: () => ({ cents: 0 }),
  commands: { add: (state, n: number) => (state.cents += n), clear: (state) => (state.cents = 0) },
  queries: { total: ({ cents }) => cents, cents: ({ cents }) => cents },
});

/** Starts one server again and again in the same folder. */
async function starterOf(t: TestContext, hasSnapshots: boolean) {
  const dir = mkdtempSync(join(tmpdir(), 'kontiki-typed-'));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const peers = `n0:127.0.0.1:${(await findFreePorts(1))[0]}`;
  const options = {
    'raft.server.snapshot.trigger-when-stop.enabled': hasSnapshots,
    'raft.server.rpc.timeout.min': 50,
    'raft.server.rpc.timeout.max': 100,
  };
  return (definition: StateMachineDefinition) =>
    startNode(definition, { id: 'n0', peers, dir, options, logger: NULL_LOGGER });
}

for (const hasSnapshots of [true, false]) {
  const source = hasSnapshots ? 'a snapshot' : 'the log';
  test(`the first new client migrates a state that was loaded from ${source}`, async (t) => {
    const start = await starterOf(t, hasSnapshots);
    {
      await using node = await start(v1);
      await using old = await connect(v1, node.address);
      await using early = await connect(v2, node.address);
      await old.add(2);
      assert.equal(await early.add(1), 3);
      assert.equal(await early.total(), 3);
      await assert.rejects(early.clear(), /"clear" of version 2 is not available yet: n0 runs/);
      await assert.rejects(early.cents(), /version 2 is not available yet: n0 runs version 1/);
    }
    {
      await using node = await start(v2);
      await using old = await connect(v1, node.address);
      await using current = await connect(v2, node.address);
      assert.equal(await old.add(1), 4);
      assert.equal(await current.total(), 400);
      assert.equal(await old.add(1), 401);
    }
    await using node = await start(v2);
    await using client = await connect(v2, node.address);
    assert.equal(await client.total(), 401);
  });
}

test('a server refuses a snapshot that it cannot continue from', async (t) => {
  const start = await starterOf(t, true);
  {
    await using node = await start(v2);
    await using client = await connect(v2, node.address);
    await client.add(1);
  }
  const startAndClose = async (one: StateMachineDefinition) => (await start(one)).close();
  await assert.rejects(startAndClose(v1), /version 2 of the state machine is needed/);
  const v3 = defineStateMachine({ version: 3, initial: () => ({}), commands: {} });
  await assert.rejects(startAndClose(v3), /keep version 2 in its definition as "previous"/);
});

test('a migration that throws leaves the old version running', async () => {
  const broken = defineStateMachine({
    version: 2,
    previous: v1,
    migrate(old): object {
      old.total = -1;
      throw new Error('a bug');
    },
    initial: () => ({}),
    commands: { reset() {} },
  });
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: (_id, _group, context) => broken.create(context),
  });
  await using old = await connect(v1, cluster.client());
  await using current = await connect(broken, cluster.client());
  await old.add(1);
  await assert.rejects(current.reset(), /a bug/);
  assert.equal(await old.add(1), 2);
});

/** Like `v2`, with a `migrate` that throws at this total. */
const failingAt = (bad: number) =>
  defineStateMachine({
    version: 2,
    previous: v1,
    migrate({ total }) {
      if (total === bad) throw new Error('a bug');
      return { cents: total * 100 };
    },
    initial: v2.initial,
    commands: { add: (state, n: number) => (state.cents += n) },
    queries: { total: ({ cents }) => cents },
  });

test('after a migration has thrown, the old and a corrected version lose no write', async (t) => {
  const start = await starterOf(t, false);
  {
    await using node = await start(failingAt(1));
    await using old = await connect(v1, node.address);
    await using current = await connect(v2, node.address);
    await old.add(1);
    await assert.rejects(current.add(7), /migration to version 2 failed: Error: a bug. Correct/);
    await assert.rejects(current.total(), StateVersionError);
    assert.equal(await old.add(1), 2);
  }
  for (const [definition, total] of [
    [v1, 2],
    [v2, 200],
  ] as const) {
    await using node = await start(definition);
    await using client = await connect(definition as typeof v1, node.address);
    assert.equal(await client.total(), total);
  }
});

test('while a migration keeps failing, the old version runs calls of new clients', async (t) => {
  await using node = await (await starterOf(t, false))(failingAt(0));
  await using old = await connect(v1, node.address);
  await using current = await connect(v2, node.address);
  await old.add(0);
  for (let i = 0; i < 3; i++) await assert.rejects(current.add(0), /a bug/);
  assert.equal(await current.total(), 0);
  assert.equal(await current.add(1), 1);
  await eventually('the migration', async () => (await current.total()) === 100, 30_000);
});

test('a server whose migration throws where that of the leader did not stops', async () => {
  let ofLast: StateMachineDefinition = failingAt(1);
  await using cluster = await MiniCluster.start({
    servers: 1,
    listeners: 1,
    stateMachine: (id, _group, context) => (id === 'n1' ? ofLast : v2).create(context),
  });
  await using old = await connect(v1, cluster.client());
  await using current = await connect(v2, cluster.client());
  await old.add(1);
  // The leader commits alone, and migrates only once the listener has reported its version.
  const cents = () =>
    current.cents().catch((error) => assert.match(error.message, /n1 has not reported/));
  assert.equal(await eventually('the migration', cents), 100);
  await current.add(1);
  const failure = () => cluster.server('n1').getDivision(old.raft.groupId).failure;
  assert.match((await eventually('the server stops', failure)).message, /a bug/);
  ofLast = v2;
  await cluster.restartServer('n1');
  const reply = await old.raft.io().sendReadOnly(v2.encode('total'), { serverId: 'n1' });
  assert.equal(v2.decode(reply.message), 101);
});

test('a start warns of a mistyped setting, of another group, and of a changed state', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'kontiki-typed-'));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const common = { id: 'n0', peers: `n0:127.0.0.1:${(await findFreePorts(1))[0]}`, dir };
  const changed = defineStateMachine({
    initial: () => ({ total: 0, log: [] as number[] }),
    commands: { add: (state, n: number) => state.log.push(n) },
  });
  const lines: string[] = [];
  t.mock.method(process.stderr, 'write', (line: string) => lines.push(line) > 0);
  {
    const options = { 'raft.server.snapshot.trigger-when-stop.enabled': true };
    await using node = await startNode(v1, { ...common, options });
    await using client = await connect(v1, node.address);
    await client.add(1);
  }
  assert.deepEqual(lines, []);
  const options = { 'raft.server.rpc.timeout.mn': 5 } as never;
  await (await startNode(v1, { ...common, group: 'other', options })).close();
  assert.match(lines.join(''), /did you mean raft.server.rpc.timeout.min/);
  assert.match(lines.join(''), /is on disk, but there is no state machine for it/);
  await using node = await startNode(changed, common);
  await using client = await connect(changed, node.address, { group: node.groupId });
  for (const n of [1, 2]) await assert.rejects(client.add(n), { name: 'TypeError' });
  assert.equal(lines.filter((line) => line.includes('without a new "version"')).length, 1);
});

test('a listener holds a new command back, and stops if it is rolled back after that', async () => {
  const extended = defineStateMachine({
    initial: v1.initial,
    commands: { double: (state) => (state.total = 2 * state.total + 2) },
    queries: { total: ({ total }) => total },
  });
  let ofLast: StateMachineDefinition = v1;
  await using cluster = await MiniCluster.start({
    servers: 2,
    listeners: 1,
    stateMachine: (id, _group, context) => (id === 'n2' ? ofLast : extended).create(context),
  });
  await using client = await connect(extended, cluster.client());
  await cluster.waitForAgreement();
  await assert.rejects(client.double(), /yet: n2 runs version 1 without this command/);
  ofLast = extended;
  await cluster.restartServer('n2');
  assert.equal(await eventually('all have it', () => client.double().catch(() => undefined)), 2);
  ofLast = v1;
  await cluster.restartServer('n2');
  const failure = () => cluster.server('n2').getDivision(client.raft.groupId).failure;
  await eventually('the old server stops', failure);
  assert.match(failure()!.message, /no command "double".*upgrade all servers/);
  ofLast = extended;
  await cluster.restartServer('n2');
  const reply = await client.raft.io().sendReadOnly(extended.encode('total'), { serverId: 'n2' });
  assert.equal(extended.decode(reply.message), 2);
});
