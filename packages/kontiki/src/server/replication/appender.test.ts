import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import type { AppendOffer, RaftEngine } from '../../core/types.js';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestHeader,
  LogEntry,
} from '../../proto/wire/types.js';
import { RaftGroupId } from '../../protocol/ids.js';
import type { AppendStreamListener } from '../../rpc/ratis/server/append-entries-sender.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import { OK_STATUS } from '../../rpc/transport.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import type { RaftLog } from '../../storage/types.js';
import { testMeter } from '../telemetry/division-meter.test-support.js';
import { Appender, type AppenderHooks } from './appender.js';

const ROUTE = {
  identity: undefined,
  from: 'n0',
  to: 'n1',
  groupId: RaftGroupId.parse('0123456789abcdef'),
};
const TOKEN = { term: 1, epoch: 1, from: 5 };

/** An appender whose engine, log and stream are controlled by the test. */
class Fixture {
  offer: AppendOffer = { kind: 'entries', token: TOKEN, from: 5, to: 9 };
  startIndex = 0;
  room = true;
  sends = 0;
  opened = 0;
  halfClosed = 0;
  dropped = 0;
  nowMs = 0;
  isBroughtUp = false;
  readonly standIns: string[] = [];
  /** What the transport throws at the next use, and where. */
  fault: { readonly where: 'open' | 'send'; readonly error: Error } | undefined;
  readonly ended: boolean[] = [];
  readonly failed: string[] = [];
  listener: AppendStreamListener | undefined;
  readonly damages: Error[] = [];
  readonly readFailures: Error[] = [];
  read: LogEntry[] | Promise<LogEntry[]> = [];
  readonly appender: Appender;

  constructor() {
    const header = { callId: 1, leaderTerm: 1, previous: undefined, leaderCommit: -1 };
    const engine = {
      nextFor: () => this.offer,
      commitSend: () => ({ ...header, initializing: false }),
      standInHeartbeat: () =>
        this.isBroughtUp ? undefined : { ...header, callId: 7, initializing: false },
      onAppendReply: () => undefined,
      onHeartbeatsDropped: () => void this.dropped++,
      onAppendStreamEnded: (_peerId: string, _epoch: number, _failed: unknown, clean: boolean) => {
        this.ended.push(clean);
        this.offer = { kind: 'idle', untilMs: 50 };
      },
    };
    const stream = {
      send: () => {
        this.#throwAt('send');
        this.sends++;
        return this.room;
      },
      standIn: ({ callId, commitInfos }: AppendEntriesRequestHeader) => {
        this.standIns.push(`${callId} ${commitInfos.length}`);
        return { cancel: () => void this.standIns.push('over') };
      },
      halfClose: () => void this.halfClosed++,
      cancel: () => undefined,
    };
    const open = (listener: AppendStreamListener) => {
      this.#throwAt('open');
      this.opened++;
      this.listener = listener;
      return stream;
    };
    const stubs = {
      hasHeartbeatChannel: true,
      openAppendStream: (_groupId: RaftGroupId, listener: AppendStreamListener) => open(listener),
      releaseAppends: () => undefined,
      served: () => undefined,
      sentHeartbeat: () => undefined,
      reconnectIfMisrouted: () => undefined,
      joinHeartbeats: (_groupId: RaftGroupId, listener: AppendStreamListener) => open(listener),
    };
    const log = { read: () => this.read };
    Object.defineProperty(log, 'startIndex', { get: () => this.startIndex });
    const hooks: AppenderHooks = {
      engine: engine as unknown as RaftEngine,
      log: log as unknown as RaftLog,
      logger: NULL_LOGGER,
      limits: { maxBytes: 1, maxCount: 1, withData: true },
      heartbeatPollMs: 10,
      heartbeatSlackMs: 5,
      idleStreamMs: 100,
      commitInfos: () => [],
      spanContextOf: () => undefined,
      nowMs: () => this.nowMs,
      submit: (input) => input(),
      peerReplied: () => undefined,
      peerFailed: (_peerId, reason) => void this.failed.push(reason),
      followerCommit: () => undefined,
      needsSnapshot: () => undefined,
      readFailed: (_peerId, error) => void this.readFailures.push(error),
      logCorrupted: (error) => void this.damages.push(error),
    };
    const meter = testMeter().follower(ROUTE.to, 3000);
    this.appender = new Appender(1, stubs as unknown as PeerStubs, ROUTE, hooks, meter);
  }

  #throwAt(where: 'open' | 'send'): void {
    const { fault } = this;
    if (fault?.where !== where) return;
    this.fault = undefined;
    throw fault.error;
  }
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

test('the appender asks for a new offer when entries are purged during a read', async () => {
  const f = new Fixture();
  f.read = Promise.reject(new Error('the segment is gone'));
  f.appender.pump();
  assert.equal(f.appender.pumpAtMs, 10);
  f.startIndex = 7;
  await settled();
  assert.deepEqual(f.readFailures, []);
  assert.equal(f.appender.pumpAtMs, 0);
});

test('a failed read of entries is retried after a delay', async () => {
  const f = new Fixture();
  f.read = Promise.reject(new Error('EIO'));
  for (const nowMs of [0, 999, 1_000]) {
    f.nowMs = nowMs;
    f.appender.pump();
    await settled();
  }
  assert.deepEqual([f.readFailures.length, f.damages], [2, []]);
});

test('entries that are corrupt on disk fail the whole division', async () => {
  const f = new Fixture();
  f.read = Promise.reject(new StorageCorruptedError('log_0-7', 0, 'checksum'));
  f.appender.pump();
  await settled();
  assert.deepEqual([f.readFailures.length, f.damages.length], [0, 1]);
});

test('heartbeats stop while the peer applies back-pressure', () => {
  const f = new Fixture();
  f.offer = { kind: 'heartbeat', token: TOKEN };
  f.room = false;
  f.appender.pump();
  f.appender.pump();
  assert.equal(f.sends, 1);
  f.listener?.onDrain();
  f.appender.pump();
  assert.equal(f.sends, 2);
});

for (const where of ['open', 'send'] as const) {
  test(`a transport exception at ${where} breaks the stream, and a new one continues`, () => {
    const f = new Fixture();
    f.offer = { kind: 'heartbeat', token: TOKEN };
    f.room = false;
    f.fault = { where, error: new Error('an injected fault') };
    f.appender.pump();
    assert.deepEqual(f.ended, [false]);
    assert.deepEqual(f.failed, ['an injected fault']);
    assert.equal(f.sends, 0);
    f.offer = { kind: 'heartbeat', token: TOKEN };
    f.appender.pump();
    assert.equal(f.sends, 1);
  });
}

/** Entries were sent at time 0. */
function sentOnce(): Fixture {
  const f = new Fixture();
  f.read = [{ index: 5, term: 1 } as LogEntry];
  f.room = false;
  f.appender.pump();
  f.listener?.onDrain();
  return f;
}

test('an idle entries stream is closed, and reopened for more entries', () => {
  const f = sentOnce();
  f.offer = { kind: 'idle', untilMs: 1000 };
  f.nowMs = 200;
  f.appender.pump();
  assert.equal(f.halfClosed, 0, 'a request is in flight');
  f.listener?.onReply({ replyId: ROUTE.to, isHeartbeat: false } as AppendEntriesReplyMessage);
  f.nowMs = 99;
  f.appender.pump();
  assert.equal(f.halfClosed, 0, 'it was used a moment ago');
  f.nowMs = 100;
  f.appender.pump();
  assert.equal(f.halfClosed, 1);
  f.offer = { kind: 'entries', token: TOKEN, from: 5, to: 9 };
  const { sends } = f;
  f.appender.pump();
  assert.equal(f.opened, 2);
  assert.ok(f.sends > sends);
});

test('heartbeat times are aligned to a common grid, never into the past', () => {
  const f = new Fixture();
  f.nowMs = 41;
  for (const [untilMs, expected] of [
    [49, 45],
    [45, 45],
    [44, 44],
    [1003, 1000],
  ] as const) {
    f.offer = { kind: 'idle', untilMs };
    f.appender.pump();
    assert.equal(f.appender.pumpAtMs, expected);
  }
});

test('each stream has a stand-in heartbeat until the appender stops', () => {
  const f = new Fixture();
  f.isBroughtUp = true;
  f.offer = { kind: 'heartbeat', token: TOKEN };
  f.room = false;
  const heartbeat = () => {
    f.listener?.onDrain();
    f.appender.pump();
  };
  heartbeat();
  assert.deepEqual(f.standIns, [], 'a follower that is brought up needs none');
  f.isBroughtUp = false;
  heartbeat();
  heartbeat();
  assert.deepEqual(f.standIns.splice(0), ['7 0']);
  f.listener?.onEnd(undefined, false, OK_STATUS);
  f.offer = { kind: 'heartbeat', token: TOKEN };
  heartbeat();
  assert.deepEqual(f.standIns.splice(0), ['over', '7 0']);
  f.appender.stop();
  assert.deepEqual(f.standIns, ['over']);
});

test('the engine learns that heartbeats on a stream that has moved get no reply', () => {
  const f = new Fixture();
  f.offer = { kind: 'heartbeat', token: TOKEN };
  f.room = false;
  f.appender.pump();
  f.listener?.onMoveRequested?.();
  assert.deepEqual([f.dropped, f.ended], [1, []]);
});
