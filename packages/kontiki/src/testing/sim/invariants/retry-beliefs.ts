import type { DivisionInspection } from '../../../server/division/division-context.js';
import type { AgreedLog, CommittedWrite } from './agreed-log.js';
import { InvariantViolation } from './violation.js';

/** The fraction of the expiry time during which a result must be cached, despite clock drift. */
const SURELY_KNOWN = 0.9;

/**
 * Compares the retry cache with the committed log, for one incarnation of a server. The cache must
 * hold every recent write in the state, whether it was applied here or came with a snapshot.
 */
export class RetryBeliefs {
  readonly #id: string;
  readonly #life: DivisionInspection;
  readonly #agreed: AgreedLog;
  #appliedIndex = -1;

  constructor(id: string, life: DivisionInspection, agreed: AgreedLog) {
    this.#id = id;
    this.#life = life;
    this.#agreed = agreed;
  }

  /** Runs after each event. Throws InvariantViolation. */
  look(nowMs: number): void {
    const { engine, config } = this.#life;
    const { appliedIndex } = engine;
    if (appliedIndex === this.#appliedIndex) return;
    const sinceMs = nowMs - SURELY_KNOWN * config.retryCacheExpiryMs;
    for (let index = this.#appliedIndex + 1; index <= appliedIndex; index++) {
      const write = this.#agreed.writeAt(index);
      if (write !== undefined && write.atMs > sinceMs) this.#lookUp(write);
    }
    this.#appliedIndex = appliedIndex;
  }

  #lookUp({ clientId, callId, index }: CommittedWrite): void {
    const found = this.#life.retryCache.query(clientId, callId);
    if (found.kind === 'done' && found.outcome.logIndex === index) return;
    const belief = found.kind === 'done' ? `at ${found.outcome.logIndex}` : found.kind;
    throw new InvariantViolation(
      'retry beliefs',
      `${this.#id} has the write at ${index} in its state; for its retry cache it is ${belief}`,
    );
  }
}
