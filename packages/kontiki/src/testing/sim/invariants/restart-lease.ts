import { RaftPeerRole } from '../../../protocol/peer.js';
import type { DivisionInspection } from '../../../server/division/division-context.js';
import { InvariantViolation } from './violation.js';

/**
 * A server that restarts has forgotten when it last replied to a leader, whose lease may still rely
 * on that reply. So for `rpc.timeout.min` it grants no vote or pre-vote (spec: I-21, H-25). It may
 * support a transfer target and the leader that it follows, and is free once it is leader itself.
 * Checks one incarnation of a server.
 */
export class RestartLease {
  /** The candidates of the pending vote requests that must be refused, by request id. */
  readonly #early = new Map<number, string>();
  /** Thrown outside the server, which would otherwise treat it as its own failure. */
  #violation: InvariantViolation | undefined;

  /** `startMs` is a time on the server's clock that is not after the start of its engine. */
  constructor(id: string, { engine, config, storage }: DivisionInspection, startMs: number) {
    const { leaderLeaseEnabled, rpcTimeoutMinMs } = config.engine;
    // In term 0 the server has never replied to a leader.
    if (!leaderLeaseEnabled || storage.metadata.term === 0) return;
    const untilMs = startMs + rpcTimeoutMinMs;
    const onVoteRequest = engine.onVoteRequest.bind(engine);
    engine.onVoteRequest = (requestId, request, nowMs) => {
      const { candidateId, isTransferTarget } = request;
      const { leaderId, role } = engine;
      const isExempt = isTransferTarget || candidateId === leaderId || role === RaftPeerRole.LEADER;
      if (!isExempt && nowMs < untilMs) this.#early.set(requestId, candidateId);
      onVoteRequest(requestId, request, nowMs);
    };
    const takeCommands = engine.takeCommands.bind(engine);
    engine.takeCommands = () => {
      const commands = takeCommands();
      if (this.#early.size === 0) return commands;
      for (const command of commands) {
        if (command.kind === 'failVote') this.#early.delete(command.requestId);
        if (command.kind !== 'replyVote') continue;
        const candidateId = this.#early.get(command.requestId);
        this.#early.delete(command.requestId);
        if (candidateId === undefined || !command.reply.granted) continue;
        const text = `${id} supports ${candidateId} within ${rpcTimeoutMinMs} ms of its restart`;
        this.#violation ??= new InvariantViolation('I-21', text);
      }
      return commands;
    };
  }

  /** Runs after each event. Throws InvariantViolation. */
  look(): void {
    if (this.#violation !== undefined) throw this.#violation;
  }
}
