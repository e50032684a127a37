import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftOptions } from '#src/config/registry.js';
import type { RaftPeerId } from '#src/protocol/ids.js';
import { ReplicationLevel, type RequestType } from '#src/protocol/requests.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

const READ_AFTER_WRITE: RequestType = {
  kind: 'read',
  preferNonLinearizable: false,
  readAfterWriteConsistent: true,
  dummy: false,
};

/** Followers get no heartbeat for 17 seconds unless there is something to send. */
const QUIET: RaftOptions = {
  ...LASTING_LEADER,
  'raft.server.rpc.timeout.min': 40_000,
  'raft.server.rpc.timeout.max': 41_000,
  'raft.server.log.log-metadata.enabled': false,
};
/** Shorter than the heartbeat interval of a quiet group, but long enough for a busy machine. */
const SOON_MS = 15_000;
const ATTEMPTS_MAX = 20;

/** Its transactions take a while to start. */
class SlowStart extends RecordingStateMachine {
  override startTransaction(context: TransactionContext): Promise<void> | void {
    if (text(context.logData) !== 'slow') return;
    return new Promise((resolve) => setTimeout(resolve, 60));
  }
}

function start(options: RaftOptions): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new SlowStart(), options });
}

async function within<T>(limitMs: number, action: Promise<T>): Promise<T> {
  const beganMs = performance.now();
  const result = await action;
  const tookMs = performance.now() - beganMs;
  assert.ok(tookMs < limitMs, `it took ${tookMs} ms`);
  return result;
}

async function readAll(cluster: MiniCluster, id?: RaftPeerId): Promise<string> {
  const reply = await cluster.read(bytes('all'), id);
  assert.equal(reply.exception, undefined);
  return text(reply.message);
}

for (const type of ['COMMIT_INDEX', 'APPLIED_INDEX', 'REPLIED_INDEX'] as const) {
  for (const lease of [false, true]) {
    const name = `${type}${lease ? ', under leases' : ''}`;
    test(`reads at every member see the last write: ${name}`, async () => {
      await using cluster = await start({
        ...LASTING_LEADER,
        'raft.server.read.read-index.type': type,
        'raft.server.read.leader.lease.enabled': lease,
      });
      let written = '';
      for (let i = 0; i < 12; i++) {
        assert.equal((await cluster.write(bytes(`w${i}`))).success, true);
        written += `${i === 0 ? '' : ','}w${i}`;
        assert.equal(await readAll(cluster, `n${i % 3}`), written);
      }
    });
  }
}

test('a read at a follower does not wait for the next heartbeat (RATIS-2392)', async () => {
  await using cluster = await start(QUIET);
  const leader = cluster.idOf(await cluster.waitForLeader());
  const follower = cluster.peers.find(({ id }) => id !== leader)?.id;
  for (let i = 0; i < 5; i++) {
    await cluster.write(bytes(`w${i}`));
    const all = await within(SOON_MS, readAll(cluster, follower));
    assert.equal(all.split(',').length, i + 1);
  }
});

test('followers of a quiet group learn the commit index promptly', async () => {
  await using cluster = await start(QUIET);
  await cluster.waitForLeader();
  await cluster.write(bytes('a'));
  await within(SOON_MS, cluster.waitForAgreement());
});

for (const type of ['COMMIT_INDEX', 'APPLIED_INDEX', 'REPLIED_INDEX'] as const) {
  test(`H-28: an entry that is not a write reaches ALL_COMMITTED: ${type}`, async () => {
    await using cluster = await start({ ...QUIET, 'raft.server.read.read-index.type': type });
    const leader = await cluster.waitForLeader();
    const index = leader.commitIndex;
    const level = ReplicationLevel.ALL_COMMITTED;
    const watch = cluster.request(bytes(''), {}, { kind: 'watch', index, replication: level });
    const reply = await within(SOON_MS, leader.submitClientRequest(watch));
    assert.equal(reply.exception, undefined);
    assert.ok(reply.logIndex >= index);
  });
}

test('REPLIED_INDEX: later reads see what a read at the leader saw', async () => {
  await using cluster = await start({
    ...QUIET,
    'raft.server.read.read-index.type': 'REPLIED_INDEX',
    'raft.server.read.read-index.replied-index.batch-interval': 500,
  });
  const leader = await cluster.waitForLeader();
  const follower = cluster.peers.find(({ id }) => id !== cluster.idOf(leader))?.id;
  const { applied } = leader.stateMachine as SlowStart;
  // Repeat if a busy machine sent the reply before the test could observe it held.
  for (let attempt = 1, isHeld = false; !isHeld; attempt++) {
    assert.ok(attempt <= ATTEMPTS_MAX, 'no reply is held');
    let isReplied = false;
    const writing = cluster.write(bytes('a')).then(() => {
      isReplied = true;
    });
    await eventually('the write is applied', () => applied.length === attempt);
    isHeld = !isReplied;
    const expected = applied.join(',');
    assert.equal(await readAll(cluster, cluster.idOf(leader)), expected);
    assert.equal(await readAll(cluster, follower), expected);
    await writing;
  }
});

test('a read after a write of the same client waits for it at every member', async () => {
  await using cluster = await start(LASTING_LEADER);
  const leader = await cluster.waitForLeader();
  await cluster.waitForAgreement();
  for (const { id } of cluster.peers) {
    const before = (leader.stateMachine as SlowStart).applied.length;
    const writing = leader.submitClientRequest(cluster.request(bytes('slow')));
    const read = cluster.request(bytes('count'), {}, READ_AFTER_WRITE);
    const reply = await cluster.division(id).submitClientRequest(read);
    assert.equal(text(reply.message), String(before + 1), id);
    assert.equal((await writing).success, true);
  }
});

test('a read after a retried write also waits for it', async () => {
  await using cluster = await start(LASTING_LEADER);
  const leader = await cluster.waitForLeader();
  const write = cluster.request(bytes('slow'));
  const writing = [leader.submitClientRequest(write), leader.submitClientRequest(write)];
  const read = cluster.request(bytes('count'), {}, READ_AFTER_WRITE);
  assert.equal(text((await leader.submitClientRequest(read)).message), '1');
  for (const reply of await Promise.all(writing)) assert.equal(text(reply.message), '1');
});

test('a read does not wait for writes that their leader has truncated', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new SlowStart(),
    priority: (id) => (id === 'n0' ? 1 : 0),
    options: { 'raft.server.leaderelection.leader.step-down.wait-time': 300 },
  });
  const first = () => cluster.division('n0');
  await eventually('n0 leads', () => first().isLeaderReady);
  cluster.isolate('n0');
  const lost = Array.from({ length: 50 }, (_, i) =>
    first().submitClientRequest(cluster.request(bytes(`lost${i}`))),
  );
  await eventually('another one leads', () => {
    return ['n1', 'n2'].some((id) => cluster.division(id).isLeaderReady);
  });
  await Promise.allSettled(lost);
  cluster.heal();
  await eventually('n0 leads again', () => first().isLeaderReady);
  const read = cluster.request(bytes('count'), {}, READ_AFTER_WRITE);
  assert.equal(text((await first().submitClientRequest(read)).message), '0');
});
