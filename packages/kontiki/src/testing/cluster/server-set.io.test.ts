import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { RaftPeerRole } from '../../protocol/peer.js';
import { MiniCluster } from '../mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '../recording-state-machine.js';
import { LASTING_LEADER } from './leader-helpers.test-support.js';

const stateMachine = () => new RecordingStateMachine();

function appliedAt(cluster: MiniCluster, id: string): readonly string[] {
  return (cluster.division(id).stateMachine as RecordingStateMachine).applied;
}

for (const tls of [false, true]) {
  test(`a cluster over gRPC${tls ? ' with mutual TLS' : ''} serves its client`, async () => {
    await using cluster = await MiniCluster.start({
      stateMachine,
      rpc: 'grpc',
      tls,
      options: LASTING_LEADER,
    });
    await using client = cluster.client();
    assert.equal(text((await client.io().send(bytes('a'))).message), '1');
    const added = await cluster.startNewServer();
    const peers = [...cluster.peers, added];
    assert.equal((await client.admin().setConfiguration(peers)).success, true);
    await cluster.waitForAgreement();
    assert.deepEqual(appliedAt(cluster, added.id), ['a']);
  });
}

test('a cluster starts with listeners, and its leader follows the given priorities', async () => {
  const priority = (id: string) => (id === 'n1' ? 1 : 0);
  await using cluster = await MiniCluster.start({ stateMachine, listeners: 1, priority });
  await cluster.write(bytes('a'));
  await cluster.waitForAgreement();
  assert.equal(cluster.division('n3').role, RaftPeerRole.LISTENER);
  assert.deepEqual(
    cluster.peers.map((peer) => peer.priority),
    [0, 1, 0, 0],
  );
});

test('a created cluster starts its servers on demand', async () => {
  await using cluster = await MiniCluster.create({ stateMachine });
  assert.equal(cluster.servers.size, 0);
  await Promise.all(['n0', 'n1'].map((id) => cluster.startServer(id)));
  await cluster.write(bytes('a'));
  assert.equal(existsSync(cluster.directoryOf('n2')), false);
  await cluster.startAll();
  await cluster.waitForAgreement();
  assert.deepEqual(appliedAt(cluster, 'n2'), ['a']);
});

test('a cluster whose server fails to start leaves no servers or files', async () => {
  let directory = '';
  await assert.rejects(
    MiniCluster.start({
      stateMachine: (id) => {
        const machine = new RecordingStateMachine();
        if (id !== 'n1') return machine;
        return Object.assign(machine, {
          initialize: (_server: unknown, storage: { readonly rootDirectory: string }) => {
            directory = storage.rootDirectory;
            throw new RangeError('it does not start');
          },
        });
      },
    }),
    /it does not start/,
  );
  assert.ok(directory.includes('/n1/'));
  assert.equal(existsSync(directory), false);
});

test('a killed or stopped server keeps its data, and a formatted one loses it', async () => {
  await using cluster = await MiniCluster.start({ stateMachine, servers: 1 });
  await cluster.write(bytes('a'));
  await cluster.killServer('n0');
  await cluster.startServer('n0');
  await cluster.write(bytes('b'));
  await cluster.restartAll();
  await cluster.waitForAgreement();
  assert.deepEqual(appliedAt(cluster, 'n0'), ['a', 'b']);
  await assert.rejects(cluster.formatServer('n0'), { code: 'KONTIKI_INVALID_ARGUMENT' });
  await cluster.restartServer('n0', { format: true });
  await cluster.waitForAgreement();
  assert.deepEqual(appliedAt(cluster, 'n0'), []);
});

test('a killed server sends and writes nothing more', async () => {
  await using cluster = await MiniCluster.start({ stateMachine });
  const leader = await cluster.waitForLeader();
  const id = cluster.idOf(leader);
  await using client = cluster.client({ leaderId: id });
  await client.io().send(bytes('a'));
  // A write that is pending at the kill never reaches the disk.
  cluster.disk(id).hold({ operation: 'write', path: '/current/log_' });
  cluster.links.hold({ from: id });
  const own = leader.submitClientRequest(cluster.request(bytes('unwritten')));
  const ended = own.then(
    ({ success }) => success,
    () => false,
  );
  await cluster.killServer(id);
  assert.equal(await ended, false);
  cluster.heal();
  const reply = await client.io().send(bytes('b'));
  assert.notEqual(reply.serverId, id);
  await cluster.startServer(id);
  await cluster.waitForAgreement();
  assert.deepEqual(appliedAt(cluster, id), ['a', 'b']);
});

test('faults can select client messages by transport name', async () => {
  await using cluster = await MiniCluster.start({ stateMachine, servers: 1 });
  await using client = cluster.client({ transport: cluster.transport('a client') });
  await client.io().send(bytes('a'));
  const seen: string[] = [];
  cluster.links.intercept({ kind: 'unordered' }, ({ from, to, phase }) => {
    seen.push(`${from}>${to} ${phase}`);
  });
  await client.io().send(bytes('b'));
  assert.deepEqual(seen, ['a client>n0 request', 'n0>a client reply']);
});

test('closing a cluster rejects with the error that an interceptor threw', async () => {
  const cluster = await MiniCluster.start({ stateMachine, servers: 1 });
  cluster.links.intercept({ from: 'client' }, () => {
    throw new TypeError('a fault of the test');
  });
  await using client = cluster.client();
  const abort = new AbortController();
  const sending = client.io().send(bytes('a'), { signal: abort.signal });
  await assert.rejects(cluster.close(), /a fault of the test/);
  abort.abort();
  await assert.rejects(sending);
});
