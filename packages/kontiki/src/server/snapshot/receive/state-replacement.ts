import type { Logger } from '../../../common/logger.js';
import type { RaftEngine } from '../../../core/types.js';
import { IllegalArgumentException, ServerNotReadyException } from '../../../protocol/exceptions.js';
import type { RaftPeerId } from '../../../protocol/ids.js';
import { createDeferred, type Deferred } from '../../../runtime/deferred.js';
import type { Updater } from '../../apply/updater.js';
import type { ServerConfig } from '../../shared/server-config.js';

/** What `StateReplacement` uses of its division. */
export interface StateReplacementDependencies {
  readonly selfId: RaftPeerId;
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly engine: Pick<RaftEngine, 'currentTerm' | 'leaderId'>;
  nowMs(): number;
}

interface Request {
  readonly term: number;
  readonly heldIndex: number;
  readonly deadlineMs: number;
  readonly releaseApplies: () => void;
  readonly result: Deferred<number>;
}

/**
 * An operator's request to replace this member's state with that of its leader. The member stops
 * applying, and accepts a snapshot that is at least as new as its state. It keeps its log and its
 * vote, so it goes on counting for the quorum, and forgets nothing that it has acknowledged. The
 * operator has chosen this leader's state, so the request ends with its term.
 */
export class StateReplacement {
  /** How often the state was replaced since the start. */
  count = 0;
  readonly #deps: StateReplacementDependencies;
  readonly #updater: Pick<Updater, 'calledIndex' | 'holdAt'>;
  #request: Request | undefined;

  constructor(
    deps: StateReplacementDependencies,
    updater: Pick<Updater, 'calledIndex' | 'holdAt'>,
  ) {
    this.#deps = deps;
    this.#updater = updater;
  }

  /** How many entries the leader's snapshot must cover; 0 if none is wanted. */
  get wantedEntries(): number {
    return this.#request === undefined ? 0 : Math.max(1, this.#request.heldIndex + 1);
  }

  accepts(index: number): boolean {
    return (
      this.#request?.term === this.#deps.engine.currentTerm && index >= this.#updater.calledIndex
    );
  }

  /** Resolves to the index of the new state. A timeout of 0 means none. */
  async request(leaderId: RaftPeerId, timeoutMs: number): Promise<number> {
    const { config, engine, logger, nowMs, selfId } = this.#deps;
    // The client tries again after this one.
    if (engine.leaderId === undefined)
      throw new ServerNotReadyException(`${selfId} knows no leader`);
    if (engine.leaderId !== leaderId || leaderId === selfId)
      throw this.#refusal(`it does not follow ${leaderId}`);
    if (this.#request !== undefined) return this.#request.result.promise;
    if (!config.snapshot.install.chunksEnabled) {
      throw this.#refusal('raft.server.log.appender.install.snapshot.enabled is false');
    }
    logger.log('warn', `replacing the state with that of ${engine.leaderId}`);
    const heldIndex = this.#updater.calledIndex;
    this.#request = {
      term: engine.currentTerm,
      heldIndex,
      deadlineMs: timeoutMs > 0 ? nowMs() + timeoutMs : Number.POSITIVE_INFINITY,
      releaseApplies: this.#updater.holdAt(heldIndex),
      result: createDeferred<number>(),
    };
    return this.#request.result.promise;
  }

  /** A snapshot has replaced the state. */
  installed(index: number): void {
    if (this.#request === undefined) return;
    this.count++;
    this.#end()?.resolve(index);
  }

  /** Do not call it while a snapshot is being installed, which can no longer be called off. */
  update(nowMs: number): void {
    if (this.#request === undefined) return;
    if (this.#request.term !== this.#deps.engine.currentTerm) this.abort('the leader has changed');
    else if (nowMs >= this.#request.deadlineMs) this.abort('no snapshot has arrived in time');
  }

  abort(reason: string): void {
    this.#end()?.reject(this.#refusal(reason));
  }

  #end(): Deferred<number> | undefined {
    const request = this.#request;
    this.#request = undefined;
    request?.releaseApplies();
    return request?.result;
  }

  /** Clients do not repeat a call after this exception. */
  #refusal(reason: string): IllegalArgumentException {
    return new IllegalArgumentException(`${this.#deps.selfId} keeps its state: ${reason}`);
  }
}
