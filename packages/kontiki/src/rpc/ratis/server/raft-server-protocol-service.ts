import { toError } from '../../../common/errors.js';
import {
  decodeReadIndexRequest,
  decodeRequestVoteRequest,
  decodeStartLeaderElectionRequest,
  encodeReadIndexReply,
  encodeRequestVoteReply,
  encodeStartLeaderElectionReply,
} from '../../../proto/convert/index.js';
import { GroupMismatchException, ServerNotReadyException } from '../../../protocol/exceptions.js';
import type { ServerRpc } from '../../../protocol/server-messages.js';
import { INVALID_INDEX } from '../../../protocol/term-index.js';
import type { ServerCall, ServiceDefinition } from '../../transport.js';
import { checkAddressee } from './addressee.js';
import { AppendEntriesStream } from './append-entries-receiver.js';
import type { RaftServerHandler } from './handler.js';
import { admit } from './identity-check.js';
import { InstallSnapshotStream } from './install-snapshot-receiver.js';
import { decodeOrReport } from './malformed.js';
import { Paths } from './method-paths.js';
import { statusOfError } from './status.js';

/** RaftServerProtocolService (spec: wire-grpc 7). */
export class RaftServerProtocolService {
  readonly #handler: RaftServerHandler;

  constructor(handler: RaftServerHandler) {
    this.#handler = handler;
  }

  get definition(): ServiceDefinition {
    return {
      unary: {
        [Paths.requestVote]: failOnThrow((call) => this.#requestVote(call)),
        [Paths.readIndex]: failOnThrow((call) => this.#readIndex(call)),
        [Paths.startLeaderElection]: failOnThrow((call) => this.#startLeaderElection(call)),
      },
      streams: {
        [Paths.appendEntries]: (stream) => new AppendEntriesStream(stream, this.#handler),
        [Paths.installSnapshot]: (stream) => new InstallSnapshotStream(stream, this.#handler),
      },
    };
  }

  #requestVote(call: ServerCall): void {
    const request = decodeOrReport(this.#handler, call, call.request, decodeRequestVoteRequest);
    const vote = {
      candidateId: request.requestorId,
      candidateTerm: request.candidateTerm,
      candidateLastEntry: request.candidateLastEntry,
      preVote: request.preVote,
      isTransferTarget: request.isTransferTarget === true,
      ...(request.configurationIndex === undefined
        ? {}
        : { configurationIndex: request.configurationIndex }),
    };
    const term = request.candidateTerm;
    const denied = { granted: false, term, shouldShutdown: false, lastEntry: undefined };
    this.#admit(
      call,
      request,
      (head) => encodeRequestVoteReply({ ...head, ...denied }),
      (head) =>
        this.#handler.requestVote(request.groupId, vote, (error, reply) => {
          if (reply === undefined) call.fail(statusOfError(error ?? new Error('no vote')));
          else call.reply(encodeRequestVoteReply({ ...head(), ...reply }));
        }),
    );
  }

  #readIndex(call: ServerCall): void {
    const request = decodeOrReport(this.#handler, call, call.request, decodeReadIndexRequest);
    const replyOf = (head: ServerRpc, index?: number) =>
      encodeReadIndexReply({
        ...head,
        success: index !== undefined,
        readIndex: index ?? INVALID_INDEX,
      });
    this.#admit(call, request, replyOf, (head) =>
      this.#handler.readIndex(request, (error, index) => {
        if (error instanceof ServerNotReadyException || error instanceof GroupMismatchException) {
          call.fail(statusOfError(error));
        } else call.reply(replyOf(head(), index));
      }),
    );
  }

  #startLeaderElection(call: ServerCall): void {
    const request = decodeOrReport(
      this.#handler,
      call,
      call.request,
      decodeStartLeaderElectionRequest,
    );
    const { groupId, requestorId, leaderLastEntry } = request;
    const replyOf = (head: ServerRpc, accepted = false) =>
      encodeStartLeaderElectionReply({ ...head, accepted });
    this.#admit(call, request, replyOf, (head) =>
      this.#handler.startLeaderElection(
        groupId,
        requestorId,
        leaderLastEntry,
        (error, accepted) => {
          if (accepted === undefined) call.fail(statusOfError(error ?? new Error('refused')));
          else call.reply(replyOf(head(), accepted));
        },
      ),
    );
  }

  /**
   * Serves a request that is meant for this server and comes from its own group. A reply names the
   * server that sends it, never the addressee in the request.
   */
  #admit(
    call: ServerCall,
    request: ServerRpc,
    negativeReply: (head: ServerRpc) => Uint8Array,
    serve: (head: () => ServerRpc) => void,
  ): void {
    checkAddressee(this.#handler, request);
    const { requestorId, groupId, callId } = request;
    const head = { requestorId, replyId: this.#handler.id, groupId, callId };
    const check = this.#handler.identityCheckOf?.(groupId);
    admit(
      check,
      { from: requestorId, claim: request.identity },
      {
        proceed: () => serve(() => ({ ...head, identity: check?.claimFor(requestorId) })),
        refuse: (identity) => call.reply(negativeReply({ ...head, identity })),
        onFailure: (error) => call.fail(statusOfError(error)),
      },
    );
  }
}

/** Wraps a handler so that an exception fails the call. */
function failOnThrow(handler: (call: ServerCall) => void): (call: ServerCall) => void {
  return (call) => {
    try {
      handler(call);
    } catch (error) {
      call.fail(statusOfError(toError(error)));
    }
  };
}
