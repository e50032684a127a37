import { toError } from '../../../common/errors.js';
import type { VoteReply, VoteRequest } from '../../../core/types.js';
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
import type { RaftClientRequest } from '../../../protocol/requests.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import type { ChannelOptions, PendingCall, RpcChannel, RpcTransport } from '../../transport.js';
import { AppendConnections, type AppendConnectionsOptions } from './append-connections.js';
import {
  type AppendSender,
  AppendStream,
  type AppendStreamListener,
} from './append-entries-sender.js';
import { HeartbeatStream } from './heartbeat-stream.js';
import { InstallStream, type InstallStreamListener } from './install-snapshot-sender.js';
import { Paths } from './method-paths.js';
import { errorOfStatus } from './status.js';

/** Between which servers, in which group, a call is made. */
export interface CallRoute {
  readonly from: RaftPeerId;
  readonly to: RaftPeerId;
  readonly groupId: RaftGroupId;
}

export interface PeerStubsSettings {
  /** Heartbeats have a connection of their own. */
  readonly heartbeatChannel: boolean;
  readonly requestTimeoutMs: number;
  readonly appendConnections: AppendConnectionsOptions;
}

/**
 * The connections to one peer's main listener, shared by all groups: one or more for entries, of
 * which the first carries snapshots too, one for heartbeats, and one for unary calls, because
 * cancelled calls can cost a connection its life (design: section 4).
 */
export class PeerStubs {
  readonly address: string;
  readonly #main: RpcChannel;
  readonly #calls: RpcChannel;
  readonly #heartbeats: RpcChannel;
  readonly #heartbeatStream: HeartbeatStream;
  readonly #appends: AppendConnections;
  readonly #requestTimeoutMs: number;
  #nextCallId = 1;

  constructor(
    transport: RpcTransport,
    address: string,
    options: ChannelOptions,
    settings: PeerStubsSettings,
  ) {
    this.address = address;
    const openForEntries = () => transport.createChannel(address, { ...options, isBulk: true });
    this.#main = openForEntries();
    this.#calls = transport.createChannel(address, options);
    this.#heartbeats = settings.heartbeatChannel
      ? transport.createChannel(address, options)
      : this.#main;
    this.#heartbeatStream = new HeartbeatStream((listener) => {
      this.resetBackoff();
      return new AppendStream(this.#heartbeats, listener);
    });
    this.#appends = new AppendConnections(this.#main, openForEntries, settings.appendConnections);
    this.#requestTimeoutMs = settings.requestTimeoutMs;
  }

  /**
   * A stream of one group, for its entries, and for its heartbeats without a connection for these.
   * All streams of a group use the same connection, until `releaseAppends`.
   */
  openAppendStream(groupId: RaftGroupId, listener: AppendStreamListener): AppendSender {
    this.resetBackoff();
    return this.#appends.of(groupId).open(listener);
  }

  /** The group has no more entries for this peer. */
  releaseAppends(groupId: RaftGroupId): void {
    this.#appends.release(groupId);
  }

  /** A group's part of the stream for heartbeats, which all groups share. */
  joinHeartbeats(groupId: RaftGroupId, listener: AppendStreamListener): AppendSender {
    return this.#heartbeatStream.join(groupId, listener);
  }

  /** For one snapshot, or one notification; on the main connection (spec: wire-grpc 7.4). */
  openInstallStream(listener: InstallStreamListener): InstallStream {
    this.resetBackoff();
    return new InstallStream(this.#main, listener);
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
    return this.#call(Paths.requestVote, bytes, decodeRequestVoteReply, done);
  }

  /**
   * The leader's read index for `request`, which is sent without its message (spec: consensus 7.4).
   */
  readIndex(
    route: CallRoute,
    request: RaftClientRequest,
    done: (readIndex: number | undefined, error: Error | undefined) => void,
  ): PendingCall {
    const bytes = encodeReadIndexRequest({ ...this.#head(route), clientRequest: request });
    return this.#call(Paths.readIndex, bytes, readIndexOf, done);
  }

  /** Asks the peer to campaign; false when it refuses (spec: consensus 2.9). */
  startLeaderElection(
    route: CallRoute,
    leaderLastEntry: TermIndex,
    done: (accepted: boolean | undefined, error: Error | undefined) => void,
  ): PendingCall {
    const bytes = encodeStartLeaderElectionRequest({ ...this.#head(route), leaderLastEntry });
    const accepted = (reply: Uint8Array): boolean => decodeStartLeaderElectionReply(reply).accepted;
    return this.#call(Paths.startLeaderElection, bytes, accepted, done);
  }

  /**
   * The next use of any connection tries at once. Whoever uses them pauses by itself after a
   * failure (spec: wire-grpc 7.3.4).
   */
  resetBackoff(): void {
    for (const channel of this.#channels()) channel.resetBackoff();
  }

  close(graceMs: number): void {
    for (const channel of this.#channels()) channel.close(graceMs);
  }

  #channels(): Set<RpcChannel> {
    return new Set([this.#calls, this.#heartbeats, ...this.#appends.channels]);
  }

  #head(route: CallRoute) {
    return {
      requestorId: route.from,
      replyId: route.to,
      groupId: route.groupId,
      callId: this.#nextCallId++,
    };
  }

  #call<T>(
    path: string,
    request: Uint8Array,
    decode: (bytes: Uint8Array) => T,
    done: (reply: T | undefined, error: Error | undefined) => void,
  ): PendingCall {
    this.resetBackoff();
    const options = { timeoutMs: this.#requestTimeoutMs };
    return this.#calls.call(path, request, options, (status, reply) => {
      if (reply === undefined) {
        done(undefined, errorOfStatus(status));
        return;
      }
      let decoded: T;
      try {
        decoded = decode(reply);
      } catch (error) {
        done(undefined, toError(error));
        return;
      }
      done(decoded, undefined);
    });
  }
}

function readIndexOf(bytes: Uint8Array): number {
  const reply = decodeReadIndexReply(bytes);
  if (!reply.success) throw new ReadIndexException('the leader gave no read index');
  return reply.readIndex;
}
