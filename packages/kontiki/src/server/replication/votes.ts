import type { VoteReply, VoteRequest } from '../../core/messages.js';
import type { RaftEngine } from '../../core/types.js';
import { allPeers } from '../../protocol/configuration.js';
import { IllegalStateException, ServerNotReadyException } from '../../protocol/exceptions.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { Outcome } from '../../rpc/ratis/server/handler.js';
import type { ReplyCheck } from '../../rpc/ratis/server/identity-check.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import type { PendingCall } from '../../rpc/transport.js';
import type { OperatorLog } from '../telemetry/operator-log.js';

/** What `Votes` uses of its division. */
export interface VotesDependencies {
  readonly groupId: RaftGroupId;
  readonly memberId: string;
  readonly operatorLog: Pick<OperatorLog, 'peerReplied' | 'peerFailed' | 'voteRefused'>;
  readonly engine: Pick<RaftEngine, 'configuration' | 'onVoteReply' | 'onVoteRequest'>;
  readonly identity: ReplyCheck;
  stubsOf(peer: RaftPeer): PeerStubs | undefined;
  nowMs(): number;
  submit(input: () => void): boolean;
}

/** Handles incoming and outgoing vote requests (spec: consensus 2.4, 2.5). */
export class Votes {
  readonly #deps: VotesDependencies;
  readonly #pending = new Map<number, { request: VoteRequest; done: Outcome<VoteReply> }>();
  /** The ids of undecided elections. */
  readonly #elections = new Set<number>();
  readonly #calls = new Set<PendingCall>();
  #nextId = 1;

  constructor(deps: VotesDependencies) {
    this.#deps = deps;
  }

  /** Handles a candidate's request. A server still waiting for its first leader may vote too. */
  onRequest(request: VoteRequest, done: Outcome<VoteReply>): void {
    const { submit, engine, nowMs } = this.#deps;
    submit(() => {
      const id = this.#nextId++;
      this.#pending.set(id, { request, done });
      engine.onVoteRequest(id, request, nowMs());
    });
  }

  reply(requestId: number, reply: VoteReply, refusal?: string): void {
    const request = this.#pending.get(requestId)?.request;
    if (request !== undefined && refusal !== undefined) {
      this.#deps.operatorLog.voteRefused(request, refusal);
    }
    this.#take(requestId)?.(undefined, reply);
  }

  fail(requestId: number, malformed?: string): void {
    const error = malformed === undefined ? this.#notReady() : new IllegalStateException(malformed);
    this.#take(requestId)?.(error, undefined);
  }

  /** Requests a peer's vote, or asks a leader how it would reply to another candidate. */
  ask(to: RaftPeerId, electionId: number, request: VoteRequest): void {
    const { engine, groupId, submit, nowMs } = this.#deps;
    const peer = allPeers(engine.configuration).find((one) => one.id === to);
    const stubs = peer === undefined ? undefined : this.#deps.stubsOf(peer);
    if (stubs === undefined) {
      submit(() => engine.onVoteReply(electionId, to, undefined, nowMs()));
      return;
    }
    this.#elections.add(electionId);
    const call = stubs.requestVote(
      { from: request.candidateId, to, groupId, identity: this.#deps.identity },
      request,
      (reply, error) => {
        this.#calls.delete(call);
        // A failure is irrelevant once the election is decided.
        const isOpen = this.#elections.has(electionId);
        if (error === undefined) this.#deps.operatorLog.peerReplied(to);
        else if (isOpen) this.#deps.operatorLog.peerFailed(to, error.message);
        submit(() => engine.onVoteReply(electionId, to, reply, nowMs()));
      },
    );
    this.#calls.add(call);
  }

  /**
   * Marks an election as decided. Pending calls are not cancelled: servers treat many stream resets
   * as an attack and close the connection.
   */
  ended(electionId: number): void {
    this.#elections.delete(electionId);
  }

  /** Cancels all calls and fails all pending requests when the division closes. */
  failAll(): void {
    this.#elections.clear();
    for (const call of this.#calls) call.cancel();
    this.#calls.clear();
    for (const id of [...this.#pending.keys()]) this.fail(id);
  }

  #take(requestId: number): Outcome<VoteReply> | undefined {
    const done = this.#pending.get(requestId)?.done;
    this.#pending.delete(requestId);
    return done;
  }

  #notReady(): ServerNotReadyException {
    return new ServerNotReadyException(`${this.#deps.memberId} is not in RUNNING state`);
  }
}
