import { assert } from '../../../common/errors.js';

type Stage = 'queued' | 'preparing' | 'probing' | 'sending' | 'notifying';

/** The stream of a stage. It makes no callback after `stop`. */
interface Call {
  stop(): void;
}

const PREVIOUS: Readonly<Record<Stage, Stage | 'idle'>> = {
  queued: 'idle',
  probing: 'queued',
  preparing: 'probing',
  sending: 'preparing',
  notifying: 'idle',
};

/**
 * Allows one attempt at a time to bring a snapshot to a follower, which drops a transfer when
 * another begins.
 *
 * Each report to the engine runs a step of the driver, in which the appender may ask for a snapshot
 * again, or be stopped. So an attempt is never idle between its stages, it finishes only after its
 * last report, and no stage begins after `stop`.
 */
export class InstallState {
  #stage: Stage | 'idle' | 'stopped' = 'idle';
  #call: Call | undefined;
  #notBeforeMs = 0;

  get isStopped(): boolean {
    return this.#stage === 'stopped';
  }

  mayStart(nowMs: number): boolean {
    return this.#stage === 'idle' && nowMs >= this.#notBeforeMs;
  }

  /** Begins the next stage, unless stopped. `open` must not report to the engine. */
  enter(stage: Stage, open?: () => Call): void {
    if (this.isStopped) return;
    assert(this.#stage === PREVIOUS[stage], `an install goes from ${this.#stage} to ${stage}`);
    this.#stage = stage;
    this.#call = open?.();
  }

  /** Ends the attempt, whose stream has ended. The next may start at `notBeforeMs`. */
  finish(notBeforeMs: number): void {
    if (this.isStopped) return;
    assert(this.#stage !== 'idle', 'an install finishes twice');
    this.#stage = 'idle';
    this.#call = undefined;
    this.#notBeforeMs = notBeforeMs;
  }

  stop(): void {
    this.#stage = 'stopped';
    this.#call?.stop();
    this.#call = undefined;
  }
}
