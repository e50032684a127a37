import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryKind, logDataOf } from '#src/index.js';
import { followerOf, writeTexts } from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

const stateMachine = () => new RecordingStateMachine();

test('logDataOf returns the data of writes, and undefined for other entries', async () => {
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  await writeTexts(cluster, 0, 2);
  const data = (await cluster.division('n0').readLog()).map((entry) => {
    const logData = logDataOf(entry);
    assert.equal(logData !== undefined, entry.kind === EntryKind.STATE_MACHINE);
    return logData && text(logData);
  });
  assert.equal(data[0], undefined);
  assert.deepEqual(data.filter(Boolean), ['w0', 'w1']);
});

test('followerIndices shows on the leader which follower lags', async () => {
  await using cluster = await MiniCluster.start({ stateMachine });
  const [, stopped] = await followerOf(cluster);
  assert.deepEqual(cluster.division(stopped).followerIndices, []);
  await cluster.stopServer(stopped);
  await writeTexts(cluster, 0, 3);
  const leader = cluster.division(cluster.idOf(await cluster.waitForLeader()));
  const running = () => leader.followerIndices.find(({ peerId }) => peerId !== stopped);
  await eventually('the running follower has the whole log', () => {
    const last = leader.logInfo.lastEntry?.index ?? -1;
    return running()?.matchIndex === last && running()?.nextIndex === last + 1;
  });
  const lagging = leader.followerIndices.find(({ peerId }) => peerId === stopped);
  assert.equal(leader.followerIndices.length, 2);
  assert.ok(lagging !== undefined && lagging.matchIndex < leader.commitIndex - 2);
});
