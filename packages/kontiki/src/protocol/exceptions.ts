import { KontikiError } from '../common/errors.js';
import type { CallId, RaftPeerId } from './ids.js';
import { peerText, type RaftPeer } from './peer.js';
import type { CommitInfo, ReplicationLevel } from './requests.js';

/** Base of the exceptions that Ratis knows. `javaClass` is the name that travels on the wire. */
export abstract class RaftException extends KontikiError {
  abstract readonly javaClass: string;
}

const PACKAGE = 'org.apache.ratis.protocol.exceptions';

/**
 * The server is not the leader; `suggestedLeader` and `peers` say whom to ask.
 *
 * What to do: nothing, the client goes on to the leader. Seen by a program when the policy gave up:
 * is there a majority?
 */
export class NotLeaderException extends RaftException {
  readonly code = 'RAFT_NOT_LEADER';
  readonly javaClass = `${PACKAGE}.NotLeaderException`;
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
  readonly javaClass = `${PACKAGE}.LeaderNotReadyException`;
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
 * A watch, or a write's wait for replication, ran out of time. The write itself is committed.
 *
 * What to do: look at `commitInfos` for the member that lags; watch again.
 */
export class NotReplicatedException extends RaftException {
  readonly code = 'RAFT_NOT_REPLICATED';
  readonly javaClass = `${PACKAGE}.NotReplicatedException`;
  readonly callId: CallId;
  readonly replication: ReplicationLevel;
  readonly logIndex: number;
  /** Filled at the client from the reply. */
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
 * Your state machine refused or failed; `causeClass` and `causeMessage` say with what.
 *
 * What to do: see what the state machine wants; it is a matter between it and the application.
 */
export class StateMachineException extends RaftException {
  readonly code = 'RAFT_STATE_MACHINE';
  readonly javaClass = `${PACKAGE}.StateMachineException`;
  /** Class name of the cause as it travels: Java's full name, or the JavaScript error's name. */
  readonly causeClass: string;
  readonly causeMessage: string;
  /** preAppend only: whether the leader gives up its office. Local. */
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
 * The client, server or stream is closed; or an earlier ordered request failed for good, and this
 * one, which was to follow it, was not sent.
 *
 * What to do: make a new one; send both again when the cause is gone.
 */
export class AlreadyClosedException extends RaftException {
  readonly code = 'RAFT_ALREADY_CLOSED';
  readonly javaClass = `${PACKAGE}.AlreadyClosedException`;
}
/**
 * The group exists on this server already.
 *
 * What to do: nothing, if that is what you wanted.
 */
export class AlreadyExistsException extends RaftException {
  readonly code = 'RAFT_ALREADY_EXISTS';
  readonly javaClass = `${PACKAGE}.AlreadyExistsException`;
}
/**
 * A packet of a data stream failed.
 *
 * What to do: open the stream anew.
 */
export class DataStreamException extends RaftException {
  readonly code = 'RAFT_DATA_STREAM';
  readonly javaClass = `${PACKAGE}.DataStreamException`;
}
/**
 * The server does not host the group of the request.
 *
 * What to do: check group id and address; add the group to the server.
 */
export class GroupMismatchException extends RaftException {
  readonly code = 'RAFT_GROUP_MISMATCH';
  readonly javaClass = `${PACKAGE}.GroupMismatchException`;
}
/**
 * The server does not take the caller's certificate in this role.
 *
 * What to do: use another certificate, or have `kontiki.access.*` name it; the server's log says
 * which key.
 */
export class AccessDeniedException extends RaftException {
  readonly code = 'RAFT_ACCESS_DENIED';
  readonly javaClass = 'java.nio.file.AccessDeniedException';
}
/**
 * A transfer of leadership is under way.
 *
 * What to do: retry a little later. With ordered writes, the client does so by itself.
 */
export class LeaderSteppingDownException extends RaftException {
  readonly code = 'RAFT_LEADER_STEPPING_DOWN';
  readonly javaClass = `${PACKAGE}.LeaderSteppingDownException`;
}
/**
 * The retry policy gave up after `attemptCount` attempts; `cause` is the last failure. The request
 * may have been carried out.
 *
 * What to do: decide by `cause`; a client with another policy tries longer.
 */
export class RaftRetryFailureException extends RaftException {
  readonly code = 'RAFT_RETRY_FAILURE';
  readonly javaClass = `${PACKAGE}.RaftRetryFailureException`;
  readonly attemptCount: number;

  constructor(message: string, attemptCount: number, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.attemptCount = attemptCount;
  }
}
/**
 * A linearizable read could not be served in time.
 *
 * What to do: retry. If it persists: no majority, or a state machine that lags behind.
 */
export class ReadException extends RaftException {
  readonly code = 'RAFT_READ';
  readonly javaClass = `${PACKAGE}.ReadException`;
}
/**
 * The server could not learn how far it must have applied before it reads.
 *
 * What to do: retry, or read from the leader.
 */
export class ReadIndexException extends RaftException {
  readonly code = 'RAFT_READ_INDEX';
  readonly javaClass = `${PACKAGE}.ReadIndexException`;
}
/**
 * Another change of members is under way.
 *
 * What to do: wait for its end.
 */
export class ReconfigurationInProgressException extends RaftException {
  readonly code = 'RAFT_RECONFIGURATION_IN_PROGRESS';
  readonly javaClass = `${PACKAGE}.ReconfigurationInProgressException`;
}
/**
 * New members made no progress; the old configuration stays.
 *
 * What to do: look whether they run and can be reached; try again.
 */
export class ReconfigurationTimeoutException extends RaftException {
  readonly code = 'RAFT_RECONFIGURATION_TIMEOUT';
  readonly javaClass = `${PACKAGE}.ReconfigurationTimeoutException`;
}
/**
 * Too many writes or watches are pending; nothing was done.
 *
 * What to do: send more slowly, or raise `raft.server.write.*`, `raft.server.watch.element-limit`.
 */
export class ResourceUnavailableException extends RaftException {
  readonly code = 'RAFT_RESOURCE_UNAVAILABLE';
  readonly javaClass = `${PACKAGE}.ResourceUnavailableException`;
}
/**
 * The server hosts the group, but does not run: it starts, closes, or failed.
 *
 * What to do: retry; if it stays so, read the server's log.
 */
export class ServerNotReadyException extends RaftException {
  readonly code = 'RAFT_SERVER_NOT_READY';
  readonly javaClass = `${PACKAGE}.ServerNotReadyException`;
}
/**
 * The change of members is refused.
 *
 * What to do: read in the message why, and send one that is acceptable.
 */
export class SetConfigurationException extends RaftException {
  readonly code = 'RAFT_SET_CONFIGURATION';
  readonly javaClass = `${PACKAGE}.SetConfigurationException`;
}
/**
 * The server has not committed up to the index that the stale read asks for.
 *
 * What to do: retry later, or ask another server.
 */
export class StaleReadException extends RaftException {
  readonly code = 'RAFT_STALE_READ';
  readonly javaClass = `${PACKAGE}.StaleReadException`;
}
/**
 * A message stream broke its rules: a part is missing or came twice.
 *
 * What to do: send the whole message again.
 */
export class StreamException extends RaftException {
  readonly code = 'RAFT_STREAM';
  readonly javaClass = `${PACKAGE}.StreamException`;
}
/**
 * No answer in time. The request may have been carried out.
 *
 * What to do: nothing, a client retries by itself; raise `raft.client.rpc.request.timeout` for slow
 * requests.
 */
export class TimeoutIOException extends RaftException {
  readonly code = 'RAFT_TIMEOUT';
  readonly javaClass = `${PACKAGE}.TimeoutIOException`;
}
/**
 * The transfer is refused, or failed; the message says why.
 *
 * What to do: choose a member that is up to date, with the highest priority.
 */
export class TransferLeadershipException extends RaftException {
  readonly code = 'RAFT_TRANSFER_LEADERSHIP';
  readonly javaClass = `${PACKAGE}.TransferLeadershipException`;
}
/**
 * Input or output failed here or at a peer: a connection, a disk, or an error that has no class of
 * its own.
 *
 * What to do: read the message and `cause`.
 */
export class RaftIOException extends RaftException {
  readonly code = 'RAFT_IO';
  readonly javaClass = 'java.io.IOException';
}
/**
 * The request breaks the rules of the protocol at this moment.
 *
 * What to do: find the fault in the program, or in the peer that sent it.
 */
export class IllegalStateException extends RaftException {
  readonly code = 'RAFT_ILLEGAL_STATE';
  readonly javaClass = 'java.lang.IllegalStateException';
}
/**
 * The request has an argument that is not acceptable.
 *
 * What to do: correct the request.
 */
export class IllegalArgumentException extends RaftException {
  readonly code = 'RAFT_ILLEGAL_ARGUMENT';
  readonly javaClass = 'java.lang.IllegalArgumentException';
}
/**
 * The server does not support the operation.
 *
 * What to do: do without it, or upgrade the server.
 */
export class UnsupportedOperationException extends RaftException {
  readonly code = 'RAFT_UNSUPPORTED';
  readonly javaClass = 'java.lang.UnsupportedOperationException';
}
/**
 * A term or index beyond 2^53 - 1 arrived.
 *
 * What to do: find out who sent it: a peer is damaged or hostile.
 */
export class NumberOutOfRangeException extends RaftException {
  readonly code = 'RAFT_NUMBER_OUT_OF_RANGE';
  readonly javaClass = 'java.io.IOException';
}
