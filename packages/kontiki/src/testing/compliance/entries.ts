import type { LogEntry } from '../../proto/wire/types.js';
import type { TermIndex } from '../../protocol/term-index.js';

/** An entry of a run's log: a write, or an entry that the machine is only notified of. */
export type RunEntry =
  | {
      readonly kind: 'write';
      readonly position: TermIndex;
      /** The entry with its state machine data. */
      readonly entry: LogEntry;
      /** The entry without state machine data, as read after a restart. */
      readonly stored: LogEntry;
    }
  | { readonly kind: 'other'; readonly position: TermIndex };

/** The result of an apply, a query or a rejection, in comparable form. */
export type Outcome = string;

/** A log, with the results of its entries on the leader's machine. */
export interface Run {
  readonly entries: readonly RunEntry[];
  /** Indexed like `entries`; `''` for entries that are not writes. */
  readonly outcomes: readonly Outcome[];
  /** The replies to all queries after each number of entries, from 0 to `entries.length`. */
  readonly answers: readonly (readonly Outcome[])[];
  readonly refused: number;
  /** Why `startTransaction` last refused a request. */
  readonly refusal?: Error | undefined;
}

/** The log index after `count` entries. */
export function indexAfter(run: Pick<Run, 'entries'>, count: number): number {
  return run.entries[count - 1]?.position.index ?? -1;
}
