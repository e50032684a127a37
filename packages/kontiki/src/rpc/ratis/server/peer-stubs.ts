import { toError } from '../../../common/errors.js';
import type { VoteReply, VoteRequest } from '../../../core/messages.js';
import {
  decodeReadIndexReply,
  decodeRequestVoteReply,
  decodeStartLeaderElectionReply,
  encodeReadIndexRequest,
  encodeRequestVoteRequest,
  encodeStartLeaderElectionRequest,
} from '../../../proto/convert/index.js';
import { ReadIndexException } from '../../../protocol/exceptions.js';
import type { RaftGroupId, RaftPeerId } from '../../../protocol/ids.js';
import { isMisrouted, isOtherGroup, misroutedError } from '../../../protocol/misrouting.js';
import type { RaftClientRequest } from '../../../protocol/requests.js';
import type { ServerRpc } from '../../../protocol/server-messages.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import { ReplaceableChannel } from '../../replaceable-channel.js';
import { Silence } from '../../silence.js';
import {
  type ChannelOptions,
  type PendingCall,
  type RpcTransport,
  StatusCode,
} from '../../transport.js';
import { AppendConnections, type AppendConnectionsOptions } from './append-connections.js';
import {
  type AppendSender,
  AppendStream,
  type AppendStreamListener,
} from './append-entries-sender.js';
import { HeartbeatStream } from './heartbeat-stream.js';
import type { ReplyCheck } from './identity-check.js';
import { InstallStream, type InstallStreamListener } from './install-snapshot-sender.js';
import { Paths } from './method-paths.js';
import { errorOfStatus } from './status.js';

/** The sender, addressee and group of a call. */
export interface CallRoute {
  readonly from: RaftPeerId;
  readonly to: RaftPeerId;
  readonly groupId: RaftGroupId;
  readonly identity: ReplyCheck | undefined;
}

export interface PeerStubsSettings {
  /** Whether heartbeats use their own connection. */
  readonly heartbeatChannel: boolean;
  readonly requestTimeoutMs: number;
  readonly appendConnections: AppendConnectionsOptions;
  nowMs(): number;
}

/** Connections that lead to the wrong server are replaced at most this often. */
const RECONNECT_INTERVAL_MS = 1_000;

/**
 * The connections to one peer's main listener, shared by all groups: one or more for entries (the
 * first also carries snapshots), one for heartbeats, and one for unary calls, because many
 * cancelled calls can get a connection closed.
 */
export class PeerStubs {
  readonly address: string;
  /** The number of appenders that hold these stubs. */
  appenders = 0;
  readonly #main: ReplaceableChannel;
  readonly #calls: ReplaceableChannel;
  readonly #callSilence: Silence;
  readonly #heartbeats: ReplaceableChannel;
  readonly #heartbeatSilence: Silence;
  readonly #heartbeatStream: HeartbeatStream;
  readonly #appends: AppendConnections;
  readonly #requestTimeoutMs: number;
  readonly #channels: ReplaceableChannel[] = [];
  readonly #nowMs: () => number;
  #reconnectedAtMs = Number.NEGATIVE_INFINITY;
  /** The group whose reply counted last, since the connections were last suspected. */
  #servedGroup: RaftGroupId | undefined;
  #nextCallId = 1;

  constructor(
    transport: RpcTransport,
    address: string,
    options: ChannelOptions,
    settings: PeerStubsSettings,
  ) {
    this.address = address;
    this.#nowMs = settings.nowMs;
    const open = (channelOptions: ChannelOptions): ReplaceableChannel => {
      const channel = new ReplaceableChannel(() =>
        transport.createChannel(address, channelOptions),
      );
      this.#channels.push(channel);
      return channel;
    };
    const openForEntries = () => open({ ...options, isBulk: true });
    this.#main = openForEntries();
    this.#calls = open(options);
    this.#heartbeats = settings.heartbeatChannel ? open(options) : this.#main;
    this.#callSilence = new Silence(settings.requestTimeoutMs);
    this.#heartbeatSilence = new Silence(settings.requestTimeoutMs);
    this.#heartbeatStream = new HeartbeatStream((listener) => {
      this.resetBackoff();
      this.#heartbeatSilence.end();
      return new AppendStream(this.#heartbeats, listener);
    });
    this.#appends = new AppendConnections(this.#main, openForEntries, settings.appendConnections);
    this.#requestTimeoutMs = settings.requestTimeoutMs;
  }

  /**
   * Opens a group's stream for its entries, and for its heartbeats if there is no heartbeat
   * connection. A group keeps its connection until `releaseAppends`, or until the listener of its
   * stream is asked to move.
   */
  openAppendStream(groupId: RaftGroupId, listener: AppendStreamListener): AppendSender {
    this.resetBackoff();
    return this.#appends.open(groupId, listener);
  }

  /** The group has no more entries for this peer. */
  releaseAppends(groupId: RaftGroupId): void {
    this.#appends.release(groupId);
  }

  /** Returns a group's share of the heartbeat stream that all groups use. */
  joinHeartbeats(groupId: RaftGroupId, listener: AppendStreamListener): AppendSender {
    return this.#heartbeatStream.join(groupId, listener);
  }

  /** Opens a stream on the main connection for one snapshot or one notification. */
  openInstallStream(listener: InstallStreamListener, route: CallRoute): InstallStream {
    this.resetBackoff();
    return new InstallStream(
      this.#main,
      {
        onReply: (reply) => listener.onReply(reply),
        onDrain: () => listener.onDrain(),
        onEnd: (error) => {
          listener.onEnd(error);
          if (error !== undefined) this.reconnectIfMisrouted(error.message, route.groupId);
        },
      },
      route.identity,
    );
  }

  /** The number of connections on which groups send entries. */
  get appendConnectionCount(): number {
    return this.#appends.usedCount;
  }

  /** True when heartbeats have their own connection. */
  get hasHeartbeatChannel(): boolean {
    return this.#heartbeats !== this.#main;
  }

  requestVote(
    route: CallRoute,
    request: VoteRequest,
    done: (reply: VoteReply | undefined, error: Error | undefined) => void,
  ): PendingCall {
    const bytes = encodeRequestVoteRequest({ ...this.#head(route), ...request });
    return this.#call(Paths.requestVote, route, bytes, decodeRequestVoteReply, done);
  }

  /** The leader's read index for `request`, which is sent without its message. */
  readIndex(
    route: CallRoute,
    request: RaftClientRequest,
    followerTerm: number,
    done: (readIndex: number | undefined, error: Error | undefined) => void,
  ): PendingCall {
    const bytes = encodeReadIndexRequest({
      ...this.#head(route),
      clientRequest: request,
      followerTerm,
    });
    return this.#call(Paths.readIndex, route, bytes, decodeReadIndexReply, (reply, error) => {
      if (reply?.success === true) done(reply.readIndex, undefined);
      else done(undefined, error ?? new ReadIndexException('the leader gave no read index'));
    });
  }

  /** Asks the peer to start an election; the result is false if it refuses. */
  startLeaderElection(
    route: CallRoute,
    leaderLastEntry: TermIndex,
    done: (accepted: boolean | undefined, error: Error | undefined) => void,
  ): PendingCall {
    const bytes = encodeStartLeaderElectionRequest({ ...this.#head(route), leaderLastEntry });
    const decode = decodeStartLeaderElectionReply;
    return this.#call(Paths.startLeaderElection, route, bytes, decode, (reply, error) =>
      done(reply?.accepted, error),
    );
  }

  /**
   * Makes the next use of any connection connect immediately. Callers have their own back-off after
   * a failure.
   */
  resetBackoff(): void {
    for (const channel of this.#channels) channel.resetBackoff();
  }

  /**
   * Takes the reason why a call or stream failed. A connection to the wrong server is healthy and
   * would last forever, even after the host name was corrected, so it is replaced.
   */
  reconnectIfMisrouted(reason: string, groupId: RaftGroupId): void {
    if (!isMisrouted(reason) && !isOtherGroup(reason)) return;
    const nowMs = this.#nowMs();
    if (nowMs - this.#reconnectedAtMs < RECONNECT_INTERVAL_MS) return;
    this.#reconnectedAtMs = nowMs;
    const served = this.#servedGroup;
    this.#servedGroup = undefined;
    // It is the right server for the other groups, which must not suffer for one that is split.
    if (isOtherGroup(reason) && served !== undefined && !served.equals(groupId)) return;
    for (const channel of this.#channels) channel.replace();
  }

  /**
   * Replaces the connections to a peer that replies to no heartbeat. The end of the heartbeat
   * stream then moves the entries of all groups to new connections too. Heartbeats that share their
   * connection with entries prove nothing, since they may wait behind those on a slow link.
   */
  sentHeartbeat(nowMs: number): void {
    if (!this.hasHeartbeatChannel || !this.#heartbeatSilence.hasLasted(nowMs)) return;
    this.#retireAll();
    this.#heartbeats.replace();
  }

  /** A reply to an append of this group counted. */
  served(groupId: RaftGroupId, nowMs: number): void {
    this.#servedGroup = groupId;
    this.#heartbeatSilence.end();
    this.#appends.review(nowMs);
  }

  close(graceMs: number): void {
    for (const channel of this.#channels) channel.close(graceMs);
  }

  /**
   * What has silenced one connection has probably hit the idle ones too. A retired connection no
   * longer follows the load, so entries leave it once their replies have come. Heartbeats stay,
   * because only their silence shows that those replies never will.
   */
  #retireAll(): void {
    for (const channel of this.#channels) {
      if (channel !== this.#heartbeats) channel.giveUpStreams();
      channel.retire();
    }
  }

  #head(route: CallRoute) {
    return {
      requestorId: route.from,
      replyId: route.to,
      groupId: route.groupId,
      callId: this.#nextCallId++,
      identity: route.identity?.claimFor(route.to),
    };
  }

  #call<T extends ServerRpc>(
    path: string,
    route: CallRoute,
    request: Uint8Array,
    decode: (bytes: Uint8Array) => T,
    done: (reply: T | undefined, error: Error | undefined) => void,
  ): PendingCall {
    this.resetBackoff();
    const options = { timeoutMs: this.#requestTimeoutMs };
    // A candidate cancels its calls with each round, before they can time out.
    if (this.#callSilence.hasLasted(this.#nowMs())) this.#retireAll();
    const { generation } = this.#calls;
    return this.#calls.call(path, request, options, (status, reply) => {
      if (status.code !== StatusCode.CANCELLED) this.#callSilence.end();
      const isLate = status.code === StatusCode.DEADLINE_EXCEEDED;
      if (isLate && generation === this.#calls.generation) this.#retireAll();
      let decoded: T;
      try {
        if (reply === undefined) throw errorOfStatus(status);
        decoded = decode(reply);
        if (decoded.replyId !== route.to) throw misroutedError(route.to, decoded.replyId);
        const foreign = route.identity?.checkReply(route.to, decoded.identity);
        if (foreign !== undefined) throw foreign;
      } catch (thrown) {
        const error = toError(thrown);
        done(undefined, error);
        this.reconnectIfMisrouted(error.message, route.groupId);
        return;
      }
      done(decoded, undefined);
    });
  }
}
