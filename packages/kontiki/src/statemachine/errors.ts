import { KontikiError, messageOf } from '../common/errors.js';

/**
 * The state machine cannot load the snapshot on disk, or could not load the one that it saves.
 *
 * What to do: give it `restore` or `loadSnapshot`.
 */
export class SnapshotNotSupportedError extends KontikiError {
  readonly code = 'KONTIKI_SNAPSHOT_NOT_SUPPORTED';
}

/**
 * A state machine was used before its server initialized it.
 *
 * What to do: use it after `server.start()`.
 */
export class StateMachineNotInitializedError extends KontikiError {
  readonly code = 'KONTIKI_STATE_MACHINE_NOT_INITIALIZED';
}

/**
 * `applyTransaction` threw something that is no `StateMachineException`: the group is not served
 * any more.
 *
 * What to do: mend the state machine, so that it takes the entry at `logIndex`, and start again.
 * Tell what a client did wrong by `context.exception` in `startTransaction`, or a
 * `StateMachineException`.
 */
export class StateMachineFailedError extends KontikiError {
  readonly code = 'KONTIKI_STATE_MACHINE_FAILED';
  readonly logIndex: number;

  constructor(logIndex: number, cause: unknown) {
    super(`applying entry ${logIndex} failed: ${messageOf(cause)}`, { cause });
    this.logIndex = logIndex;
  }
}

/**
 * A group closed without waiting any longer for calls of its state machine that do not settle;
 * `openCalls` counts them by method. It is logged, and is the division's `failure`.
 *
 * What to do: mend the state machine, so that its promises settle, or raise
 * `kontiki.server.close.timeout`.
 */
export class StateMachineUnresponsiveError extends KontikiError {
  readonly code = 'KONTIKI_STATE_MACHINE_UNRESPONSIVE';
  /** Number of open calls by method. */
  readonly openCalls: ReadonlyMap<string, number>;

  constructor(afterMs: number, openCalls: ReadonlyMap<string, number>) {
    const calls = [...openCalls].map(([method, count]) => `${count} of ${method}`);
    super(`the state machine did not finish in ${afterMs} ms: ${calls.join(', ')}`);
    this.openCalls = openCalls;
  }
}
