import { messageOf, toError } from '../common/errors.js';
import type { Clock } from '../common/runtime.js';
import { RaftIOException, StateMachineException } from '../protocol/exceptions.js';
import type { StateMachineServer } from '../statemachine/types.js';
import { DatabaseFullError } from './errors.js';
import { encodeRequest, MIGRATE, requestHead } from './messages.js';
import type { Program } from './program.js';
import { errorOfRefusal } from './thrown.js';

/**
 * A slow trial counts for this many times its own length. If it has failed, the migration is
 * postponed meanwhile. If it has cost the leadership, as with followers of 0.4.0, it counts for the
 * next one.
 */
const TRIAL_FACTOR = 20;
const SLOW_TRIAL_MS = 150;
/** So many failed trials fail their calls. After later ones, the old version runs the call. */
const REPORTED_FAILURES = 3;
/** The least pause after those, and after a trial that has found too little space. */
const POSTPONED_MS = 5000;

interface Trial {
  readonly version: number;
  /** The last entry of the state that it has met. */
  readonly index: number;
  readonly untilMs: number;
  readonly failure: Error | undefined;
  /** How many trials of this version have failed in a row. */
  readonly failureCount: number;
}

/**
 * A migration that fails once it is in the log stops every member, so the leader tries it out. That
 * proves something only for the very state that the migration will meet. So new commands wait here
 * while the leader logs two entries of its own: one without effect, after whose apply no command is
 * in flight, and the migration. The first one also announces that the members will be blocked.
 */
export class MigrationGate {
  readonly #interruptions = new WeakSet<object>();
  #closed: Promise<unknown> | undefined;
  #ownMessage: Uint8Array | undefined;
  #trial: Trial | undefined;
  #endSilence: ((awaitsFollowers: boolean) => void) | undefined;

  isOwn(message: Uint8Array): boolean {
    return message === this.#ownMessage;
  }

  /**
   * Whether `migrate` has rejected with this because a write failed. A schema may throw anything.
   */
  isInterruption(thrown: unknown): boolean {
    return this.#interruptions.has(Object(thrown));
  }

  /** Set while commands must wait. It never rejects. */
  get closed(): Promise<unknown> | undefined {
    return this.#closed;
  }

  /** Whether callers have been told often enough that the migration fails. */
  get keepsFailing(): boolean {
    return (this.#trial?.failureCount ?? 0) > REPORTED_FAILURES;
  }

  /** The error of the latest trial, unless the state has that version by now. */
  failureAfter(stateVersion: number): Error | undefined {
    return (this.#trial?.version ?? 0) > stateVersion ? this.#trial?.failure : undefined;
  }

  /** Whether the migration to `version` has failed, and is not tried again yet. */
  isPostponed(version: number, clock: Clock): boolean {
    return this.#recentTrial(version, clock)?.failure !== undefined;
  }

  /** Rejects with the error of the trial, or with an interruption. */
  migrate(server: StateMachineServer, from: number, to: Program): Promise<void> {
    const failure = this.#recentTrial(to.version, server.runtime.clock)?.failure;
    if (failure !== undefined) return Promise.reject(failure);
    this.#endSilence = server.announceSilence?.();
    const migrated = this.#write(server, from, to).finally(() => {
      this.#closed = undefined;
      this.#endSilence?.(true);
    });
    this.#closed = Promise.allSettled([migrated]);
    return migrated;
  }

  /** Runs `trial` for the state after the entry `index`, unless that is done. Throws as it does. */
  tryOut(version: number, index: number, clock: Clock, trial: () => void): void {
    const isSame = this.#trial?.version === version && this.#trial.index === index;
    let done = isSame ? this.#trial : this.#recentTrial(version, clock);
    if (done === undefined) {
      const fromMs = clock.nowMs();
      let failure: Error | undefined;
      try {
        trial();
      } catch (error) {
        failure = toError(error);
      }
      const tookMs = clock.nowMs() - fromMs;
      const isSlow = tookMs >= SLOW_TRIAL_MS;
      if (!isSlow) this.#endSilence?.(false);
      const before = this.#trial?.version === version ? this.#trial.failureCount : 0;
      const failureCount = failure === undefined ? 0 : before + 1;
      const waits = failure instanceof DatabaseFullError || failureCount > REPORTED_FAILURES;
      const pauseMs = Math.max(waits ? POSTPONED_MS : 0, isSlow ? TRIAL_FACTOR * tookMs : 0);
      done = { version, index, untilMs: fromMs + pauseMs, failure, failureCount };
      this.#trial = done;
    }
    if (done.failure !== undefined) throw done.failure;
  }

  #recentTrial(version: number, clock: Clock): Trial | undefined {
    const trial = this.#trial;
    return trial?.version === version && clock.nowMs() < trial.untilMs ? trial : undefined;
  }

  async #write(
    server: StateMachineServer,
    from: number,
    { version, codec }: Program,
  ): Promise<void> {
    for (const one of [from, version]) {
      this.#ownMessage = encodeRequest(requestHead(one, MIGRATE), null, codec);
      await server.write(this.#ownMessage).catch((cause) => {
        if (cause instanceof StateMachineException) throw errorOfRefusal(cause);
        const error = new RaftIOException(`the migration was interrupted: ${messageOf(cause)}`, {
          cause,
        });
        this.#interruptions.add(error);
        throw error;
      });
    }
  }
}
