import type { Clock } from '../../common/runtime.js';
import type { Operation, ReadGuarantee } from './history.js';

/** Records the result of one call. Only the first result counts. */
export interface RecordedCall<Output> {
  ok(output: Output, logIndex?: number): void;
  /** Records that the call definitely had no effect. If in doubt, leave its outcome unknown. */
  failed(): void;
  unknown(): void;
}

/** Records a history as it happens. A call with no result yet has an unknown outcome. */
export class HistoryRecorder<Input, Output> {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #operations: Operation<Input, Output>[] = [];

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** The operations recorded so far, in call order. */
  get history(): readonly Operation<Input, Output>[] {
    return [...this.#operations];
  }

  /** Records a call. Use it immediately before making the call. */
  invoke(client: string, input: Input, read?: ReadGuarantee): RecordedCall<Output> {
    const guarantee = read === undefined ? {} : { read };
    const call = { client, input, invokedMs: this.#clock.nowMs(), ...guarantee };
    const at = this.#operations.push({ ...call, outcome: 'unknown' }) - 1;
    let settled = false;
    const settle = (operation: () => Operation<Input, Output>) => {
      if (settled) return;
      settled = true;
      this.#operations[at] = operation();
    };
    return {
      ok: (output, logIndex) =>
        settle(() => {
          const place = logIndex === undefined ? {} : { logIndex };
          const returnedMs = this.#clock.nowMs();
          return { ...call, outcome: 'ok', output, returnedMs, ...place };
        }),
      failed: () => settle(() => ({ ...call, outcome: 'failed' })),
      unknown: () => settle(() => ({ ...call, outcome: 'unknown' })),
    };
  }
}
