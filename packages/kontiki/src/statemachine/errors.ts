import { KontikiError, messageOf } from '../common/errors.js';
import { isMemberFailure, isRefusedTransfer } from './member-failure.js';

const HINT =
  '. To send an error to the client instead, throw a StateMachineException, or use ' +
  'defineStateMachine';

function nextStepAfter(cause: unknown): string {
  if (isRefusedTransfer(cause))
    return 'transfer a copy, made by new Uint8Array(bytes), and restart';
  if (isMemberFailure(cause)) return 'remove the cause on this machine, and restart';
  const hint = cause instanceof KontikiError ? '' : HINT;
  return `restart with a state machine that can apply it${hint}`;
}

/**
 * The state machine cannot load the snapshot on disk, or saves snapshots that it has no method to
 * load.
 *
 * What to do: implement `restore` or `loadSnapshot`.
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
 * `applyTransaction` threw an error other than `StateMachineException`, so the server stopped
 * serving the group.
 *
 * What to do: fix the state machine so that it can apply the entry at `logIndex`, then restart. To
 * reject a bad request, set `context.exception` in `startTransaction` or throw a
 * `StateMachineException`.
 */
export class StateMachineFailedError extends KontikiError {
  readonly code = 'KONTIKI_STATE_MACHINE_FAILED';
  readonly logIndex: number;

  constructor(logIndex: number, cause: unknown) {
    const reason = messageOf(cause).replace(/\.$/, '');
    super(
      `applying entry ${logIndex} failed: ${reason}. This is fatal, because the entry ` +
        'is committed and may be half applied, and a restart applies it again. No data is lost: ' +
        nextStepAfter(cause),
      { cause },
    );
    this.logIndex = logIndex;
  }
}

/**
 * A group closed after waiting too long for state machine calls to settle; `openCalls` counts them
 * by method. The error is logged and becomes the division's `failure`.
 *
 * What to do: fix the state machine so that its promises settle, or raise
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
