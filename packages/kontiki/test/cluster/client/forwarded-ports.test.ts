import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { kontiki, temporaryFolder } from '#src/cli/cli.test-support.js';
import { parseMembers } from '#src/cli/members.js';
import {
  connectClient,
  createGroup,
  NULL_LOGGER,
  RaftClient,
  RaftProperties,
  RaftServer,
} from '#src/index.js';
import { StoreClient, StoreStateMachine } from '#src/recipes/index.js';
import type { RpcTransport } from '#src/rpc/transport.js';
import { transportInUse } from '#src/rpc/transport-in-use.js';
import { DEFAULT_GROUP_NAME, groupIdOf } from '#src/runtime/group-name.js';
import { nodeRuntime } from '#src/runtime/node-runtime.js';
import { eventually, findFreePorts } from '#src/testing/index.js';

const GROUP_ID = groupIdOf(DEFAULT_GROUP_NAME);

/** Three members and a spare, whose own addresses work only among themselves. */
async function hiddenGroup(t: TestContext) {
  const folder = await temporaryFolder(t);
  const ports = await findFreePorts(8);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const [outside, inside] = [addresses.slice(0, 4), addresses.slice(4)];
  let strays = 0;
  for (const port of ports.slice(4)) {
    const wall = createServer((socket) => {
      strays++;
      socket.destroy();
    });
    t.after(() => wall.close());
    await once(wall.listen(port, '127.0.0.1'), 'listening');
  }
  const environment = { runtime: nodeRuntime(), logger: NULL_LOGGER };
  const real = transportInUse(undefined, RaftProperties.from({}), environment);
  const transport: RpcTransport = {
    createServer: (options) => real.transport.createServer(options),
    createChannel: (target, options) =>
      real.transport.createChannel(outside[inside.indexOf(target)]!, options),
  };
  const members = parseMembers(withIds(inside.slice(0, 3)).join());
  const servers = outside.map((_address, i) =>
    RaftServer.create({
      id: `n${i}`,
      group: createGroup(GROUP_ID, i < 3 ? members : []),
      stateMachineRegistry: () => new StoreStateMachine(),
      transport,
      options: {
        'raft.server.storage.dir': [join(folder, `n${i}`)],
        'raft.grpc.server.host': '127.0.0.1',
        'raft.grpc.server.port': ports[i]!,
      },
    }),
  );
  return {
    outside,
    inside,
    strays: () => strays,
    start: (...which: number[]) => Promise.all(which.map((i) => servers[i]!.start())),
    async [Symbol.asyncDispose]() {
      await Promise.all(servers.map((server) => server.close()));
      await real.close();
    },
  };
}

const withIds = (addresses: string[]) => addresses.map((address, i) => `n${i}:${address}`);

async function run(peers: readonly string[], ...args: string[]): Promise<string> {
  const { code, out, err } = await kontiki(...args, '--peers', peers.join());
  assert.equal(code, 0, out + err);
  return out;
}

const write = (client: RaftClient) =>
  new StoreClient(client).put('key', 'value', { signal: AbortSignal.timeout(20_000) });

for (const [form, seedsOf] of [
  ['id:host:port', withIds],
  ['host:port', (addresses: string[]) => addresses],
] as const) {
  test(`clients keep using each ${form}, also one that was down at first`, async (t) => {
    await using group = await hiddenGroup(t);
    const seeds = seedsOf(group.outside.slice(0, 3));
    await group.start(0, 1);
    await using connected = await connectClient(seeds, { connectTimeoutMs: 60_000 });
    await using created = RaftClient.create({
      group: createGroup(GROUP_ID, parseMembers(seeds.join())),
    });
    await group.start(2);
    for (const id of ['n0', 'n1', 'n2']) {
      await run(seeds, 'leader', 'transfer', id);
      await write(connected);
      await write(created);
      assert.equal((await connected.groupManagement(id).info()).role.self.id, id);
    }
  });

  test(`commands use each ${form}, and store none in the configuration`, async (t) => {
    await using group = await hiddenGroup(t);
    const seeds = seedsOf(group.outside);
    const three = seeds.slice(0, 3);
    await group.start(0, 1, 2, 3);
    for (const id of ['n0', 'n1']) {
      await run(three, 'leader', 'transfer', id);
      await run(three, 'kv', 'put', 'key', id);
    }
    assert.doesNotMatch(await run(three, 'status'), /no reply/);
    await run(three, 'doctor', '--seconds', '0');
    assert.equal(group.strays(), 0);
    await run(seeds, 'member', 'add', `n3:${group.inside[3]}`, '--timeout', '20');
    const listed = (await run(seeds, 'member', 'list')).match(/127\.0\.0\.1:\d+(?= +up)/g);
    assert.deepEqual(listed, group.inside);
  });
}

test('a waiting command notices a member that starts at a given address', async (t) => {
  await using group = await hiddenGroup(t);
  await group.start(0);
  const transfer = run(group.outside.slice(0, 3), 'leader', 'transfer', 'n0');
  await eventually('a call at an own address', () => group.strays() > 0 || undefined);
  await Promise.all([group.start(1), transfer]);
});
