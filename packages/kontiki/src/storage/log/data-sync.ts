import { toError } from '../../common/errors.js';
import { loanOf, retained } from '../../common/loans.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { StateMachineDataTimeoutError } from '../errors.js';
import type { LogDataStore, RaftLogConfig } from '../types.js';
import type { LogMeter } from './log-meter.js';
import type { DataWork, WriteBatch } from './write-batch.js';

/** A failed state machine data operation, and the entry that it belongs to. */
export interface DataFailure {
  readonly error: unknown;
  readonly entry: LogEntry;
}

/** Begins a data write that was held until a truncation had removed the data that it replaces. */
type HeldData = () => void;

/** Waits for state machine data, as configured (spec: storage 8). */
export class DataSync {
  readonly #store: LogDataStore | undefined;
  readonly #config: RaftLogConfig;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #meter: LogMeter;
  /** For each pending truncation, in order, the writes that wait for it. */
  readonly #held: HeldData[][] = [];
  /** By index, the entries whose data the store has not written, and so cannot read back. */
  readonly #unwritten = new Map<number, LogEntry>();

  constructor(
    store: LogDataStore | undefined,
    config: RaftLogConfig,
    runtime: Runtime,
    logger: Logger,
    meter: LogMeter,
  ) {
    this.#store = store;
    this.#config = config;
    this.#runtime = runtime;
    this.#logger = logger;
    this.#meter = meter;
  }

  /** Whether the state machine has a data API. */
  get isActive(): boolean {
    return this.#store !== undefined;
  }

  /**
   * Starts writing an entry's data, or linking its stream; returns undefined if it has neither. A
   * synchronous throw from the state machine propagates. After a pending truncation the write is
   * deferred, and a throw then counts as a failed write.
   */
  start(entry: LogEntry, isDataStream: boolean): DataWork | undefined {
    if (this.#store === undefined) return undefined;
    if (!entry.hasData && !isDataStream) return undefined;
    const held = this.#held.at(-1);
    const begun =
      held === undefined ? this.#begin(this.#store, entry) : this.#hold(held, this.#store, entry);
    const loan = loanOf(entry.data)?.retain();
    if (entry.hasData) this.#unwritten.set(entry.index, entry);
    let abandon = (): void => undefined;
    const done: DataWork['done'] = new Promise((resolve) => {
      abandon = () => resolve(undefined);
      const succeed = (): void => {
        work.hasSucceeded = true;
        if (this.#unwritten.get(entry.index) === entry) this.#unwritten.delete(entry.index);
        loan?.release();
        abandon();
      };
      Promise.resolve(begun).then(succeed, (error: unknown) => resolve({ error }));
    });
    const work = { entry, done, abandon, hasSucceeded: false };
    return work;
  }

  #begin(store: LogDataStore, entry: LogEntry): Promise<void> {
    return entry.hasData ? store.write(entry) : store.link(entry);
  }

  #hold(held: HeldData[], store: LogDataStore, entry: LogEntry): Promise<void> {
    return new Promise((resolve, reject) => {
      held.push(() => {
        try {
          resolve(this.#begin(store, entry));
        } catch (error) {
          reject(toError(error));
        }
      });
    });
  }

  /**
   * Reads an entry's data for replication. Exceeding `data.read.timeout` is logged once and not
   * retried, since a second read would not finish sooner.
   */
  async read(entry: LogEntry, store: LogDataStore): Promise<Uint8Array> {
    const unwritten = this.#unwritten.get(entry.index);
    if (unwritten?.term === entry.term) return retained(unwritten.data as Uint8Array);
    const timeoutMs = this.#config.stateMachineDataReadTimeoutMs;
    const timer = this.#runtime.timers.schedule(timeoutMs, () => {
      this.#meter.metrics.numStateMachineDataReadTimeout.increment();
      const text = `reading state machine data of entry ${entry.index} takes longer than`;
      this.#logger.log('warn', `${text} ${timeoutMs} ms, still waiting`);
    });
    try {
      return await store.read(entry);
    } finally {
      timer.cancel();
    }
  }

  /** Entries were truncated in memory; `truncate` follows once they are gone from the disk. */
  announceTruncation(): void {
    if (this.#store !== undefined) this.#held.push([]);
  }

  /**
   * Drops data from `index` on, once the log files end before it. If the data were dropped sooner,
   * a restart could find an entry without its data, and that entry might count toward a commit.
   */
  async truncate(index: number): Promise<void> {
    await this.#store?.truncate(index);
    for (const begin of this.#held.shift() ?? []) begin();
  }

  /**
   * With `data.sync`, waits until a batch's data is written and flushed, before its records. Data
   * streams are waited for in any case: a start assumes that the entries it finds are linked.
   */
  async beforeWrite(batch: WriteBatch): Promise<DataFailure | undefined> {
    if (this.#store === undefined) return undefined;
    const hasLink = (): boolean => batch.dataWork.some(({ entry }) => !entry.hasData);
    if (!this.#config.stateMachineDataSync && !hasLink()) return undefined;
    for (const work of batch.dataWork) {
      // Writes that end together need only one timer.
      if (work.hasSucceeded) continue;
      const failure = await this.#withinTime(work.done, `data of entry ${work.entry.index}`);
      if (failure !== undefined) return { error: failure.error, entry: work.entry };
    }
    if (batch.isVoid) return undefined;
    const flush = this.#flush(batch.validLastIndex);
    const failure = await this.#withinTime(flush, `flush up to entry ${batch.validLastIndex}`);
    return failure === undefined ? undefined : this.#ofBatch(batch, failure.error);
  }

  /**
   * Without `data.sync`, does the same with no timeout before a written batch counts as durable.
   */
  async beforeDurable(batch: WriteBatch): Promise<DataFailure | undefined> {
    if (this.#store === undefined || this.#config.stateMachineDataSync) return undefined;
    for (const work of batch.dataWork) {
      const failure = await work.done;
      if (failure !== undefined) return { error: failure.error, entry: work.entry };
    }
    if (batch.isVoid) return undefined;
    const failure = await this.#flush(batch.validLastIndex);
    return failure === undefined ? undefined : this.#ofBatch(batch, failure.error);
  }

  #ofBatch(batch: WriteBatch, error: unknown): DataFailure | undefined {
    return { error, entry: batch.lastEntry };
  }

  async #flush(index: number): Promise<{ readonly error: unknown } | undefined> {
    try {
      await this.#store?.flush(index);
      return undefined;
    } catch (error) {
      return { error };
    }
  }

  async #withinTime(
    work: Promise<{ readonly error: unknown } | undefined>,
    what: string,
  ): Promise<{ readonly error: unknown } | undefined> {
    const { stateMachineDataSyncTimeoutMs: timeoutMs, stateMachineDataSyncTimeoutRetry: retry } =
      this.#config;
    for (let attempt = 0; ; attempt++) {
      const result = await this.#race(work, timeoutMs);
      if (result !== 'timeout') return result;
      this.#meter.metrics.numStateMachineDataWriteTimeout.increment();
      const message = `state machine ${what} took longer than ${timeoutMs} ms`;
      if (retry >= 0 && attempt >= retry) {
        return { error: new StateMachineDataTimeoutError(message) };
      }
      this.#logger.log('warn', `${message}, still waiting (attempt ${attempt + 1})`);
    }
  }

  #race<T>(work: Promise<T>, timeoutMs: number): Promise<T | 'timeout'> {
    return new Promise((resolve) => {
      const timer = this.#runtime.timers.schedule(timeoutMs, () => resolve('timeout'));
      void work.then((value) => {
        timer.cancel();
        resolve(value);
      });
    });
  }
}
