import { assert } from '../common/errors.js';
import type { Random } from '../common/runtime.js';
import type { CallId, RaftPeerId } from '../protocol/ids.js';
import { StallDetector } from './stall-detector.js';

/** A request that waits for its reply. */
export interface PendingAppend {
  readonly callId: number;
  readonly sentMs: number;
  /** First index; for heartbeats the next index when it was sent. */
  readonly from: number;
  /** Number of reads that were registered before it was sent (see `read-index.ts`). */
  readonly readSequence: number;
}

/** What the leader knows of one follower or listener (spec: consensus 3.1). */
export class Progress {
  readonly peerId: RaftPeerId;
  /** Identifies the appender; replies to an older one are ignored (spec: H-18). */
  readonly epoch: number;
  /** The address that its appender connects to. */
  readonly address: string;
  #nextIndex: number;
  #matchIndex: number;
  commitIndex = -1;
  /** Undefined unless it reports that, which Ratis and releases up to 0.3.0 do not. */
  appliedIndex: number | undefined;
  /** The end of its log in its last successful reply, durable or not. */
  receivedIndex = -1;
  /** Highest commit index that was sent to the follower. */
  sentCommit = -1;
  snapshotIndex = -1;
  caughtUp: boolean;
  snapshotAttempted = false;
  /** It has taken part in a snapshot transfer, and has not reached the commit index since. */
  isCatchingUp = false;
  /** Index of the last snapshot that was sent to it, unless that transfer failed. */
  sentSnapshotIndex = -1;
  /** Snapshot chunks are being sent, or the last one has no reply yet. */
  snapshotInFlight = false;
  /** When it received a whole snapshot, or last reported loading one; otherwise undefined. */
  loadingSinceMs: number | undefined;
  /** When its appender started. */
  startedMs: number;
  lastResponseMs: number;
  lastSendMs: number;
  lastHeartbeatSendMs: number;
  /** Send time of the last request that it accepted; the lease counts from here. */
  lastRespondedSendMs: number;
  errors = 0;
  /** Back-off after errors: nothing is sent before this time (spec: consensus 3.3). */
  pauseUntilMs = 0;
  /** No entries are sent before this time, because it refused them without progress. */
  entriesAfterMs = Number.NEGATIVE_INFINITY;
  /** Consecutive snapshots that did not arrive. */
  failedSnapshots = 0;
  nextCallId = 0;
  /**
   * First index that was sent and not acknowledged, even by expired requests; otherwise Infinity.
   */
  unackedFrom = Number.POSITIVE_INFINITY;
  /** Highest index that this appender has sent. */
  sentIndex: number;
  /** In `probe` one request with entries may be in flight; its success switches to `replicate`. */
  state: 'probe' | 'replicate' = 'probe';
  heartbeatTriggered = false;
  wakePending = false;
  slowReportedMs = Number.NEGATIVE_INFINITY;
  /** Detects that its match index has stalled. */
  readonly matches: StallDetector;
  /** Detects that its applied index has stalled. */
  readonly applies: StallDetector;
  /** Reads that this follower has confirmed. */
  readSequence = 0;
  /** Its last confirmation of reads came after a quorum of others. */
  confirmedLate = false;
  /** When a postponed heartbeat for reads is due. */
  confirmAtMs = Number.POSITIVE_INFINITY;
  readonly inflight: PendingAppend[] = [];
  readonly pendingHeartbeats: PendingAppend[] = [];

  constructor(options: {
    peerId: RaftPeerId;
    address: string;
    epoch: number;
    nextIndex: number;
    matchIndex: number;
    caughtUp: boolean;
    startedMs: number;
    longAgoMs: number;
  }) {
    this.peerId = options.peerId;
    this.address = options.address;
    this.epoch = options.epoch;
    this.#matchIndex = options.matchIndex;
    this.sentIndex = options.matchIndex;
    this.#nextIndex = options.nextIndex;
    this.caughtUp = options.caughtUp;
    this.startedMs = options.startedMs;
    this.matches = new StallDetector(options.startedMs);
    this.applies = new StallDetector(options.startedMs);
    this.lastResponseMs = options.longAgoMs;
    this.lastSendMs = options.longAgoMs;
    this.lastHeartbeatSendMs = options.longAgoMs;
    this.lastRespondedSendMs = options.longAgoMs;
  }

  /** Highest index that is known to be durable at the follower. */
  get matchIndex(): number {
    return this.#matchIndex;
  }

  /** Index of the next entry to send. */
  get nextIndex(): number {
    return this.#nextIndex;
  }

  /** It is loading a snapshot and is still within the timeout for that. */
  isLoading(timeoutMs: number, nowMs: number): boolean {
    return this.loadingSinceMs !== undefined && nowMs - this.loadingSinceMs <= timeoutMs;
  }

  /** The snapshot that it was sent is loaded, or will not be. */
  endSnapshot(): void {
    this.sentSnapshotIndex = -1;
    this.snapshotInFlight = false;
    this.loadingSinceMs = undefined;
  }

  /** Removes a request from those in flight; undefined when it had expired. */
  takePending(callId: CallId, isHeartbeat: boolean): PendingAppend | undefined {
    const pending = isHeartbeat ? this.pendingHeartbeats : this.inflight;
    if (pending[0]?.callId === callId) return pending.shift();
    const at = pending.findIndex((request) => request.callId === callId);
    return at < 0 ? undefined : pending.splice(at, 1)[0];
  }

  /** Entries were sent. */
  sent(from: number, count: number): void {
    assert(from === this.#nextIndex, 'entries must be sent from the next index');
    this.#nextIndex = from + count;
    this.sentIndex = Math.max(this.sentIndex, from + count - 1);
    this.unackedFrom = Math.min(this.unackedFrom, from);
  }

  /** Entries up to `matchIndex` are durable at the follower. */
  matched(matchIndex: number): void {
    assert(matchIndex >= this.#matchIndex, 'an acknowledgement must not lower the match index');
    this.#matchIndex = matchIndex;
    this.failedSnapshots = 0;
    if (this.#nextIndex <= matchIndex) this.#nextIndex = matchIndex + 1;
    const open = matchIndex + 1 < this.#nextIndex && this.unackedFrom < this.#nextIndex;
    this.unackedFrom = open ? Math.max(this.unackedFrom, matchIndex + 1) : Infinity;
  }

  /**
   * The follower lacks acknowledged entries from `from` on: its disk was replaced or restored from
   * an older copy. Lowering the match index makes the leader resend them without waiting for a
   * write.
   */
  lost(from: number): void {
    this.#matchIndex = Math.min(this.#matchIndex, from - 1);
  }

  /**
   * Treats all unacknowledged entries as lost and resends them, never from below the match index
   * (RATIS-1835).
   */
  rewind(): void {
    this.#nextIndex = Math.max(this.#matchIndex + 1, Math.min(this.#nextIndex, this.unackedFrom));
    this.#forgetPending();
  }

  /** Resumes at the index that the follower asked for, disregarding what was sent. */
  resumeAt(nextIndex: number): void {
    assert(nextIndex >= 0, 'the next index must not be negative');
    this.#nextIndex = nextIndex;
    this.unackedFrom = Number.POSITIVE_INFINITY;
  }

  /** The stream restarts with one probe (RATIS-558). */
  #forgetPending(): void {
    this.inflight.length = 0;
    this.pendingHeartbeats.length = 0;
    this.state = 'probe';
    this.unackedFrom = Number.POSITIVE_INFINITY;
  }

  /** Forgets requests sent at or before `limitMs`; true if there were any (spec: consensus 3.3). */
  expirePending(limitMs: number): boolean {
    let expired = false;
    for (const pending of [this.inflight, this.pendingHeartbeats]) {
      while (pending.length > 0 && (pending[0] as PendingAppend).sentMs <= limitMs) {
        pending.shift();
        expired = true;
      }
    }
    return expired;
  }

  /**
   * Milliseconds until a heartbeat is due; 0 or less means now (spec: consensus 3.3, RATIS-1418). A
   * reply may have been queued during a process pause: it looks recent, but the follower has heard
   * nothing since the last request.
   */
  heartbeatWaitMs(rpcTimeoutMinMs: number, nowMs: number): number {
    if (this.heartbeatTriggered) return 0;
    const waitMs = heartbeatWaitMs(
      rpcTimeoutMinMs,
      nowMs - this.lastResponseMs,
      nowMs - this.lastHeartbeatSendMs,
    );
    const silenceMaxMs = Math.max(1, Math.floor((rpcTimeoutMinMs * 3) / 4));
    return Math.min(waitMs, silenceMaxMs - (nowMs - this.lastSendMs));
  }
}

/**
 * Paced by the last reply and the last heartbeat (spec: consensus 3.3). Heartbeats are at least a
 * millisecond apart, or they would starve the entries.
 */
export function heartbeatWaitMs(
  rpcTimeoutMinMs: number,
  sinceResponseMs: number,
  sinceHeartbeatMs: number,
): number {
  return Math.max(
    Math.floor(rpcTimeoutMinMs / 2) - sinceResponseMs,
    Math.max(1, Math.floor(rpcTimeoutMinMs / 4)) - sinceHeartbeatMs,
  );
}

/**
 * Next index after an INCONSISTENCY reply (spec: consensus 3.8.1). `failedFrom` is the first index
 * of the request, -1 for a heartbeat or an unknown one.
 */
export function nextAfterInconsistency(
  failedFrom: number,
  replyNextIndex: number,
  matchIndex: number,
): number {
  const match = matchIndex + 1;
  const next = match > replyNextIndex && match !== failedFrom ? match : replyNextIndex;
  return next === failedFrom && next > 0 ? next - 1 : next;
}

/**
 * Next index after a failed request with entries; `proven` is its previous index plus 1 (spec:
 * consensus 3.8.2).
 */
export function nextAfterError(nextIndex: number, proven: number, matchIndex: number): number {
  const next = nextIndex <= 0 ? nextIndex : Math.min(nextIndex - 1, proven);
  return Math.max(matchIndex + 1, next);
}

/**
 * Limits a commit index to the last index at which the request proves that the logs match (spec:
 * consensus 3.6, H-2).
 */
export function clampCommit(
  commitIndex: number,
  previousIndex: number | undefined,
  count: number,
): number {
  return Math.min(commitIndex, (previousIndex ?? -1) + count);
}

/**
 * Back-off after `errors` consecutive errors; the last pause of the list repeats (spec: consensus
 * 3.3, H-19).
 */
export function retryPauseMs(
  pauses: readonly (readonly [number, number])[],
  errors: number,
  random: Random,
): number {
  let walked = 0;
  let pauseMs = 0;
  for (const [sleepMs, count] of pauses) {
    pauseMs = sleepMs;
    walked += count;
    if (errors <= walked) break;
  }
  return pauseMs * (0.5 + random.nextUint32() / 0x1_0000_0000);
}
