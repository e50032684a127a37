import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { RaftProperties } from '../../config/raft-properties.js';
import { freshState, SingleEngine } from '../../core/scenario/single.test-support.js';
import { ClientId, RaftGroupId } from '../../protocol/ids.js';
import { type RaftClientRequest, ReplicationLevel } from '../../protocol/requests.js';
import { BaseStateMachine } from '../../statemachine/index.js';
import { StateMachineCalls } from '../apply/state-machine-calls.js';
import { RetryCache } from '../retry-cache/retry-cache.js';
import { Replies } from '../shared/replies.js';
import { readServerConfig } from '../shared/server-config.js';
import { testMeter } from '../telemetry/division-meter.test-support.js';
import type { PendingWrite } from './pending-write.js';
import { Watches } from './watches.js';
import { WriteCompletions } from './write-completions.js';
import { WriteRequests } from './write-requests.js';

const GROUP = RaftGroupId.of(new Uint8Array(16).fill(2));

function requestOf(callId: number): RaftClientRequest {
  return {
    ...{ clientId: ClientId.of(new Uint8Array(16).fill(1)), serverId: 'n1', groupId: GROUP },
    ...{ callId, toLeader: true, repliedCallIds: [], timeoutMs: 0, message: Uint8Array.of(callId) },
    ...{ slidingWindowEntry: undefined, routingTable: undefined, spanContext: undefined },
    type: { kind: 'write', replication: ReplicationLevel.MAJORITY },
  };
}

/** A ready leader with two followers, whose next entry gets index 1. */
function leader(settings: Record<string, string> = {}) {
  const single = new SingleEngine(freshState('n1,n2,n3'), { logMetadataEnabled: false });
  single.lead(['n2', 'n3']);
  single.replicate('n2');
  single.apply();
  const events: string[] = [];
  const deps = {
    memberId: 'n1@group',
    config: readServerConfig(RaftProperties.from(settings)),
    logger: { isEnabled: () => false, log: () => undefined },
    meter: testMeter(),
    stateMachine: new BaseStateMachine(),
    calls: new StateMachineCalls(new ManualRuntime().runtime),
    log: {
      append: (entries: readonly { index: number }[], _: number, isGathered?: boolean) =>
        events.push(`append ${entries.map(({ index }) => index)} ${isGathered}`) > 0,
    },
    engine: single.engine,
    retryCache: new RetryCache<PendingWrite>(60_000),
    replies: new Replies('n1', GROUP, () => []),
    nowMs: () => single.nowMs,
    submit: () => true,
    settleLater: () => void events.push('settle later'),
    isRunning: () => true,
  };
  const limits = { elementLimit: 1, timeoutMs: 1_000, denominationMs: 1_000 };
  const watches = new Watches(deps.replies, limits, () => undefined, deps.nowMs, deps.meter);
  const writes = new WriteRequests(deps, watches, { onAppended() {}, onReplied() {} });
  const completions = new WriteCompletions(deps, writes.pending, {
    reply: (write, reply) => write.reply(reply),
  });
  const submit = (callId: number, more = {}): void =>
    writes.submit(
      { ...requestOf(callId), ...more },
      {
        onReply: ({ logIndex, exception }) =>
          void events.push(`${callId}: ${exception?.name ?? `at ${logIndex}`}`),
        onFailure: ({ name }) => void events.push(`${callId}: ${name}`),
      },
    );
  const apply = (index: number): void => {
    const { transaction } = writes.pending.get(single.engine.currentTerm, index)!;
    const result = { message: undefined, failure: undefined };
    completions.completed(transaction.logEntry!, transaction, result);
  };
  return { events, writes, submit, apply, retryCache: deps.retryCache };
}

test('the writes of one tick ask for one step, and reach the log in one batch', () => {
  const { events, writes, submit } = leader();
  submit(1);
  submit(2);
  writes.flush();
  writes.flush();
  submit(3);
  assert.deepEqual(events, ['settle later', 'append 1,2 true', 'settle later']);
});

test('a retry shares the entry of its write, before and after that is applied', () => {
  const { events, writes, submit, apply } = leader();
  submit(7);
  submit(7);
  writes.flush();
  apply(1);
  submit(7);
  writes.flush();
  assert.deepEqual(events.slice(1), ['append 1 true', '7: at 1', '7: at 1', '7: at 1']);
  assert.equal(writes.size, 0);
});

test('a write that is never retried gets its reply, and leaves nothing in the cache', () => {
  const { events, writes, submit, apply, retryCache } = leader();
  submit(7, { isNeverRetried: true });
  writes.flush();
  apply(1);
  assert.deepEqual(events.slice(1), ['append 1 true', '7: at 1']);
  assert.deepEqual(retryCache.statistics, { size: 0, hits: 0, misses: 0 });
});

test('a write above the limit is refused until an earlier one is applied', () => {
  const { events, writes, submit, apply } = leader({ 'raft.server.write.element-limit': '1' });
  submit(1);
  writes.flush();
  submit(2);
  apply(1);
  submit(2);
  writes.flush();
  const refusal = '2: ResourceUnavailableException';
  assert.deepEqual(events.slice(2), [refusal, '1: at 1', 'settle later', 'append 2 true']);
});

test('a truncated write fails, and its retry gets a new entry', () => {
  const { events, writes, submit } = leader();
  submit(1);
  writes.flush();
  writes.truncate(1);
  submit(1);
  writes.flush();
  assert.deepEqual(events.slice(2), ['1: NotLeaderException', 'settle later', 'append 2 true']);
});
