import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { DigestReply, DigestRound } from '../../protocol/member-report.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import type { Updater } from '../apply/updater.js';

/** Digests take about a hundredth of the time. */
export const PAUSE_FACTOR = 100;
/** What a digest may take, until one has been measured. */
const MS_PER_BYTE = 20 / 2 ** 20;
const DIGEST_LENGTH_MAX = 256;

/** What `OwnDigest` uses of its division. */
export interface OwnDigestDependencies {
  readonly logger: Logger;
  readonly stateMachine: StateMachine;
  readonly calls: Pick<StateMachineCalls, 'run'>;
  nowMs(): number;
  settleLater(): void;
}

export type DigestUpdater = Pick<Updater, 'appliedIndex' | 'calledIndex' | 'exclusive' | 'holdAt'>;

interface Attempt {
  readonly round: DigestRound;
  readonly aborter: AbortController;
  readonly releaseApplies: () => void;
  isQueued: boolean;
}

/** Takes this member's digest exactly after the entry that a round names. */
export class OwnDigest {
  /** The result of the last round that has ended here. */
  reply: DigestReply | undefined;
  /** When that was, or when this member started. */
  endedAtMs: number;
  readonly #deps: OwnDigestDependencies;
  readonly #updater: DigestUpdater;
  readonly #readyAtMs: number;
  #lastTookMs: number;
  #attempt: Attempt | undefined;

  constructor(deps: OwnDigestDependencies, updater: DigestUpdater) {
    this.#deps = deps;
    this.#updater = updater;
    this.endedAtMs = deps.nowMs();
    this.#lastTookMs = Math.ceil((deps.stateMachine.durableApi?.sizeBytes ?? 0) * MS_PER_BYTE);
    // A start must not read a large state.
    this.#readyAtMs = this.endedAtMs + PAUSE_FACTOR * this.#lastTookMs;
  }

  /** Whether it would take part in a new round. */
  get isReady(): boolean {
    const { stateMachine, nowMs } = this.#deps;
    return stateMachine.digestApi !== undefined && nowMs() >= this.#readyAtMs;
  }

  /** Returns false if it knows the round already. */
  join(round: DigestRound): boolean {
    if (round.id === this.#attempt?.round.id || round.id === this.reply?.roundId) return false;
    this.abort();
    const releaseApplies = this.#updater.holdAt(round.index);
    this.#attempt = { round, aborter: new AbortController(), releaseApplies, isQueued: false };
    if (!this.isReady && !round.isUrgent) this.#end(this.#attempt, '', 0);
    return true;
  }

  /** Call it after the updater's step. */
  update(): void {
    const attempt = this.#attempt;
    if (
      attempt === undefined ||
      attempt.isQueued ||
      this.#updater.appliedIndex < attempt.round.index
    )
      return;
    attempt.isQueued = true;
    this.#updater.exclusive(
      () => new Promise((captured) => void this.#take(attempt, captured).then(captured)),
      () => this.#end(attempt, '', 0),
    );
    attempt.releaseApplies();
  }

  abort(): void {
    this.#attempt?.aborter.abort();
    this.#attempt?.releaseApplies();
    this.#attempt = undefined;
  }

  async #take(attempt: Attempt, captured: () => void): Promise<void> {
    const { calls, logger, nowMs, stateMachine } = this.#deps;
    const { appliedIndex, calledIndex } = this.#updater;
    const { index } = attempt.round;
    const { signal } = attempt.aborter;
    const api = stateMachine.digestApi;
    const fromMs = nowMs();
    let digest = '';
    try {
      // The round may have come too late, or a snapshot may have passed its entry.
      const isAtEntry = appliedIndex === index && calledIndex === index;
      if (isAtEntry && api !== undefined && !signal.aborted) {
        digest = checked(await calls.run('digestApi.digest', () => api.digest(captured, signal)));
      }
    } catch (error) {
      const text = `no digest of the state at entry ${index}: ${messageOf(error)}`;
      logger.log(signal.aborted ? 'debug' : 'warn', text, { error });
    }
    this.#end(attempt, digest, Math.ceil(nowMs() - fromMs));
  }

  #end(attempt: Attempt, digest: string, tookMs: number): void {
    if (attempt !== this.#attempt) return;
    this.abort();
    // One busy moment must not suspend the comparisons for a hundred times its length.
    this.reply = { roundId: attempt.round.id, digest, tookMs: Math.min(tookMs, this.#lastTookMs) };
    if (digest !== '' || tookMs > this.#lastTookMs) this.#lastTookMs = tookMs;
    this.endedAtMs = this.#deps.nowMs();
    this.#deps.settleLater();
  }
}

function checked(digest: unknown): string {
  if (digest === undefined) return '';
  if (typeof digest === 'string' && digest !== '' && digest.length <= DIGEST_LENGTH_MAX)
    return digest;
  throw new TypeError(`a digest must be a string of 1 to ${DIGEST_LENGTH_MAX} characters`);
}
