/** Servers, clients and commands that choose Netty RPC by `raft.rpc.type`. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RaftClient } from '../client/index.js';
import { AccessDeniedException } from '../protocol/exceptions.js';
import { createGroup } from '../protocol/group.js';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer } from '../protocol/peer.js';
import { RaftServer, type RaftServerOptions } from '../server/index.js';
import { createTlsIssuer } from '../testing/certificates.js';
import { bytes, RecordingStateMachine } from '../testing/recording-state-machine.js';
import { freePorts, kontiki, temporaryFolder } from './cli.test-support.js';

const GROUP_ID = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c1');
const NETTY = { 'raft.rpc.type': 'netty' };
const DEFINE = '-Draft.rpc.type=NETTY';

const groupAt = (address: string, clientAddress = '') =>
  createGroup(GROUP_ID, [createPeer({ id: 'n0', address, clientAddress })]);

function createServer(address: string, more: Partial<RaftServerOptions> = {}): RaftServer {
  return RaftServer.create({
    id: 'n0',
    group: groupAt(address),
    stateMachine: new RecordingStateMachine(),
    ...more,
    options: { ...NETTY, ...more.options },
  });
}

async function startServer(t: TestContext, port: number, more: Partial<RaftServerOptions> = {}) {
  const options = { 'raft.server.storage.dir': [await temporaryFolder(t)], ...more.options };
  const server = createServer(`127.0.0.1:${port}`, { ...more, options });
  await server.start();
  return server;
}

test('the client, status, doctor and the shell work over Netty RPC', async (t) => {
  const [port = 0, unused] = await freePorts(2);
  await using server = await startServer(t, port);
  assert.deepEqual(server.address, { host: '127.0.0.1', port });
  const address = `127.0.0.1:${port}`;
  const group = groupAt(address, `127.0.0.1:${unused}`);
  await using client = RaftClient.create({ group, options: NETTY });
  assert.equal((await client.async().send(bytes('a'))).success, true);

  const peers = [
    '--peers',
    `n0:${address}`,
    '--timeout',
    '60',
    '-Draft.client.rpc.request.timeout=60s',
  ];
  assert.match((await kontiki('status', ...peers, DEFINE)).out, /, leader n0\n/);
  const { out } = await kontiki('doctor', '--json', ...peers, DEFINE);
  assert.equal(JSON.parse(out).leader, 'n0');
  const shell = await kontiki('sh', DEFINE, 'group', 'info', '-peers', address);
  assert.match(shell.out, /leader info: n0/);
  const wrong = await kontiki('doctor', ...peers);
  assert.match(wrong.out, /-D raft.rpc.type=NETTY/);
});

test('raft.netty.server.host and port come before the address of the member', async (t) => {
  const [own = 0, port = 0] = await freePorts(2);
  const options = { 'raft.netty.server.port': port, 'raft.netty.server.host': '127.0.0.1' };
  const group = groupAt(`localhost:${own}`);
  await using server = await startServer(t, own, { options, group });
  assert.deepEqual(server.adminAddress, { host: '127.0.0.1', port });
});

test('authorize applies on Netty RPC', async (t) => {
  const [port = 0] = await freePorts(1);
  await using server = await startServer(t, port, { authorize: (role) => role === 'client' });
  const { group } = server.getDivision(GROUP_ID);
  await using client = RaftClient.create({ group, options: NETTY });
  assert.equal((await client.io().send(bytes('a'))).success, true);
  await assert.rejects(client.groupManagement('n0').list(), AccessDeniedException);
});

test('a protection that Netty RPC cannot give is refused, never dropped', () => {
  const address = '127.0.0.1:1';
  const tls = createTlsIssuer()('n0');
  const refusal = (key: string) => ({ code: 'KONTIKI_CONFIG_INVALID', key });
  for (const slot of ['default', 'server', 'client', 'admin']) {
    assert.throws(() => createServer(address, { tls: { [slot]: tls } }), refusal('raft.rpc.type'));
  }
  assert.throws(
    () => RaftClient.create({ group: groupAt(address), options: NETTY, tls: { default: tls } }),
    refusal('raft.rpc.type'),
  );
  for (const [key, value] of [
    ['kontiki.access.clients', 'app'],
    ['raft.grpc.admin.port', '2'],
  ] as const) {
    assert.throws(() => createServer(address, { options: { [key]: value } }), refusal(key));
  }
});
