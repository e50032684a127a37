import { toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { AppendHeader } from '../../core/messages.js';
import type { AppendOffer, RaftEngine } from '../../core/types.js';
import type {
  AppendEntriesReplyMessage,
  CommitInfoMessage,
  LogEntry,
} from '../../proto/wire/types.js';
import { AppendResult } from '../../proto/wire/types.js';
import type { CallId, RaftPeerId } from '../../protocol/ids.js';
import { misroutedError } from '../../protocol/misrouting.js';
import type {
  AppendSender,
  AppendStreamListener,
} from '../../rpc/ratis/server/append-entries-sender.js';
import type { CallRoute, PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import { type RpcStatus, type StandIn, StatusCode } from '../../rpc/transport.js';
import type { MemberReports } from '../reports/member-reports.js';
import type { PeerMeter } from '../telemetry/peer-meter.js';
import { EntryReader, type EntryReaderHooks } from './entry-reader.js';

/** What `Appender` uses of its division. */
export interface AppenderHooks extends EntryReaderHooks {
  readonly engine: RaftEngine;
  readonly logger: Logger;
  /** How often an appender that cannot send entries checks whether a heartbeat is due. */
  readonly heartbeatPollMs: number;
  /** How early a heartbeat may be sent, in milliseconds. */
  readonly heartbeatSlackMs: number;
  /** How long an entries stream may be idle before it is closed, in milliseconds. */
  readonly idleStreamMs: number;
  readonly reports:
    | Pick<MemberReports, 'allowsSnapshot' | 'forFollower' | 'fromFollower'>
    | undefined;
  commitInfos(): readonly CommitInfoMessage[];
  /** The trace that an entry belongs to, if any is recorded. */
  spanContextOf(entry: LogEntry): Uint8Array | undefined;
  /** Submits an engine input to the driver. */
  submit(input: () => void): void;
  /** Called on each reply from the follower. */
  peerReplied(peerId: RaftPeerId): void;
  /** Called when a stream to the follower fails. */
  peerFailed(peerId: RaftPeerId, reason: string): void;
  /** Called with the commit index that a follower reported. */
  followerCommit(peerId: RaftPeerId, commitIndex: number): void;
  /** Called when the follower needs purged entries, and therefore a snapshot. */
  needsSnapshot(peerId: RaftPeerId): void;
}

/** A follower reports only in reply to the leader's report, so that is repeated this often. */
const REPORT_MS = 1_000;

type Channel = 'entries' | 'heartbeats';

/**
 * Replicates to one follower or listener: asks the engine what the follower needs, reads it from
 * the log, and writes it to the stream until back-pressure applies (spec: consensus 3.3).
 * Heartbeats use a separate stream and connection, so bulk data never delays them.
 */
export class Appender {
  readonly peerId: RaftPeerId;
  readonly epoch: number;
  /** The deadline for the next `pump`. */
  pumpAtMs = 0;
  readonly #stubs: PeerStubs;
  readonly #route: CallRoute;
  readonly #hooks: AppenderHooks;
  readonly #meter: PeerMeter;
  readonly #reader: EntryReader;
  #entriesStream: AppendSender | undefined;
  #heartbeatStream: AppendSender | undefined;
  /** The stand-in heartbeat, which keeps the follower from campaigning while this thread stalls. */
  #standIn: { readonly stream: AppendSender; readonly message: StandIn | undefined } | undefined;
  /** The identity claim in that message. */
  #standInClaim: Uint8Array | undefined;
  #full = false;
  /** True while the entries stream waits for its last reply, so that a new one cannot overtake. */
  #isMoving = false;
  /** Back-pressure on the heartbeat stream, so that a stalled peer cannot exhaust memory. */
  #heartbeatsFull = false;
  #stopped = false;
  /** The number of requests with entries in flight on the current stream. */
  #inflight = 0;
  #lastEntriesMs = 0;
  /** The latest report on each stream. Either may overtake the other, so a new one goes on both. */
  #reported: Partial<Record<Channel, Uint8Array>> = {};
  #reportedAtMs = 0;

  constructor(
    epoch: number,
    stubs: PeerStubs,
    route: CallRoute,
    hooks: AppenderHooks,
    meter: PeerMeter,
  ) {
    this.peerId = route.to;
    this.epoch = epoch;
    this.#stubs = stubs;
    stubs.appenders++;
    this.#route = route;
    this.#hooks = hooks;
    this.#meter = meter;
    this.#reader = new EntryReader(this.peerId, hooks, () => this.#pumpSoon());
  }

  /** The number of requests with entries in flight. */
  get pending(): number {
    return this.#meter.pending;
  }

  /** Sends whatever is due. */
  pump(): void {
    if (this.#isMoving && this.#inflight === 0) this.#leaveEntriesStream();
    // Retry a stale offer immediately, a limited number of times.
    for (let stale = 0; !this.#stopped && stale < 3; ) {
      const nowMs = this.#hooks.nowMs();
      const offer = this.#hooks.engine.nextFor(this.peerId, nowMs);
      if (offer.kind === 'idle') {
        this.#closeIdleStream(nowMs);
        this.pumpAtMs = this.#aligned(offer.untilMs, nowMs);
        return;
      }
      if (offer.kind === 'snapshot') {
        this.#hooks.needsSnapshot(this.peerId);
        this.pumpAtMs = nowMs + this.#hooks.heartbeatPollMs;
        return;
      }
      const entries = offer.kind === 'entries' ? this.#entriesFor(offer, nowMs) : this.#heartbeat();
      if (entries === undefined) {
        this.pumpAtMs = nowMs + this.#hooks.heartbeatPollMs;
        return;
      }
      if (this.#send(offer, entries, nowMs) !== 'sent') stale++;
      this.#reader.release(entries);
    }
    this.pumpAtMs = this.#stopped
      ? Number.POSITIVE_INFINITY
      : this.#hooks.nowMs() + this.#hooks.heartbeatPollMs;
  }

  /**
   * Aligns the heartbeats of all groups to a common grid so that they are sent together, slightly
   * early, as the engine allows (spec: consensus 3.3).
   */
  #aligned(atMs: number, nowMs: number): number {
    const gridMs = this.#hooks.heartbeatSlackMs;
    if (!(gridMs > 0) || atMs === Number.POSITIVE_INFINITY) return atMs;
    const earlier = Math.floor(atMs / gridMs) * gridMs;
    return earlier > nowMs ? earlier : atMs;
  }

  /** An idle stream costs memory on both ends, and reopening one is cheap. */
  #closeIdleStream(nowMs: number): void {
    const stream = this.#entriesStream;
    // Without a heartbeat channel, the entries stream is never idle.
    if (stream === undefined || !this.#stubs.hasHeartbeatChannel || this.#inflight > 0) return;
    if (this.#full || nowMs - this.#lastEntriesMs < this.#hooks.idleStreamMs) return;
    this.#leaveEntriesStream();
  }

  /** Closes the entries stream, which has no entries in flight. The next request opens another. */
  #leaveEntriesStream(): void {
    this.#entriesStream?.halfClose();
    this.#entriesStream = undefined;
    this.#isMoving = false;
    this.#full = false;
    if (!this.#stubs.hasHeartbeatChannel) this.#dropHeartbeats();
  }

  #dropHeartbeats(): void {
    this.#heartbeatsFull = false;
    this.#hooks.engine.onHeartbeatsDropped(this.peerId, this.epoch, this.#hooks.nowMs());
  }

  #onMoveRequested(stream: AppendSender): void {
    if (stream === this.#entriesStream) this.#isMoving = true;
    else if (stream === this.#heartbeatStream) {
      this.#heartbeatStream = undefined;
      this.#dropHeartbeats();
    } else return;
    this.pumpAtMs = 0;
  }

  /** Ends the streams. The engine receives no further input from this appender. */
  stop(): void {
    this.#stopped = true;
    this.pumpAtMs = Number.POSITIVE_INFINITY;
    this.#endStandIn();
    this.#reader.stop();
    this.#entriesStream?.halfClose();
    if (this.#heartbeatStream !== this.#entriesStream) this.#heartbeatStream?.halfClose();
    this.#entriesStream = undefined;
    this.#heartbeatStream = undefined;
    this.#stubs.appenders--;
    this.#stubs.releaseAppends(this.#route.groupId);
  }

  /** Returns an empty entry list, or undefined if no heartbeat can be sent now. */
  #heartbeat(): LogEntry[] | undefined {
    return this.#heartbeatsFull ? undefined : [];
  }

  /** The entries of an offer, or undefined when they can't be sent now. */
  #entriesFor(offer: AppendOffer & { kind: 'entries' }, nowMs: number): LogEntry[] | undefined {
    if (this.#full || this.#isMoving) return undefined;
    return this.#reader.read(offer.from, offer.to, nowMs);
  }

  #pumpSoon(): void {
    if (this.#stopped) return;
    this.#hooks.submit(() => {
      this.pumpAtMs = 0;
    });
  }

  /** A transport exception counts as a broken stream, which is reopened after a delay. */
  #send(
    offer: AppendOffer & { kind: 'entries' | 'heartbeat' },
    entries: LogEntry[],
    nowMs: number,
  ): 'sent' | 'stale' | 'failed' {
    const { engine } = this.#hooks;
    const count = entries.length;
    const channel = count === 0 ? 'heartbeats' : 'entries';
    // Open the stream first: `commitSend` must only record a request that is really sent.
    let stream: AppendSender;
    try {
      stream = this.#streamFor(channel);
    } catch (error) {
      return this.#sendFailed(error);
    }
    const header = engine.commitSend(this.peerId, offer.token, count, nowMs);
    if (header === undefined) return 'stale';
    const message = this.#headerOf(header, entries.at(-1), this.#dueReport(channel, nowMs));
    let hasCapacity: boolean;
    try {
      hasCapacity = stream.send(message, entries);
    } catch (error) {
      return this.#sendFailed(error);
    }
    this.#meter.sent(header.callId, count === 0, nowMs);
    if (count > 0) {
      this.#inflight++;
      this.#lastEntriesMs = nowMs;
    }
    if (!hasCapacity && stream === this.#entriesStream) this.#full = true;
    if (!hasCapacity && count === 0) this.#heartbeatsFull = true;
    if (count > 0) return 'sent';
    this.#arrangeStandIn(stream);
    this.#stubs.sentHeartbeat(nowMs);
    return 'sent';
  }

  /** Set once per stream and identity claim; the other fields hold until this appender stops. */
  #arrangeStandIn(stream: AppendSender): void {
    const claim = this.#route.identity?.claimFor(this.peerId);
    if (this.#standIn?.stream === stream && this.#standInClaim === claim) return;
    const header = this.#hooks.engine.standInHeartbeat(this.peerId);
    if (header === undefined) return;
    this.#endStandIn();
    this.#standInClaim = claim;
    // Omit commit infos, which would become stale.
    const request = { ...this.#headerOf(header, undefined), commitInfos: [] };
    this.#standIn = { stream, message: stream.standIn(request) };
  }

  #endStandIn(): void {
    this.#standIn?.message?.cancel();
    this.#standIn = undefined;
  }

  #sendFailed(thrown: unknown): 'failed' {
    const error = toError(thrown);
    this.#hooks.logger.log('error', `sending to ${this.peerId} failed: ${error.message}`, {
      error,
    });
    const status = {
      code: StatusCode.INTERNAL,
      message: error.message,
      metadata: {},
      cause: error,
    };
    this.#onEnd(undefined, false, status);
    return 'failed';
  }

  #dueReport(channel: Channel, nowMs: number): Uint8Array | undefined {
    const report = this.#hooks.reports?.forFollower(this.peerId);
    if (report === undefined) return undefined;
    if (report === this.#reported[channel] && nowMs - this.#reportedAtMs < REPORT_MS)
      return undefined;
    this.#reported[channel] = report;
    this.#reportedAtMs = nowMs;
    return report;
  }

  #headerOf(header: AppendHeader, last: LogEntry | undefined, report?: Uint8Array) {
    return {
      requestorId: this.#route.from,
      replyId: this.#route.to,
      raftGroupId: this.#route.groupId.bytes,
      callId: header.callId,
      leaderTerm: header.leaderTerm,
      previousTerm: header.previous?.term,
      previousIndex: header.previous?.index,
      leaderCommit: header.leaderCommit,
      initializing: header.initializing,
      commitInfos: this.#hooks.commitInfos(),
      spanContext: last === undefined ? undefined : this.#hooks.spanContextOf(last),
      identity: this.#route.identity?.claimFor(this.peerId),
      report,
    };
  }

  #streamFor(channel: Channel): AppendSender {
    if (channel === 'entries' || !this.#stubs.hasHeartbeatChannel) {
      this.#entriesStream ??= this.#open('entries');
      return this.#entriesStream;
    }
    this.#heartbeatStream ??= this.#open('heartbeats');
    return this.#heartbeatStream;
  }

  #open(channel: Channel): AppendSender {
    const listener: AppendStreamListener = {
      onReply: (reply) => this.#hooks.submit(() => this.#onReply(reply)),
      onDrain: () => {
        if (channel === 'entries') this.#full = false;
        if (channel === 'heartbeats' || !this.#stubs.hasHeartbeatChannel) {
          this.#heartbeatsFull = false;
        }
        this.#pumpSoon();
      },
      onMoveRequested: () => this.#hooks.submit(() => this.#onMoveRequested(stream)),
      onEnd: (failed, clean, status) =>
        this.#hooks.submit(() => this.#onEnd(failed, clean, status)),
    };
    const stream: AppendSender =
      channel === 'entries'
        ? this.#stubs.openAppendStream(this.#route.groupId, listener)
        : this.#stubs.joinHeartbeats(this.#route.groupId, listener);
    return stream;
  }

  #onReply(reply: AppendEntriesReplyMessage): void {
    if (this.#stopped) return;
    // Ratis replies to misrouted requests under its own id; it must not be counted twice.
    if (reply.replyId !== this.peerId) {
      this.#rejectReply(misroutedError(this.peerId, reply.replyId));
      return;
    }
    const acceptedInTerm = reply.result === AppendResult.SUCCESS ? reply.term : undefined;
    const foreign = this.#route.identity?.checkReply(this.peerId, reply.identity, acceptedInTerm);
    if (foreign !== undefined) {
      this.#rejectReply(foreign);
      return;
    }
    const nowMs = this.#hooks.nowMs();
    this.#stubs.served(this.#route.groupId, nowMs);
    const { engine } = this.#hooks;
    if (!reply.isHeartbeat && this.#inflight > 0) this.#inflight--;
    this.#hooks.peerReplied(this.peerId);
    this.#hooks.reports?.fromFollower(reply);
    if (reply.result === AppendResult.SUCCESS) {
      this.#hooks.followerCommit(this.peerId, reply.followerCommit);
    }
    this.#meter.replied(reply.callId, reply.result, nowMs);
    engine.onAppendReply(this.peerId, this.epoch, reply, nowMs);
    this.pumpAtMs = 0;
  }

  /** Discards the reply and retries the follower after the usual delay. */
  #rejectReply({ message }: Error): void {
    this.#onEnd(undefined, false, { code: StatusCode.INTERNAL, message, metadata: {} });
  }

  /** When either stream ends, both are discarded (spec: wire-grpc 7.3.4). */
  #onEnd(
    failed: { readonly callId: CallId; readonly isHeartbeat: boolean } | undefined,
    clean: boolean,
    status: RpcStatus,
  ): void {
    if (this.#stopped) return;
    if (!clean) this.#hooks.peerFailed(this.peerId, status.message);
    this.#endStandIn();
    this.#entriesStream?.cancel();
    if (this.#heartbeatStream !== this.#entriesStream) this.#heartbeatStream?.cancel();
    this.#entriesStream = undefined;
    this.#heartbeatStream = undefined;
    this.#full = false;
    this.#isMoving = false;
    this.#inflight = 0;
    this.#reported = {};
    this.#heartbeatsFull = false;
    this.#reader.dropPrefetched();
    const { engine } = this.#hooks;
    const nowMs = this.#hooks.nowMs();
    this.#meter.ended(!clean, nowMs);
    engine.onAppendStreamEnded(this.peerId, this.epoch, failed, clean, nowMs);
    this.#stubs.reconnectIfMisrouted(status.message, this.#route.groupId);
    this.pumpAtMs = 0;
  }
}
