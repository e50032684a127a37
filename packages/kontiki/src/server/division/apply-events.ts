import { messageOf, toError } from '../../common/errors.js';
import type { EntryKind, LogEntry } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import type { Transaction } from '../apply/transaction-context.js';
import type { ApplyResult, UpdaterHooks } from '../apply/updater.js';
import type { Transactions } from '../write/transactions.js';
import type { WriteCompletions } from '../write/write-completions.js';
import type { DivisionContext } from './division-context.js';

/** What `ApplyEvents` uses of its division. */
export type ApplyEventsDependencies = Pick<
  DivisionContext,
  | 'engine'
  | 'fail'
  | 'logger'
  | 'meter'
  | 'nowMs'
  | 'runtime'
  | 'settleLater'
  | 'storage'
  | 'submit'
>;

export interface ApplyEventsHooks {
  /** Whether the state machine is fetching a snapshot. */
  isFetching(): boolean;
  /** Called when the command at `index` was applied, before its reply is sent. */
  applied(index: number): void;
}

/** Connects the state machine updater with the rest of its division. */
export class ApplyEvents implements UpdaterHooks {
  readonly nowMs: () => number;
  readonly #deps: ApplyEventsDependencies;
  readonly #transactions: Transactions;
  readonly #completions: WriteCompletions;
  readonly #hooks: ApplyEventsHooks;

  constructor(
    deps: ApplyEventsDependencies,
    transactions: Transactions,
    completions: WriteCompletions,
    hooks: ApplyEventsHooks,
  ) {
    this.nowMs = deps.nowMs;
    this.#deps = deps;
    this.#transactions = transactions;
    this.#completions = completions;
    this.#hooks = hooks;
  }

  wake(): void {
    this.#deps.settleLater();
  }

  nextTick(callback: () => void): void {
    this.#deps.runtime.timers.defer(() => this.#deps.submit(callback));
  }

  readFailed(error: Error): void {
    const text = `cannot read committed entries, retrying in 1 s: ${messageOf(error)}`;
    this.#deps.logger.log('warn', text, { error });
  }

  failed(error: Error): void {
    this.#deps.fail(error);
  }

  transactionOf(entry: LogEntry): Transaction {
    return this.#transactions.forApply(entry);
  }

  completed(entry: LogEntry, transaction: Transaction, result: ApplyResult): void {
    this.#hooks.applied(entry.index);
    this.#completions.completed(entry, transaction, result);
  }

  committed(kind: EntryKind): void {
    this.#deps.meter.committed(kind);
  }

  configurationApplied(_entry: LogEntry, configuration: RaftConfiguration): void {
    const { engine, storage, fail } = this.#deps;
    const failed = (error: unknown): void => fail(toError(error));
    storage.persistConfiguration(configuration).catch(failed);
    // The next snapshot may already be on disk and cover further configuration changes.
    if (!engine.isConfigurationStale || this.#hooks.isFetching()) return;
    engine.markConfigurationCurrent();
    storage.persistFetching(false).catch(failed);
  }
}
