import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftProperties } from '#src/config/raft-properties.js';
import { reconfigure } from '#src/config/reconfiguration.js';
import { ReconfigurationTask } from '#src/server/index.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

function changed(properties: RaftProperties, name: string, value: string): RaftProperties {
  return properties.copy().setRaw(name, value);
}

test('a running server applies new limits and triggers (spec: config 11)', async () => {
  const stateMachine = () => new TestStateMachine();
  const options = { 'raft.server.snapshot.auto.trigger.enabled': false };
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine, options });
  const leader = await cluster.waitForLeader();
  const { reconfiguration, properties } = cluster.server('n0');
  const apply = (name: string, value: string) => {
    const [result] = reconfigure(reconfiguration, changed(properties, name, value));
    return result?.error?.message;
  };
  const key = 'raft.server.write.element-limit';
  assert.equal(apply(key, '1'), undefined);
  const replies = await Promise.allSettled(
    [1, 2, 3].map(() => leader.submitClientRequest(cluster.request(bytes('x')))),
  );
  assert.ok(replies.some(({ status }) => status === 'rejected'));
  assert.equal(apply(key, '4096'), undefined);
  assert.equal((await cluster.write(bytes('x'))).success, true);
  assert.match(apply(key, 'none') ?? '', /element-limit/);
  assert.equal(properties.getRaw(key), '4096');
  assert.match(apply('raft.server.rpc.timeout.max', '9s') ?? '', /not reconfigurable/);

  const partOf = (streamId: number) => {
    const type = { kind: 'messageStream', streamId, messageId: 0, endOfRequest: false } as const;
    return leader.submitClientRequest(cluster.request(new Uint8Array(2 ** 21), {}, type));
  };
  assert.equal(apply('raft.server.write.byte-limit', '1MB'), undefined);
  assert.equal((await partOf(1)).success, false);
  assert.equal(apply('raft.server.write.byte-limit', '8MB'), undefined);
  assert.equal((await partOf(2)).success, true);

  assert.equal(apply('raft.server.snapshot.auto.trigger.threshold', '1'), undefined);
  assert.equal(apply('raft.server.snapshot.auto.trigger.enabled', 'true'), undefined);
  await cluster.write(bytes('x'));
  await eventually('a snapshot is taken', () => leader.logInfo.lastSnapshot !== undefined);
});

test('one reconfiguration runs at a time, and none after the shutdown', async () => {
  const stateMachine = () => new RecordingStateMachine();
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  const { reconfiguration, properties } = cluster.server('n0');
  let give: (next: RaftProperties) => void = () => undefined;
  const task = new ReconfigurationTask(
    reconfiguration,
    () => new Promise((resolve) => (give = resolve)),
  );
  assert.equal(task.status.startTimeMs, undefined);
  task.start();
  assert.throws(() => task.start(), /Another reconfiguration task is running/);
  assert.equal(task.status.endTimeMs, undefined);
  give(changed(properties, 'raft.server.read.timeout', '7s'));
  const { results, endTimeMs } = await task.settled();
  assert.ok(endTimeMs !== undefined);
  assert.deepEqual(
    results.map(({ change, error }) => [change.name, change.newValue, error]),
    [['raft.server.read.timeout', '7s', undefined]],
  );
  await task.shutdown();
  assert.throws(() => task.start(), /stopped/);
});

test('a configuration that fails to load does not block the next one', async () => {
  const stateMachine = () => new RecordingStateMachine();
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  const { reconfiguration, properties } = cluster.server('n0');
  let isThere = false;
  const task = new ReconfigurationTask(reconfiguration, () => {
    if (!isThere) throw new Error('it is not there');
    return changed(properties, 'raft.server.read.timeout', '7s');
  });
  task.start();
  assert.match((await task.settled()).error?.message ?? '', /not there/);
  isThere = true;
  task.start();
  assert.equal((await task.settled()).results.length, 1);
});
