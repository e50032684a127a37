import type { Logger } from '../../common/logger.js';
import type { ConfigurationFailure, EngineCommand, TransferFailure } from '../../core/commands.js';
import type { LeaderAdvice } from '../../core/leader-advice.js';
import type { SetConfigurationRequest } from '../../core/messages.js';
import type { RaftEngine } from '../../core/types.js';
import { allPeers } from '../../protocol/configuration.js';
import {
  IllegalArgumentException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  type RaftException,
  ReconfigurationInProgressException,
  ReconfigurationTimeoutException,
  ServerNotReadyException,
  SetConfigurationException,
  TransferLeadershipException,
} from '../../protocol/exceptions.js';
import type { RaftGroupId } from '../../protocol/ids.js';
import { ClientId, type RaftPeerId } from '../../protocol/ids.js';
import { isMisrouted, isOtherGroup } from '../../protocol/misrouting.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { RaftClientReply } from '../../protocol/requests.js';
import type { TermIndex } from '../../protocol/term-index.js';
import type { Outcome } from '../../rpc/ratis/server/handler.js';
import type { ReplyCheck } from '../../rpc/ratis/server/identity-check.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import type { Replies, ReplyIds } from '../shared/replies.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import type { OperatorLog } from '../telemetry/operator-log.js';

/** The ids of requests that the server makes itself. */
const INTERNAL_IDS: ReplyIds = { clientId: ClientId.of(new Uint8Array(16)), callId: 0 };

interface Waiting {
  readonly ids: ReplyIds;
  resolve(reply: RaftClientReply): void;
  reject(error: Error): void;
}

/** What `Membership` uses of its division. */
export interface MembershipDependencies {
  readonly selfId: RaftPeerId;
  readonly groupId: RaftGroupId;
  readonly memberId: string;
  readonly logger: Logger;
  readonly meter: Pick<DivisionMeter, 'election'>;
  readonly engine: Pick<
    RaftEngine,
    | 'advise'
    | 'configuration'
    | 'handOver'
    | 'leaderId'
    | 'onStartLeaderElection'
    | 'onStartLeaderElectionReply'
    | 'role'
    | 'setConfiguration'
    | 'setElectionsPaused'
    | 'transferLeadership'
  >;
  readonly replies: Replies;
  readonly operatorLog: Pick<OperatorLog, 'failures'>;
  readonly identity: ReplyCheck;
  stubsOf(peer: RaftPeer): PeerStubs | undefined;
  nowMs(): number;
  submit(input: () => void): boolean;
  isRunning(): boolean;
}

/** Handles membership changes and leadership transfers, including TimeoutNow between servers. */
export class Membership {
  readonly #deps: MembershipDependencies;
  readonly #waiting = new Map<number, Waiting>();
  readonly #timeoutNowRequests = new Map<number, Outcome<boolean>>();
  #nextId = 1;

  constructor(deps: MembershipDependencies) {
    this.#deps = deps;
  }

  /**
   * Changes the membership. Resolves when the new configuration is committed, or with a reply that
   * carries an exception. Rejects with errors that fail the RPC.
   */
  setConfiguration(ids: ReplyIds, request: SetConfigurationRequest): Promise<RaftClientReply> {
    const { engine, nowMs } = this.#deps;
    this.#checkAddresses(request);
    return this.#submit(ids, (requestId) => engine.setConfiguration(requestId, request, nowMs()));
  }

  /** Refuses invalid addresses: one that prevents a quorum could never be corrected. */
  #checkAddresses({ peers, listeners }: SetConfigurationRequest): void {
    const { engine, isRunning, stubsOf } = this.#deps;
    if (engine.role !== RaftPeerRole.LEADER || !isRunning()) return;
    const wrong = [...peers, ...listeners].find(
      (peer) => peer.address !== '' && stubsOf(peer) === undefined,
    );
    if (wrong === undefined) return;
    const text = `${wrong.id} cannot be a member: nothing can have the address ${wrong.address}`;
    throw new IllegalArgumentException(text);
  }

  /** Transfers leadership to `target`. Without a target, this leader just steps down. */
  transferLeadership(
    ids: ReplyIds,
    target: RaftPeerId | undefined,
    timeoutMs: number,
  ): Promise<RaftClientReply> {
    const { engine, nowMs } = this.#deps;
    return this.#submit(ids, (requestId) =>
      engine.transferLeadership(requestId, target, timeoutMs, nowMs()),
    );
  }

  /**
   * Stops starting elections and, if this server leads, transfers leadership to another voter.
   * Resolves to false if it remains leader because no other voter is caught up. Rejects with
   * ServerNotReadyException if the division closes in the meantime.
   */
  async handOver(): Promise<boolean> {
    const { engine, nowMs } = this.#deps;
    await this.setElectionsPaused(INTERNAL_IDS, true);
    for (;;) {
      const reply = await this.#submit(INTERNAL_IDS, (requestId) =>
        engine.handOver(requestId, nowMs()),
      );
      if (reply.success) return true;
      if (reply.exception instanceof LeaderNotReadyException) return false;
    }
  }

  setElectionsPaused(ids: ReplyIds, paused: boolean): Promise<RaftClientReply> {
    const { engine, nowMs } = this.#deps;
    return this.#submit(ids, (requestId) => {
      engine.setElectionsPaused(paused, nowMs());
      this.#take(requestId, (waiting) => this.#succeed(waiting));
    });
  }

  advise(advice: LeaderAdvice): void {
    const { submit, engine, nowMs } = this.#deps;
    submit(() => engine.advise(advice, nowMs()));
  }

  /** Handles a leader's TimeoutNow request to start an election. */
  onTimeoutNow(
    leaderId: RaftPeerId,
    leaderLastEntry: TermIndex | undefined,
    done: Outcome<boolean>,
  ): void {
    const { submit, engine, nowMs, isRunning } = this.#deps;
    const isOpen = submit(() => {
      if (!isRunning()) {
        done(this.#notReady(), undefined);
        return;
      }
      const id = this.#nextId++;
      this.#timeoutNowRequests.set(id, done);
      engine.onStartLeaderElection(id, { leaderId, leaderLastEntry }, nowMs());
    });
    if (!isOpen) done(this.#notReady(), undefined);
  }

  replyToTimeoutNow(requestId: number, accepted: boolean | undefined): void {
    const done = this.#timeoutNowRequests.get(requestId);
    this.#timeoutNowRequests.delete(requestId);
    done?.(accepted === undefined ? this.#notReady() : undefined, accepted);
  }

  /** Sends TimeoutNow to the transfer target. */
  sendTimeoutNow(command: EngineCommand & { kind: 'startLeaderElection' }): void {
    const { engine, selfId, groupId, submit, nowMs, logger } = this.#deps;
    const { to, transferId, leaderLastEntry } = command;
    this.#deps.meter.election.transferLeadershipCount.increment();
    const peer = allPeers(engine.configuration).find((one) => one.id === to);
    const stubs = peer === undefined ? undefined : this.#deps.stubsOf(peer);
    const report = (accepted: boolean | undefined): void => {
      submit(() => engine.onStartLeaderElectionReply(transferId, accepted, nowMs()));
    };
    if (stubs === undefined) {
      report(undefined);
      return;
    }
    const route = { from: selfId, to, groupId, identity: this.#deps.identity };
    stubs.startLeaderElection(route, leaderLastEntry, (accepted, error) => {
      const result = error === undefined ? (accepted === true ? 'campaigns' : 'refuses') : error;
      logger.log('info', `asked ${to} to take over: ${String(result)}`);
      report(accepted);
    });
  }

  done(requestId: number): void {
    this.#take(requestId, (waiting) => this.#succeed(waiting));
  }

  configurationFailed(requestId: number, failure: ConfigurationFailure): void {
    this.#take(requestId, (waiting) => {
      switch (failure.kind) {
        case 'inProgress':
          waiting.reject(new ReconfigurationInProgressException(failure.message));
          return;
        case 'refused':
          waiting.reject(new SetConfigurationException(failure.message));
          return;
        case 'invalid':
          waiting.reject(new IllegalArgumentException(failure.message));
          return;
        case 'timeout':
          waiting.reject(new ReconfigurationTimeoutException(this.#withRefusals(failure.message)));
          return;
        default:
          this.#failLeaderCheck(waiting, failure.kind);
      }
    });
  }

  transferFailed(requestId: number, failure: TransferFailure): void {
    this.#take(requestId, (waiting) => {
      if (failure.kind !== 'refused') this.#failLeaderCheck(waiting, failure.kind);
      else this.#replyWithException(waiting, new TransferLeadershipException(failure.message));
    });
  }

  /** Fails all pending requests when the division closes. */
  failAll(): void {
    for (const id of [...this.#waiting.keys()]) {
      this.#take(id, (waiting) => waiting.reject(this.#notReady()));
    }
    for (const id of [...this.#timeoutNowRequests.keys()]) this.replyToTimeoutNow(id, undefined);
  }

  #submit(ids: ReplyIds, input: (requestId: number) => void): Promise<RaftClientReply> {
    const { submit, isRunning } = this.#deps;
    return new Promise((resolve, reject) => {
      const isOpen = submit(() => {
        if (!isRunning()) {
          reject(this.#notReady());
          return;
        }
        const id = this.#nextId++;
        this.#waiting.set(id, { ids, resolve, reject });
        input(id);
      });
      if (!isOpen) reject(this.#notReady());
    });
  }

  #take(requestId: number, then: (waiting: Waiting) => void): void {
    const waiting = this.#waiting.get(requestId);
    this.#waiting.delete(requestId);
    if (waiting !== undefined) then(waiting);
  }

  #succeed({ ids, resolve }: Waiting): void {
    resolve(this.#deps.replies.success(ids, undefined));
  }

  #replyWithException({ ids, resolve }: Waiting, exception: RaftException): void {
    resolve(this.#deps.replies.exception(ids, exception));
  }

  /** Replies to a request that failed the leader check (spec: consensus 7.1). */
  #failLeaderCheck(waiting: Waiting, kind: 'notLeader' | 'notReady' | 'steppingDown'): void {
    const { replies, engine, isRunning, memberId } = this.#deps;
    if (kind === 'notReady') this.#replyWithException(waiting, replies.notReady());
    else if (kind === 'steppingDown') {
      this.#replyWithException(
        waiting,
        new LeaderSteppingDownException(`${memberId} is stepping down`),
      );
    } else {
      const { leaderId, configuration } = engine;
      this.#replyWithException(waiting, replies.notLeader(isRunning(), leaderId, configuration));
    }
  }

  /**
   * Adds the real cause when a new peer seems silent but is the wrong server or in another group.
   */
  #withRefusals(message: string): string {
    const words = message.split(/[\s,]+/);
    const reasons = [...this.#deps.operatorLog.failures]
      .filter(([id, reason]) => words.includes(id) && (isMisrouted(reason) || isOtherGroup(reason)))
      .map(([, reason]) => reason);
    return [message, ...reasons].join('; ');
  }

  #notReady(): ServerNotReadyException {
    return new ServerNotReadyException(`${this.#deps.memberId} is not in RUNNING state`);
  }
}
