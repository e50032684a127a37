import { messageOf, withoutStack } from '../../common/errors.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import {
  LeaderNotReadyException,
  NotLeaderException,
  RaftException,
  StateMachineException,
} from '../../protocol/exceptions.js';
import { memberIdText, type RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { CommitInfo, RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import { stateMachineExceptionOf } from './state-machine-results.js';
import type { WriteResult } from './write-result.js';

/** The ids that a reply echoes. */
export type ReplyIds = Pick<RaftClientRequest, 'clientId' | 'callId'>;

/** Builds the replies of one division. */
export class Replies {
  readonly #selfId: RaftPeerId;
  readonly #groupId: RaftGroupId;
  readonly #memberId: string;
  readonly #commitInfos: () => readonly CommitInfo[];

  constructor(selfId: RaftPeerId, groupId: RaftGroupId, commitInfos: () => readonly CommitInfo[]) {
    this.#selfId = selfId;
    this.#groupId = groupId;
    this.#memberId = memberIdText(selfId, groupId);
    this.#commitInfos = commitInfos;
  }

  success(ids: ReplyIds, message: Uint8Array | undefined, logIndex = 0): RaftClientReply {
    return this.#reply(ids, true, message, undefined, logIndex, this.#commitInfos());
  }

  exception(ids: ReplyIds, exception: RaftException, logIndex = 0): RaftClientReply {
    return this.#reply(ids, false, undefined, exception, logIndex, this.#commitInfos());
  }

  /** The reply to a DUMMY watch: unsuccessful, but without an exception. */
  empty(ids: ReplyIds): RaftClientReply {
    return this.#reply(ids, false, undefined, undefined, 0, []);
  }

  /** The reply to an applied write. It is identical on every retry, except for the commit infos. */
  ofResult(ids: ReplyIds, result: WriteResult): RaftClientReply {
    const { failure } = result;
    const exception =
      failure === undefined
        ? undefined
        : new StateMachineException(this.#memberId, failure.causeClass, failure.causeMessage);
    return this.#reply(
      ids,
      exception === undefined,
      result.message,
      exception,
      result.logIndex,
      this.#commitInfos(),
    );
  }

  /** Combines an applied write's reply with the result of waiting for its replication level. */
  withWatch(write: RaftClientReply, watch: RaftClientReply): RaftClientReply {
    return {
      ...write,
      success: watch.success,
      exception: watch.exception,
      commitInfos: watch.commitInfos,
    };
  }

  notReady(): LeaderNotReadyException {
    return new LeaderNotReadyException(this.#memberId, this.#selfId, this.#groupId.bytes);
  }

  /** Includes the leader and the voters, unless the division is not running. */
  notLeader(
    isRunning: boolean,
    leaderId: RaftPeerId | undefined,
    configuration: RaftConfiguration,
  ): NotLeaderException {
    if (!isRunning) {
      return withoutStack(() => new NotLeaderException(this.#memberId, undefined, []));
    }
    const voters = new Map<RaftPeerId, RaftPeer>();
    for (const peer of configuration.cur.voters) voters.set(peer.id, peer);
    for (const peer of configuration.old?.voters ?? []) {
      if (!voters.has(peer.id)) voters.set(peer.id, peer);
    }
    const leader =
      leaderId === undefined || leaderId === this.#selfId ? undefined : voters.get(leaderId);
    return withoutStack(() => new NotLeaderException(this.#memberId, leader, [...voters.values()]));
  }

  /**
   * Converts a state machine error for the client. A Ratis client instantiates the named class, so
   * exceptions that exist in Ratis are sent under their Java names.
   */
  stateMachineException(error: Error): StateMachineException {
    const own = stateMachineExceptionOf(error);
    if (own !== undefined) return own;
    const causeClass = error instanceof RaftException ? error.javaClass : error.name;
    return new StateMachineException(this.#memberId, causeClass, messageOf(error), {
      cause: error,
    });
  }

  #reply(
    ids: ReplyIds,
    success: boolean,
    message: Uint8Array | undefined,
    exception: RaftException | undefined,
    logIndex: number,
    commitInfos: readonly CommitInfo[],
  ): RaftClientReply {
    return {
      clientId: ids.clientId,
      serverId: this.#selfId,
      groupId: this.#groupId,
      callId: ids.callId,
      success,
      message,
      exception,
      logIndex,
      commitInfos,
    };
  }
}
