import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftPeerRole } from '#src/protocol/peer.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

/** Only the first election starts on its own. */
const OPTIONS = {
  'raft.server.rpc.timeout.min': '40s',
  'raft.server.rpc.timeout.max': '50s',
  'raft.server.rpc.first-election.timeout.min': '100ms',
  'raft.server.rpc.first-election.timeout.max': '1s',
};

test('a closing server transfers its leadership and does not take it back', async () => {
  const stateMachine = () => new RecordingStateMachine();
  await using cluster = await MiniCluster.start({ stateMachine, options: OPTIONS });
  const first = await cluster.waitForLeader();
  await cluster.write(bytes('a'));
  await cluster.server(cluster.idOf(first)).handOver();
  assert.notEqual(first.role, RaftPeerRole.LEADER);
  const second = await cluster.waitForLeader();
  assert.notEqual(second, first);
  assert.equal(text((await cluster.write(bytes('b'))).message), '2');

  // The first server no longer accepts leadership, so the third gets it.
  await cluster.server(cluster.idOf(second)).handOver();
  const third = await cluster.waitForLeader();
  assert.ok(third !== first && third !== second);
  // With no candidate left the server stays leader, and the call still resolves.
  await cluster.server(cluster.idOf(third)).handOver();
  await eventually('it takes writes again', () => third.isLeaderReady);
  assert.equal(text((await cluster.write(bytes('c'))).message), '3');
});
