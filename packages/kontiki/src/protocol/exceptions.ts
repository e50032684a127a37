import { KontikiError, messageOf } from '../common/errors.js';
import type { CallId, RaftPeerId } from './ids.js';
import { withoutJavaNames } from './java-names.js';
import { peerText, type RaftPeer } from './peer.js';
import type { CommitInfo, ReplicationLevel } from './requests.js';

/** Base class of the exceptions shared with Ratis. `javaClass` is the class name on the wire. */
export abstract class RaftException extends KontikiError {
  abstract readonly javaClass: string;
  readonly #wireMessage: string;

  constructor(message: string, options?: { cause?: unknown }) {
    super(withoutJavaNames(String(message ?? '')), options);
    this.#wireMessage = message;
  }

  /** The message on the wire. It may name Java classes, where `message` has plain words. */
  get wireMessage(): string {
    return this.#wireMessage;
  }
}

/** The message of anything thrown, as Ratis would send or print it. */
export function wireMessageOf(thrown: unknown): string {
  return thrown instanceof RaftException ? thrown.wireMessage : messageOf(thrown);
}

const PACKAGE = 'org.apache.ratis.protocol.exceptions';

/**
 * The server is not the leader; `suggestedLeader` and `peers` say which servers to try.
 *
 * What to do: nothing; the client redirects to the leader. If the retry policy gives up, check that
 * a quorum is running.
 */
export class NotLeaderException extends RaftException {
  readonly code = 'RAFT_NOT_LEADER';
  get javaClass(): string {
    return `${PACKAGE}.NotLeaderException`;
  }
  readonly suggestedLeader: RaftPeer | undefined;
  readonly peers: readonly RaftPeer[];

  constructor(memberId: string, suggestedLeader: RaftPeer | undefined, peers: readonly RaftPeer[]) {
    const suggestion =
      suggestedLeader === undefined ? '' : `, suggested leader is: ${peerText(suggestedLeader)}`;
    super(`Server ${memberId} is not the leader${suggestion}`);
    this.suggestedLeader = suggestedLeader;
    this.peers = peers;
  }
}

/**
 * The leader is new and has not yet applied its first entry.
 *
 * What to do: nothing, the client waits and retries.
 */
export class LeaderNotReadyException extends RaftException {
  readonly code = 'RAFT_LEADER_NOT_READY';
  get javaClass(): string {
    return `${PACKAGE}.LeaderNotReadyException`;
  }
  /** Peer id and 16-byte group id of the leader. */
  readonly peerId: RaftPeerId;
  readonly groupIdBytes: Uint8Array;

  constructor(memberId: string, peerId: RaftPeerId, groupIdBytes: Uint8Array) {
    super(`${memberId} is in LEADER state but not ready yet.`);
    this.peerId = peerId;
    this.groupIdBytes = groupIdBytes;
  }
}

/**
 * A watch, or a write's wait for its replication level, timed out. The write itself is committed.
 *
 * What to do: find the lagging member in `commitInfos`, then watch again.
 */
export class NotReplicatedException extends RaftException {
  readonly code = 'RAFT_NOT_REPLICATED';
  get javaClass(): string {
    return `${PACKAGE}.NotReplicatedException`;
  }
  readonly callId: CallId;
  readonly replication: ReplicationLevel;
  readonly logIndex: number;
  /** Set by the client from the reply. */
  commitInfos: readonly CommitInfo[] = [];

  constructor(callId: CallId, replication: ReplicationLevel, logIndex: number) {
    const level = ['MAJORITY', 'ALL', 'MAJORITY_COMMITTED', 'ALL_COMMITTED'][replication];
    super(
      `Request with call Id ${callId} and log index ${logIndex} is not yet replicated to ${level}`,
    );
    this.callId = callId;
    this.replication = replication;
    this.logIndex = logIndex;
  }
}

/**
 * Your state machine rejected the request or failed; `causeClass` and `causeMessage` describe its
 * error.
 *
 * What to do: handle it as an application error; your state machine defines its meaning.
 */
export class StateMachineException extends RaftException {
  readonly code = 'RAFT_STATE_MACHINE';
  get javaClass(): string {
    return `${PACKAGE}.StateMachineException`;
  }
  /**
   * Class name of the cause on the wire: a fully qualified Java name or a JavaScript error name.
   */
  readonly causeClass: string;
  readonly causeMessage: string;
  /** For preAppend only: whether the leader steps down. Not sent on the wire. */
  readonly leaderShouldStepDown: boolean;

  constructor(
    memberId: string | undefined,
    causeClass: string,
    causeMessage: string,
    options: { readonly cause?: unknown; readonly leaderShouldStepDown?: boolean } = {},
  ) {
    const from = memberId === undefined ? '' : ` from Server ${memberId}`;
    super(
      `${causeClass}${from}: ${causeMessage}`,
      options.cause === undefined ? undefined : { cause: options.cause },
    );
    this.causeClass = causeClass;
    this.causeMessage = causeMessage;
    this.leaderShouldStepDown = options.leaderShouldStepDown ?? true;
  }
}

/**
 * The client, server or stream is closed, or this ordered request was not sent because an earlier
 * one failed permanently.
 *
 * What to do: create a new client, server or stream. Resend both requests once the cause is fixed.
 */
export class AlreadyClosedException extends RaftException {
  readonly code = 'RAFT_ALREADY_CLOSED';
  get javaClass(): string {
    return `${PACKAGE}.AlreadyClosedException`;
  }
}
/**
 * The group already exists on this server.
 *
 * What to do: nothing, if you only need the group to exist.
 */
export class AlreadyExistsException extends RaftException {
  readonly code = 'RAFT_ALREADY_EXISTS';
  get javaClass(): string {
    return `${PACKAGE}.AlreadyExistsException`;
  }
}
/**
 * A data stream failed. The message names the cause, and `serverId` the
 * server that failed or could not be reached.
 *
 * What to do: send the stream again; while that server is down, with a routing table that omits it.
 */
export class DataStreamException extends RaftException {
  readonly code = 'RAFT_DATA_STREAM';
  get javaClass(): string {
    return `${PACKAGE}.DataStreamException`;
  }

  /** Where the failure began, as the message says: Ratis wraps it once for each hop. */
  get serverId(): RaftPeerId | undefined {
    return [...this.message.matchAll(/ from Server (\S+?): /g)].at(-1)?.[1];
  }
}
/**
 * The server does not host the requested group.
 *
 * What to do: check the group id and the address, or add the group to the server.
 */
export class GroupMismatchException extends RaftException {
  readonly code = 'RAFT_GROUP_MISMATCH';
  get javaClass(): string {
    return `${PACKAGE}.GroupMismatchException`;
  }
}
/**
 * The server does not authorize the caller's certificate for this role.
 *
 * What to do: use another certificate, or add its name to `kontiki.access.*`; the server's log
 * names the setting.
 */
export class AccessDeniedException extends RaftException {
  readonly code = 'RAFT_ACCESS_DENIED';
  get javaClass(): string {
    return 'java.nio.file.AccessDeniedException';
  }
}
/**
 * A leadership transfer is in progress.
 *
 * What to do: retry shortly. The client retries ordered writes automatically.
 */
export class LeaderSteppingDownException extends RaftException {
  readonly code = 'RAFT_LEADER_STEPPING_DOWN';
  get javaClass(): string {
    return `${PACKAGE}.LeaderSteppingDownException`;
  }
}
/**
 * The retry policy gave up after `attemptCount` attempts; `cause` is the last failure. The request
 * may have been executed.
 *
 * What to do: check `cause`. To keep trying for longer, give the client another retry policy.
 */
export class RaftRetryFailureException extends RaftException {
  readonly code = 'RAFT_RETRY_FAILURE';
  get javaClass(): string {
    return `${PACKAGE}.RaftRetryFailureException`;
  }
  readonly attemptCount: number;

  constructor(message: string, attemptCount: number, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.attemptCount = attemptCount;
  }
}
/**
 * A linearizable read could not be served in time.
 *
 * What to do: retry. If it persists, check for a lost quorum or a lagging state machine.
 */
export class ReadException extends RaftException {
  readonly code = 'RAFT_READ';
  get javaClass(): string {
    return `${PACKAGE}.ReadException`;
  }
}
/**
 * The server could not obtain the read index for a linearizable read.
 *
 * What to do: retry, or read from the leader.
 */
export class ReadIndexException extends RaftException {
  readonly code = 'RAFT_READ_INDEX';
  get javaClass(): string {
    return `${PACKAGE}.ReadIndexException`;
  }
}
/**
 * Another membership change is in progress.
 *
 * What to do: wait for it to finish, then retry.
 */
export class ReconfigurationInProgressException extends RaftException {
  readonly code = 'RAFT_RECONFIGURATION_IN_PROGRESS';
  get javaClass(): string {
    return `${PACKAGE}.ReconfigurationInProgressException`;
  }
}
/**
 * New members made no progress; the old configuration stays in effect.
 *
 * What to do: check that they are running and reachable, then retry.
 */
export class ReconfigurationTimeoutException extends RaftException {
  readonly code = 'RAFT_RECONFIGURATION_TIMEOUT';
  get javaClass(): string {
    return `${PACKAGE}.ReconfigurationTimeoutException`;
  }
}
/**
 * Too many writes or watches are pending; the request was not executed.
 *
 * What to do: reduce the request rate, or raise `raft.server.write.*` or
 * `raft.server.watch.element-limit`.
 */
export class ResourceUnavailableException extends RaftException {
  readonly code = 'RAFT_RESOURCE_UNAVAILABLE';
  get javaClass(): string {
    return `${PACKAGE}.ResourceUnavailableException`;
  }
}
/**
 * The server hosts the group, but the group is starting, closing or has failed.
 *
 * What to do: retry. If it persists, check the server's log.
 */
export class ServerNotReadyException extends RaftException {
  readonly code = 'RAFT_SERVER_NOT_READY';
  get javaClass(): string {
    return `${PACKAGE}.ServerNotReadyException`;
  }
}
/**
 * The membership change was rejected; the message gives the reason.
 *
 * What to do: correct the change and send it again.
 */
export class SetConfigurationException extends RaftException {
  readonly code = 'RAFT_SET_CONFIGURATION';
  get javaClass(): string {
    return `${PACKAGE}.SetConfigurationException`;
  }
}
/**
 * The server has not committed up to the minimum index of the stale read.
 *
 * What to do: retry later, or read from another server.
 */
export class StaleReadException extends RaftException {
  readonly code = 'RAFT_STALE_READ';
  get javaClass(): string {
    return `${PACKAGE}.StaleReadException`;
  }
}
/**
 * A chunk of a message stream is missing or duplicated.
 *
 * What to do: send the whole message again.
 */
export class StreamException extends RaftException {
  readonly code = 'RAFT_STREAM';
  get javaClass(): string {
    return `${PACKAGE}.StreamException`;
  }
}
/**
 * No reply arrived in time. The request may have been executed.
 *
 * What to do: nothing; the client retries. For slow requests, raise
 * `raft.client.rpc.request.timeout`.
 */
export class TimeoutIOException extends RaftException {
  readonly code = 'RAFT_TIMEOUT';
  get javaClass(): string {
    return `${PACKAGE}.TimeoutIOException`;
  }
}
/**
 * The leadership transfer was rejected or failed; the message gives the reason.
 *
 * What to do: choose a member that is up to date and has the highest priority.
 */
export class TransferLeadershipException extends RaftException {
  readonly code = 'RAFT_TRANSFER_LEADERSHIP';
  get javaClass(): string {
    return `${PACKAGE}.TransferLeadershipException`;
  }
}
/**
 * A network or disk operation failed locally or on a peer, or an error occurred that has no class
 * of its own.
 *
 * What to do: read the message and `cause`.
 */
export class RaftIOException extends RaftException {
  readonly code = 'RAFT_IO';
  get javaClass(): string {
    return 'java.io.IOException';
  }
}
/**
 * The protocol does not allow the request in the current state.
 *
 * What to do: look for a bug in the program or peer that sent it.
 */
export class IllegalStateException extends RaftException {
  readonly code = 'RAFT_ILLEGAL_STATE';
  get javaClass(): string {
    return 'java.lang.IllegalStateException';
  }
}
/**
 * The request has an invalid argument.
 *
 * What to do: correct the request.
 */
export class IllegalArgumentException extends RaftException {
  readonly code = 'RAFT_ILLEGAL_ARGUMENT';
  get javaClass(): string {
    return 'java.lang.IllegalArgumentException';
  }
}
/**
 * The server does not support the operation.
 *
 * What to do: avoid the operation, or upgrade the server.
 */
export class UnsupportedOperationException extends RaftException {
  readonly code = 'RAFT_UNSUPPORTED';
  get javaClass(): string {
    return 'java.lang.UnsupportedOperationException';
  }
}
/**
 * A message contains a term or index above 2^53 - 1.
 *
 * What to do: identify the sender, which is corrupt or malicious.
 */
export class NumberOutOfRangeException extends RaftException {
  readonly code = 'RAFT_NUMBER_OUT_OF_RANGE';
  get javaClass(): string {
    return 'java.io.IOException';
  }
}
