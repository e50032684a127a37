import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  CallTimeoutError,
  ConnectError,
  connect,
  connectClient,
  createGroup,
  createPeer,
  defineStateMachine,
  groupIdOf,
  type NodeOptions,
  NULL_LOGGER,
  RaftClient,
  startNode,
} from '#src/index.js';
import { findFreePorts, MiniCluster } from '#src/testing/index.js';

const counter = defineStateMachine({
  initial: () => ({ count: 0 }),
  commands: { next: (state) => ++state.count },
});

async function groupOf(t: TestContext, size: number) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-connect-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const addresses = (await findFreePorts(size)).map((port) => `127.0.0.1:${port}`);
  const peers = addresses.map((address, i) => `n${i}:${address}`);
  const start = (id: string, more: Partial<NodeOptions> = {}) =>
    startNode(counter, { id, peers, dir: join(folder, id), logger: NULL_LOGGER, ...more });
  return { addresses, start };
}

test('one address leads to all members, and the client outlives that server', async (t) => {
  const { addresses, start } = await groupOf(t, 3);
  const connecting = connect(counter, addresses[0]!, { connectTimeoutMs: 60_000 });
  await using first = await start('n0', { group: 'any name' });
  await using _second = await start('n1', { group: 'any name' });
  await using _third = await start('n2', { group: 'any name' });
  await using client = await connecting;
  assert.deepEqual(client.raft.groupId, groupIdOf('any name'));
  await first.close();
  assert.equal(await client.next(), 1);
});

test('the leader names a member that has never answered it', async (t) => {
  const { addresses, start } = await groupOf(t, 3);
  await using _first = await start('n0');
  await using _second = await start('n1');
  await using writer = await connect(counter, addresses, { connectTimeoutMs: 60_000 });
  await writer.next();
  const { leaderId } = writer.raft;
  await using client = await connectClient(addresses[Number(leaderId.slice(1))]!);
  const { commitInfos } = await client.groupManagement(leaderId).info(client.groupId);
  assert.equal(commitInfos.find(({ server }) => server.id === 'n2')?.commitIndex, -1);
  await using _third = await start('n2');
  assert.deepEqual((await client.groupManagement('n2').list()).groupIds, [client.groupId]);
});

test('a member is found if its given address is dead or has another group', async (t) => {
  const { addresses, start } = await groupOf(t, 2);
  const other = await groupOf(t, 1);
  await using first = await start('n0');
  await using second = await start('n1');
  await using writer = await connect(counter, addresses, { connectTimeoutMs: 60_000 });
  await writer.next();
  const [leader, follower] = first.isLeader ? [first, second] : [second, first];
  const address = other.addresses[0]!;
  const peersWith = (id: string) => [createPeer({ id, address }), createPeer(follower)];
  await using client = await connect(counter, peersWith(leader.id));
  assert.equal(await client.next(), 2);
  await using _stranger = await other.start('n0', { group: 'other' });
  for (const id of [leader.id, address]) {
    const group = createGroup(leader.groupId, peersWith(id));
    await using created = await connect(
      counter,
      RaftClient.create({ group, leaderId: follower.id }),
    );
    await created.next();
  }
});

test('a failure to connect says what happened at each address', async (t) => {
  const { addresses, start } = await groupOf(t, 2);
  await using _node = await start('n0', { group: 'bank' });
  await assert.rejects(connectClient(addresses[1]!, { connectTimeoutMs: 50 }), (error) => {
    assert.ok(error instanceof ConnectError);
    assert.ok(error.message.startsWith(`cannot connect within 50 ms; tried ${addresses[1]}: `));
    return true;
  });
  await assert.rejects(connectClient(addresses[0]!, { group: 'shop', connectTimeoutMs: 60_000 }), {
    message:
      `cannot connect; tried ${addresses[0]}: it does not serve group ${groupIdOf('shop').uuid}, ` +
      `only ${groupIdOf('bank').uuid}`,
  });
  const signal = AbortSignal.abort(new Error('enough'));
  await assert.rejects(connectClient(addresses, { signal }), /enough/);
});

test('a server with several groups needs the name of one', async () => {
  await using cluster = await MiniCluster.start({
    servers: 1,
    groups: 2,
    rpc: 'grpc',
    stateMachine: (_id, _group, context) => counter.create(context),
  });
  const options = { connectTimeoutMs: 60_000 };
  await assert.rejects(connect(counter, cluster.peers, options), /several groups, so name one/);
  const group = cluster.group.groupId.uuid;
  await using client = await connect(counter, cluster.peers, { ...options, group });
  assert.equal(await client.next(), 1);
});

test('a call without a majority ends at its deadline, or when it is aborted', async (t) => {
  const { addresses, start } = await groupOf(t, 3);
  await using _node = await start('n0');
  await using client = await connect(counter, addresses, {
    timeoutMs: 200,
    connectTimeoutMs: 60_000,
  });
  await assert.rejects(
    client.next(),
    /^CallTimeoutError: next got no reply within 200 ms, and may/,
  );
  const controller = new AbortController();
  const { signal } = controller;
  await assert.rejects(client.next(undefined, { signal, timeoutMs: 1 }), CallTimeoutError);
  assert.equal(getEventListeners(signal, 'abort').length, 0);
  const call = client.next(undefined, { signal });
  controller.abort(new Error('enough'));
  await assert.rejects(call, /enough/);
});

test('wrong arguments are refused with what was expected', async () => {
  const node = { id: 'n0', peers: 'n0:127.0.0.1:1', dir: 'unused' };
  const cases: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
    [() => connect(counter, 'localhost'), /"localhost" is not an address/],
    [() => connect(counter, 'http://localhost:6000'), /is not an address/],
    [() => connect(counter, 6000 as never), /not a number/],
    [() => connect('localhost:6000' as never, []), /the result of defineStateMachine/],
    [() => connect(counter, [], { timeout: 1 } as never), /did you mean "timeoutMs"/],
    [() => connect(counter, [], { timeoutMs: '1' } as never), /must be a number, not a string/],
    [() => connect(counter, [], { timeoutMs: 0 }), /must be from 1/],
    [() => startNode(counter, { ...node, port: 1 } as never), /unknown option "port"/],
    [() => startNode(counter, { ...node, id: 'n1' }), /"id" must be one of n0/],
    [() => startNode(counter, { ...node, peers: 'localhost:1' }), /as id:host:port/],
    [() => startNode(counter, { ...node, dir: '' }), /"dir" is missing/],
    [() => startNode(counter, undefined as never), /must be an object/],
  ];
  for (const [call, message] of cases) {
    await assert.rejects(call, { code: 'KONTIKI_INVALID_ARGUMENT', message });
  }
});

test('any text names a group, as in Java', () => {
  assert.equal(groupIdOf('test').uuid, '098f6bcd-4621-3373-8ade-4e832627b4f6');
  assert.equal(groupIdOf('demoRaftGroup123').uuid, '64656d6f-5261-6674-4772-6f7570313233');
  assert.deepEqual(groupIdOf(groupIdOf('test').uuid), groupIdOf('test'));
  assert.throws(() => groupIdOf(''), /not empty text/);
});
