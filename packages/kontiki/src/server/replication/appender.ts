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
import { isDamage } from '../../storage/errors.js';
import type { RaftLog } from '../../storage/types.js';
import type { PeerMeter } from '../telemetry/peer-meter.js';

/** What an appender needs of its division. */
export interface AppenderHooks {
  readonly engine: RaftEngine;
  readonly log: RaftLog;
  readonly logger: Logger;
  /** Of what one request takes from the log. */
  readonly limits: Parameters<RaftLog['read']>[2];
  /** How often an appender that can't send entries asks for heartbeats. */
  readonly heartbeatPollMs: number;
  /** How much earlier than due heartbeats may leave, in milliseconds. */
  readonly heartbeatSlackMs: number;
  /** A stream for entries is closed after so long without any, in milliseconds. */
  readonly idleStreamMs: number;
  commitInfos(): readonly CommitInfoMessage[];
  /** The trace that an entry belongs to, if any is recorded. */
  spanContextOf(entry: LogEntry): Uint8Array | undefined;
  nowMs(): number;
  /** An input to the engine, carried out in its turn. */
  submit(input: () => void): void;
  /** The follower answered. */
  peerReplied(peerId: RaftPeerId): void;
  /** A stream to the follower broke. */
  peerFailed(peerId: RaftPeerId, reason: string): void;
  /** Commit index that a follower told. */
  followerCommit(peerId: RaftPeerId, commitIndex: number): void;
  /** The log no longer has what the follower needs: it is to be brought up by snapshot. */
  needsSnapshot(peerId: RaftPeerId): void;
  /** Entries could not be read: they are tried again. */
  readFailed(peerId: RaftPeerId, error: Error): void;
  /** Entries are damaged on the disk. */
  logCorrupted(error: Error): void;
}

/** After a failed read; the next one may fail, too. */
const READ_PAUSE_MS = 1_000;

type Channel = 'entries' | 'heartbeats';

/**
 * Replicates to one follower or listener: asks the engine what the follower needs, reads it, and
 * writes it to the stream while that has room (spec: consensus 3.3). Heartbeats
 * go on a stream and connection of their own, so bulk data never delays them.
 */
export class Appender {
  readonly peerId: RaftPeerId;
  readonly epoch: number;
  /** When `pump` must be called at the latest. */
  pumpAtMs = 0;
  readonly #stubs: PeerStubs;
  readonly #route: CallRoute;
  readonly #hooks: AppenderHooks;
  readonly #meter: PeerMeter;
  #entriesStream: AppendSender | undefined;
  #heartbeatStream: AppendSender | undefined;
  /** What keeps the follower from campaigning while this thread stands still. */
  #standIn: { readonly stream: AppendSender; readonly message: StandIn | undefined } | undefined;
  /** The identity claim in that message. */
  #standInClaim: Uint8Array | undefined;
  #full = false;
  /** The stream of the heartbeats is full: a peer that stands still must not fill the memory. */
  #heartbeatsFull = false;
  #reading = false;
  #readAfterMs = Number.NEGATIVE_INFINITY;
  /** Entries that were read asynchronously, for the offer that starts there. */
  #prefetched: LogEntry[] | undefined;
  #stopped = false;
  /** Requests with entries that were sent on the stream, and not answered. */
  #unanswered = 0;
  #lastEntriesMs = 0;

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
    this.#route = route;
    this.#hooks = hooks;
    this.#meter = meter;
  }

  /** Requests with entries that are not answered. */
  get pending(): number {
    return this.#meter.pending;
  }

  /** Sends what is to be sent. True when the engine was told of something. */
  pump(): boolean {
    let sent = false;
    // A stale offer is asked for again at once, but not for ever.
    for (let stale = 0; !this.#stopped && stale < 3; ) {
      const nowMs = this.#hooks.nowMs();
      const offer = this.#hooks.engine.nextFor(this.peerId, nowMs);
      if (offer.kind === 'idle') {
        this.#closeIdleStream(nowMs);
        this.pumpAtMs = this.#aligned(offer.untilMs, nowMs);
        return sent;
      }
      if (offer.kind === 'snapshot') {
        this.#hooks.needsSnapshot(this.peerId);
        this.pumpAtMs = nowMs + this.#hooks.heartbeatPollMs;
        return sent;
      }
      const entries = offer.kind === 'entries' ? this.#entriesFor(offer) : this.#heartbeat();
      if (entries === undefined) {
        this.pumpAtMs = nowMs + this.#hooks.heartbeatPollMs;
        return sent;
      }
      const outcome = this.#send(offer, entries);
      if (outcome !== 'stale') sent = true;
      if (outcome !== 'sent') stale++;
    }
    this.pumpAtMs = this.#stopped
      ? Number.POSITIVE_INFINITY
      : this.#hooks.nowMs() + this.#hooks.heartbeatPollMs;
    return sent;
  }

  /**
   * Heartbeats of all groups are due at common times, so that they leave together: a little early,
   * as the engine has it (spec: consensus 3.3).
   */
  #aligned(atMs: number, nowMs: number): number {
    const gridMs = this.#hooks.heartbeatSlackMs;
    if (!(gridMs > 0) || atMs === Number.POSITIVE_INFINITY) return atMs;
    const earlier = Math.floor(atMs / gridMs) * gridMs;
    return earlier > nowMs ? earlier : atMs;
  }

  /** A stream without work costs both ends memory, and a new one costs little. */
  #closeIdleStream(nowMs: number): void {
    const stream = this.#entriesStream;
    // Without a stream for heartbeats it is in use all the time.
    if (stream === undefined || !this.#stubs.hasHeartbeatChannel || this.#unanswered > 0) return;
    if (this.#full || nowMs - this.#lastEntriesMs < this.#hooks.idleStreamMs) return;
    stream.halfClose();
    this.#entriesStream = undefined;
  }

  /** Ends the streams; nothing more is told to the engine. */
  stop(): void {
    this.#stopped = true;
    this.pumpAtMs = Number.POSITIVE_INFINITY;
    this.#endStandIn();
    this.#entriesStream?.halfClose();
    if (this.#heartbeatStream !== this.#entriesStream) this.#heartbeatStream?.halfClose();
    this.#entriesStream = undefined;
    this.#heartbeatStream = undefined;
    this.#stubs.releaseAppends(this.#route.groupId);
  }

  /** No entries, or undefined when no heartbeat can be sent now. */
  #heartbeat(): LogEntry[] | undefined {
    return this.#heartbeatsFull ? undefined : [];
  }

  /** The entries of an offer, or undefined when they can't be sent now. */
  #entriesFor(offer: AppendOffer & { kind: 'entries' }): LogEntry[] | undefined {
    if (this.#full || this.#reading || this.#hooks.nowMs() < this.#readAfterMs) return undefined;
    const prefetched = this.#prefetched;
    this.#prefetched = undefined;
    if (prefetched !== undefined && this.#fits(prefetched, offer)) return prefetched;
    const entries = this.#hooks.log.read(offer.from, offer.to, this.#hooks.limits);
    if (Array.isArray(entries)) return entries;
    this.#reading = true;
    entries.then(
      (read) => this.#readDone(read),
      (error) => this.#readError(offer.from, toError(error)),
    );
    return undefined;
  }

  /** Read entries are for this offer, and nothing was cut and written anew since. */
  #fits(entries: LogEntry[], offer: AppendOffer & { kind: 'entries' }): boolean {
    const last = entries.at(-1);
    return (
      entries[0]?.index === offer.from &&
      last !== undefined &&
      last.index <= offer.to &&
      entries.every((entry) => this.#hooks.log.termAt(entry.index) === entry.term)
    );
  }

  #readDone(entries: LogEntry[]): void {
    this.#reading = false;
    this.#prefetched = entries;
    this.#pumpSoon();
  }

  #readError(from: number, error: Error): void {
    this.#reading = false;
    if (this.#stopped) return;
    // Purged meanwhile: the next offer says what the follower needs now.
    if (from < this.#hooks.log.startIndex) this.#pumpSoon();
    else if (isDamage(error)) this.#hooks.logCorrupted(error);
    else {
      // The disk, or the state machine that has the data, may recover; heartbeats go on meanwhile.
      this.#readAfterMs = this.#hooks.nowMs() + READ_PAUSE_MS;
      this.#hooks.readFailed(this.peerId, error);
    }
  }

  #pumpSoon(): void {
    if (this.#stopped) return;
    this.#hooks.submit(() => {
      this.pumpAtMs = 0;
    });
  }

  /** A throw of the transport is a broken stream: the next one begins after a pause. */
  #send(
    offer: AppendOffer & { kind: 'entries' | 'heartbeat' },
    entries: LogEntry[],
  ): 'sent' | 'stale' | 'failed' {
    const { engine } = this.#hooks;
    const count = entries.length;
    // Opened first: what `commitSend` decides must be about a request that really leaves.
    let stream: AppendSender;
    try {
      stream = this.#streamFor(count === 0 ? 'heartbeats' : 'entries');
    } catch (error) {
      return this.#sendFailed(error);
    }
    const header = engine.commitSend(this.peerId, offer.token, count, this.#hooks.nowMs());
    if (header === undefined) return 'stale';
    const message = this.#headerOf(header, entries.at(-1));
    let room: boolean;
    try {
      room = stream.send(message, entries);
    } catch (error) {
      return this.#sendFailed(error);
    }
    const nowMs = this.#hooks.nowMs();
    this.#meter.sent(header.callId, count === 0, nowMs);
    if (count > 0) {
      this.#unanswered++;
      this.#lastEntriesMs = nowMs;
    }
    if (!room && stream === this.#entriesStream) this.#full = true;
    if (!room && count === 0) this.#heartbeatsFull = true;
    if (count === 0) this.#arrangeStandIn(stream);
    return 'sent';
  }

  /** Once for a stream and an identity claim: the rest stays true until this appender stops. */
  #arrangeStandIn(stream: AppendSender): void {
    const claim = this.#route.identity?.claim;
    if (this.#standIn?.stream === stream && this.#standInClaim === claim) return;
    const header = this.#hooks.engine.standInHeartbeat(this.peerId);
    if (header === undefined) return;
    this.#endStandIn();
    this.#standInClaim = claim;
    // Commit indices would grow old.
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

  #headerOf(header: AppendHeader, last: LogEntry | undefined) {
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
      identity: this.#route.identity?.claim,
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
      onEnd: (failed, clean, status) =>
        this.#hooks.submit(() => this.#onEnd(failed, clean, status)),
    };
    return channel === 'entries'
      ? this.#stubs.openAppendStream(this.#route.groupId, listener)
      : this.#stubs.joinHeartbeats(this.#route.groupId, listener);
  }

  #onReply(reply: AppendEntriesReplyMessage): void {
    if (this.#stopped) return;
    // Ratis answers whatever reaches it, under its own id, and must not count twice.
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
    this.#stubs.served(this.#route.groupId);
    const { engine } = this.#hooks;
    if (!reply.isHeartbeat && this.#unanswered > 0) this.#unanswered--;
    this.#hooks.peerReplied(this.peerId);
    if (reply.result === AppendResult.SUCCESS) {
      this.#hooks.followerCommit(this.peerId, reply.followerCommit);
    }
    const nowMs = this.#hooks.nowMs();
    this.#meter.answered(reply.callId, reply.result, nowMs);
    engine.onAppendReply(this.peerId, this.epoch, reply, nowMs);
    this.pumpAtMs = 0;
  }

  /** The reply counts for nothing; the follower is tried again after the usual pause. */
  #rejectReply({ message }: Error): void {
    this.#onEnd(undefined, false, { code: StatusCode.INTERNAL, message, metadata: {} });
  }

  /** Both streams are forgotten when one ends (spec: wire-grpc 7.3.4). */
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
    this.#unanswered = 0;
    this.#heartbeatsFull = false;
    this.#prefetched = undefined;
    const { engine } = this.#hooks;
    const nowMs = this.#hooks.nowMs();
    this.#meter.ended(!clean, nowMs);
    engine.onAppendStreamEnded(this.peerId, this.epoch, failed, clean, nowMs);
    this.#stubs.reconnectIfMisrouted(status.message, this.#route.groupId);
    this.pumpAtMs = 0;
  }
}
