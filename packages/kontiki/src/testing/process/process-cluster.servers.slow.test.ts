import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { ReplicationLevel } from '../../protocol/requests.js';
import { bytes, text } from '../recording-state-machine.js';
import { ProcessCluster } from './process-cluster.js';

/** Counts writes. */
const stateMachine = fileURLToPath(new URL('./stalling-machine.test-support.js', import.meta.url));
/** A busy machine must not cause an election of its own. */
const properties = {
  'raft.server.rpc.timeout.min': '2s',
  'raft.server.rpc.timeout.max': '4s',
};

test('a cluster of processes loses leaders, grows, and loses no write', async () => {
  await using cluster = await ProcessCluster.start({ stateMachine, properties });
  await using client = cluster.client();
  let writes = 0;
  const write = async (): Promise<string> => {
    const reply = await client.io().send(bytes('write'));
    assert.equal(text(reply.message), String(++writes));
    return reply.serverId;
  };
  await write();
  // A server with an empty log could not help to elect a successor.
  await client.io().watch(1, ReplicationLevel.ALL);
  const first = await cluster.waitForLeader();
  assert.equal((await cluster.leader())?.id, first);

  // The client finds the successor of a frozen leader, which steps down when it resumes.
  cluster.freezeServer(first);
  const second = await write();
  assert.notEqual(second, first);
  assert.equal(await cluster.waitForLeader(), second);
  cluster.thawServer(first);
  await write();

  const added = await cluster.startNewServer();
  await cluster.setMembers([...cluster.peers, added]);
  assert.equal(cluster.peers.length, 4);

  const killed = await cluster.waitForLeader();
  await cluster.killServer(killed);
  assert.equal(cluster.isRunning(killed), false);
  assert.throws(() => cluster.server(killed), { code: 'KONTIKI_INVALID_ARGUMENT' });
  assert.notEqual(await cluster.waitForLeader(), killed);
  await write();
  await cluster.restartServer(killed, { format: true });
  await cluster.restartServer(added.id);
  await write();
  assert.deepEqual(cluster.failures, []);
  await client.close();
  await cluster.stop();
  assert.equal(existsSync(cluster.directory), false);
});

test('an unexpected exit is reported, and a failing cluster does not start', async () => {
  const broken = fileURLToPath(new URL('./no-such-machine.js', import.meta.url));
  await assert.rejects(ProcessCluster.start({ stateMachine: broken, size: 1, tls: false }), {
    code: 'KONTIKI_TESTING_SERVER_PROCESS',
    message: /n0: ended with \d; its log ends with:\n.*no-such-machine/s,
  });
  await using cluster = await ProcessCluster.start({ stateMachine, size: 1, tls: false });
  process.kill(cluster.server('n0').pid, 'SIGKILL');
  await cluster.server('n0').exited;
  assert.match(cluster.failures.join(), /^n0 ended by itself: /);
});
