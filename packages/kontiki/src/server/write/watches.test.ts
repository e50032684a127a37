import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WatchLevels } from '../../core/types.js';
import { MetricRegistries } from '../../metrics/metric-registries.js';
import {
  NotLeaderException,
  NotReplicatedException,
  ResourceUnavailableException,
} from '../../protocol/exceptions.js';
import { ClientId, RaftGroupId } from '../../protocol/ids.js';
import {
  type RaftClientReply,
  type RaftClientRequest,
  ReplicationLevel,
} from '../../protocol/requests.js';
import { Replies } from '../shared/replies.js';
import { testMeter } from '../telemetry/division-meter.test-support.js';
import { Watches } from './watches.js';

const GROUP = RaftGroupId.parse('watchesTestGroup');
const CLIENT = ClientId.of(new Uint8Array(16).fill(1));
const NONE: WatchLevels = { majority: 0, all: 0, majorityCommitted: 0, allCommitted: 0 };
const { MAJORITY, ALL, MAJORITY_COMMITTED, ALL_COMMITTED } = ReplicationLevel;

/** Watches at a leader whose levels and clock the test sets. */
class Leader {
  nowMs = 0;
  levels: WatchLevels | undefined = NONE;
  readonly outcomes = new Map<number, RaftClientReply | Error>();
  readonly metrics = new MetricRegistries();
  readonly watches: Watches;
  #nextCallId = 1;

  constructor(limits: { elementLimit?: number; denominationMs?: number } = {}) {
    this.watches = new Watches(
      new Replies('n0', GROUP, () => []),
      { elementLimit: 10, timeoutMs: 10_000, denominationMs: 1000, ...limits },
      () => this.levels,
      () => this.nowMs,
      testMeter(this.metrics),
    );
  }

  /** Returns the call id of the watch. */
  watch(index: number, level: ReplicationLevel = MAJORITY): number {
    const callId = this.#nextCallId++;
    const request = { clientId: CLIENT, groupId: GROUP, callId } as RaftClientRequest;
    const outcome = (one: RaftClientReply | Error) => {
      assert.ok(!this.outcomes.has(callId), 'answered twice');
      this.outcomes.set(callId, one);
    };
    this.watches.watch(request, index, level, { onReply: outcome, onFailure: outcome });
    return callId;
  }

  at(nowMs: number, levels: Partial<WatchLevels> = {}): void {
    this.nowMs = nowMs;
    this.levels = { ...NONE, ...this.levels, ...levels };
    this.watches.update(nowMs);
  }

  /** The log index on success, the exception class on failure, or undefined while pending. */
  resultOf(callId: number): number | string | undefined {
    const outcome = this.outcomes.get(callId);
    if (outcome === undefined) return undefined;
    if (outcome instanceof Error) return outcome.name;
    return outcome.success ? outcome.logIndex : outcome.exception?.name;
  }
}

test('index 0 is reached from the start, with the level as its index (spec: client 13)', () => {
  const leader = new Leader();
  assert.equal(leader.resultOf(leader.watch(0)), 0);
  leader.at(0, { majority: 7 });
  assert.equal(leader.resultOf(leader.watch(0)), 7);
  assert.equal(leader.resultOf(leader.watch(7)), 7);
});

test('each level has its own index', () => {
  const leader = new Leader();
  const ids = [MAJORITY, ALL, MAJORITY_COMMITTED, ALL_COMMITTED].map((level) =>
    leader.watch(5, level),
  );
  const rises = [{ majority: 5 }, { all: 6 }, { majorityCommitted: 7 }, { allCommitted: 8 }];
  rises.forEach((rise, i) => {
    assert.equal(leader.resultOf(ids[i] ?? 0), undefined);
    leader.at(i, rise);
    assert.equal(leader.resultOf(ids[i] ?? 0), 5 + i);
  });
});

test('a level only rises, even when new members join', () => {
  const leader = new Leader();
  leader.at(0, { all: 9 });
  leader.watch(9, ALL);
  leader.at(1, { all: -1 });
  assert.equal(leader.resultOf(leader.watch(9, ALL)), 9);
});

test('watches complete in index order, regardless of arrival order', () => {
  const leader = new Leader();
  const [nine, three, six] = [leader.watch(9), leader.watch(3), leader.watch(6)];
  leader.at(1, { majority: 6 });
  assert.deepEqual([...leader.outcomes.keys()], [three, six]);
  leader.at(2, { majority: 20 });
  assert.equal(leader.resultOf(nine), 20);
  assert.equal(leader.watches.size, 0);
});

test('completed watches leave no deadline', () => {
  const leader = new Leader();
  leader.watch(5);
  assert.equal(leader.watches.deadlineMs, 10_000);
  leader.at(1, { majority: 5 });
  assert.equal(leader.watches.deadlineMs, Number.POSITIVE_INFINITY);
});

test('the timeout starts at the next multiple of the denomination', () => {
  const leader = new Leader();
  leader.nowMs = 1000;
  const onTime = leader.watch(5);
  leader.nowMs = 1001;
  const later = leader.watch(6);
  assert.equal(leader.watches.deadlineMs, 11_000);
  leader.at(10_999);
  assert.equal(leader.resultOf(onTime), undefined);
  leader.at(11_000);
  assert.equal(leader.resultOf(onTime), 'NotReplicatedException');
  assert.equal(leader.resultOf(later), undefined);
  assert.equal(leader.watches.deadlineMs, 12_000);
  leader.at(12_000);
  assert.equal(leader.resultOf(later), 'NotReplicatedException');
  assert.equal(leader.watches.deadlineMs, Number.POSITIVE_INFINITY);
});

test('a timed-out watch reports its call, level and index', () => {
  const leader = new Leader();
  const callId = leader.watch(5, ALL_COMMITTED);
  leader.at(10_000);
  const reply = leader.outcomes.get(callId) as RaftClientReply;
  assert.equal(reply.success, false);
  assert.equal(reply.logIndex, 5);
  const { exception } = reply;
  assert.ok(exception instanceof NotReplicatedException);
  assert.deepEqual(
    [exception.callId, exception.replication, exception.logIndex],
    [callId, ALL_COMMITTED, 5],
  );
});

test('watches of one index and one deadline share an element of the limit', () => {
  const leader = new Leader({ elementLimit: 2 });
  leader.nowMs = 1;
  const shared = [leader.watch(5), leader.watch(5), leader.watch(5)];
  const second = leader.watch(6);
  const refused = leader.watch(7);
  assert.ok(leader.outcomes.get(refused) instanceof ResourceUnavailableException);
  leader.nowMs = 1001; // another deadline: another element
  assert.equal(leader.resultOf(leader.watch(5)), 'ResourceUnavailableException');
  leader.at(1002, { majority: 5 });
  for (const id of shared) assert.equal(leader.resultOf(id), 5);
  assert.equal(leader.resultOf(leader.watch(7)), undefined);
  assert.equal(leader.resultOf(second), undefined);
  assert.equal(leader.watches.size, 2);
});

test('each level has a limit of its own', () => {
  const leader = new Leader({ elementLimit: 1 });
  leader.watch(5, MAJORITY);
  assert.equal(leader.resultOf(leader.watch(5, ALL)), undefined);
  assert.equal(leader.resultOf(leader.watch(6, ALL)), 'ResourceUnavailableException');
});

test('requests that share elements are bounded, too', () => {
  const leader = new Leader({ elementLimit: 1 });
  for (let i = 0; i < 16; i++) assert.equal(leader.resultOf(leader.watch(5)), undefined);
  assert.equal(leader.resultOf(leader.watch(5)), 'ResourceUnavailableException');
  leader.at(1, { majority: 5 });
  assert.equal(leader.watches.size, 0);
});

test('all watches fail when the leader steps down, and the next leadership starts at 0', () => {
  const leader = new Leader();
  leader.at(0, { majority: 3 });
  const waiting = [leader.watch(5), leader.watch(5), leader.watch(9, ALL)];
  leader.watches.failAll(new NotLeaderException('n0', undefined, []));
  for (const id of waiting) assert.equal(leader.resultOf(id), 'NotLeaderException');
  assert.equal(leader.watches.size, 0);
  assert.equal(leader.watches.deadlineMs, Number.POSITIVE_INFINITY);
  leader.levels = NONE;
  assert.equal(leader.resultOf(leader.watch(3)), undefined);
});
