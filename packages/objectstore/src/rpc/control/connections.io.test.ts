import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { findFreePorts } from 'kontiki/testing';
import type { StoreError } from '../../model/errors.js';
import type { OmApi } from '../api/om-api.js';
import { Connections } from './connections.js';
import { type ControlHandler, type ControlRequest, redirect } from './control-protocol.js';
import { ControlServer, type ControlServerOptions } from './control-server.js';
import { LeaderClient } from './leader-client.js';

const runtime = nodeRuntime();
const REQUEST: ControlRequest = { service: 'om', method: 'any', requestId: '1', args: {} };

function connectionsOf(t: TestContext): Connections {
  const connections = new Connections({ tls: undefined, runtime });
  t.after(() => connections.close());
  return connections;
}

async function serve(t: TestContext, om: ControlHandler, more?: Partial<ControlServerOptions>) {
  const [port = 0] = await findFreePorts(1);
  const options = { host: '127.0.0.1', port, tls: undefined, runtime, logger: NULL_LOGGER };
  const server = new ControlServer({
    ...options,
    clusterId: () => 'c',
    membersOf: () => [],
    ...more,
  });
  server.register('om', om);
  await server.listen();
  t.after(() => server.close());
  return { port, address: `127.0.0.1:${port}` };
}

/** An address whose new connections go to `relay.port`. */
async function relayTo(t: TestContext, port: number) {
  const sockets: Socket[] = [];
  const server = createServer((near) => {
    const far = connect(relay.port, '127.0.0.1');
    sockets.push(near, far);
    near.on('error', () => far.destroy()).pipe(far);
    far.on('error', () => near.destroy()).pipe(near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const relay = {
    port,
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    count: () => sockets.length / 2,
    forget: () => sockets.map((socket) => socket.unpipe()),
  };
  return relay;
}

test('a call that has timed out is not repeated on a silent connection', async (t) => {
  const relay = await relayTo(t, (await serve(t, async () => 'served')).port);
  const connections = connectionsOf(t);
  assert.equal(await connections.send(relay.address, REQUEST, 20_000), 'served');
  relay.forget();
  await assert.rejects(connections.send(relay.address, REQUEST, 1000), /no reply within/);
  assert.equal(await connections.send(relay.address, REQUEST, 20_000), 'served');
  assert.equal(relay.count(), 2);
});

test('a node that is only slow keeps its connection', async (t) => {
  const om: ControlHandler = async ({ method }) => method === 'any' || new Promise(() => undefined);
  const relay = await relayTo(t, (await serve(t, om)).port);
  const connections = connectionsOf(t);
  await connections.send(relay.address, REQUEST, 20_000);
  await assert.rejects(
    connections.send(relay.address, { ...REQUEST, method: 'slow' }, 2000),
    ({ details }: StoreError) => details['isLate'] === true,
  );
  await connections.send(relay.address, REQUEST, 20_000);
  assert.equal(relay.count(), 1);
});

test("a node refuses a call for another's address, and the caller reconnects", async (t) => {
  const wrong = await serve(t, async () => 'wrong', {
    isOtherNode: (one) => one === relay.address,
  });
  const right = await serve(t, async () => 'right');
  const relay = await relayTo(t, wrong.port);
  const connections = connectionsOf(t);
  await assert.rejects(connections.send(relay.address, REQUEST, 20_000), /leads to another node/);
  relay.port = right.port;
  assert.equal(await connections.send(relay.address, REQUEST, 20_000), 'right');
});

test('a connection to another cluster, or to a node with another id, is replaced', async (t) => {
  const right = await serve(t, async () => 'right');
  const others = [{ clusterId: () => 'other' }, { isOtherNode: (_, id) => id === 'meant' }];
  for (const other of others) {
    const relay = await relayTo(t, (await serve(t, async () => 'wrong', other)).port);
    const connections = connectionsOf(t);
    const request = { ...REQUEST, clusterId: 'c', nodeId: 'meant' };
    await assert.rejects(connections.send(relay.address, request, 20_000), /another/);
    relay.port = right.port;
    assert.equal(await connections.send(relay.address, request, 20_000), 'right');
  }
});

test('a member forwards a call for a caller that cannot reach the leader', async (t) => {
  const leader = await serve(t, async ({ requestId, forward }) => ({ requestId, forward }));
  const [closed] = await findFreePorts(1);
  const name = `127.0.0.1:${closed}`;
  const own = connectionsOf(t);
  const forwarded: string[] = [];
  const member = await serve(t, () => Promise.reject(redirect('not the leader', [name], name)), {
    forward(address, request, timeoutMs) {
      forwarded.push(address);
      return own.send(leader.address, request, timeoutMs);
    },
  });
  const connections = connectionsOf(t);
  const options = { service: 'om', clusterId: 'c', members: [member.address] } as const;
  const client = new LeaderClient<OmApi>({ ...options, connections, runtime, timeoutMs: 20_000 });
  const result = await client.call('leaseBlocks', { count: 1 }, { requestId: 'mine' });
  assert.deepEqual(result, { requestId: 'mine' });

  const elsewhere = { ...REQUEST, forward: { to: '127.0.0.1:1', timeoutMs: 1000 } };
  await assert.rejects(connections.send(member.address, elsewhere, 20_000), /not the leader/);
  assert.deepEqual(new Set(forwarded), new Set([name]), 'it forwards only to its leader');
});
