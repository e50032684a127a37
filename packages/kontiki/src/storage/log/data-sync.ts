import { toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { StateMachineDataTimeoutError } from '../errors.js';
import type { LogDataStore, RaftLogConfig } from '../types.js';
import type { LogMeter } from './log-meter.js';
import type { DataWork, WriteBatch } from './write-batch.js';

/** A failed piece of state machine data work, and the entry that it belongs to. */
export interface DataFailure {
  readonly error: unknown;
  readonly entry: LogEntry;
}

/** Data that comes in the place of some that is still to go. */
interface HeldData {
  readonly entry: LogEntry;
  readonly begin: () => void;
}

/** Waits for state machine data as the configuration says (spec: storage 8). */
export class DataSync {
  readonly #store: LogDataStore | undefined;
  readonly #config: RaftLogConfig;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #meter: LogMeter;
  /** What follows each truncation that is announced and not carried out, in order. */
  readonly #held: HeldData[][] = [];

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

  /** Whether there is a state machine with data at all. */
  get isActive(): boolean {
    return this.#store !== undefined;
  }

  /**
   * Starts the write of an entry's data, or the link of its stream; undefined when it has neither.
   * What the state machine throws is thrown on. Behind an announced truncation it waits for that,
   * and a throw is a failure like others.
   */
  start(entry: LogEntry, isDataStream: boolean): DataWork | undefined {
    if (this.#store === undefined) return undefined;
    if (!entry.hasData && !isDataStream) return undefined;
    const held = this.#held.at(-1);
    const work =
      held === undefined ? this.#begin(this.#store, entry) : this.#hold(held, this.#store, entry);
    let letGo = (): void => undefined;
    const done = new Promise<{ readonly error: unknown } | undefined>((resolve) => {
      letGo = () => resolve(undefined);
      Promise.resolve(work).then(letGo, (error: unknown) => resolve({ error }));
    });
    return { entry, done, letGo };
  }

  #begin(store: LogDataStore, entry: LogEntry): Promise<void> {
    return entry.hasData ? store.write(entry) : store.link(entry);
  }

  #hold(held: HeldData[], store: LogDataStore, entry: LogEntry): Promise<void> {
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        try {
          resolve(this.#begin(store, entry));
        } catch (error) {
          reject(toError(error));
        }
      };
      held.push({ entry, begin });
    });
  }

  /**
   * The data of an entry to send. That it takes longer than `data.read.timeout` is told once: to
   * read it a second time would not make it come sooner.
   */
  async read(entry: LogEntry, store: LogDataStore): Promise<Uint8Array> {
    const held = this.#heldDataOf(entry);
    if (held !== undefined) return held;
    const timeoutMs = this.#config.stateMachineDataReadTimeoutMs;
    const timer = this.#runtime.timers.schedule(timeoutMs, () => {
      this.#meter.metrics.numStateMachineDataReadTimeout.increment();
      const text = `reading state machine data of entry ${entry.index} takes longer than`;
      this.#logger.log('warn', `${text} ${timeoutMs} ms, waiting on`);
    });
    try {
      return await store.read(entry);
    } finally {
      timer.cancel();
    }
  }

  #heldDataOf({ index, term }: LogEntry): Uint8Array | undefined {
    if (this.#held.length === 0) return undefined;
    const isWanted = ({ entry }: HeldData) => entry.index === index && entry.term === term;
    return this.#held.flat().find(isWanted)?.entry.data;
  }

  /** Entries are gone from memory: `truncate` follows once they are gone from the disk. */
  announceTruncation(): void {
    if (this.#store !== undefined) this.#held.push([]);
  }

  /**
   * The log's files end before `index`. Data that went sooner would be missing when a start finds
   * its entry; it may count for the commit then.
   */
  async truncate(index: number): Promise<void> {
    await this.#store?.truncate(index);
    for (const { begin } of this.#held.shift() ?? []) begin();
  }

  /**
   * Before the records of a batch may be written: with `data.sync`, its data is written and
   * flushed.
   */
  async beforeWrite(batch: WriteBatch): Promise<DataFailure | undefined> {
    if (this.#store === undefined || !this.#config.stateMachineDataSync) return undefined;
    for (const work of batch.dataWork) {
      const failure = await this.#withinTime(work.done, `data of entry ${work.entry.index}`);
      if (failure !== undefined) return { error: failure.error, entry: work.entry };
    }
    if (batch.isVoid) return undefined;
    const flush = this.#flush(batch.validLastIndex);
    const failure = await this.#withinTime(flush, `flush up to entry ${batch.validLastIndex}`);
    return failure === undefined ? undefined : this.#ofBatch(batch, failure.error);
  }

  /**
   * Before a written batch may count as durable: without `data.sync`, the same without a time
   * limit.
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
      this.#logger.log('warn', `${message}, waiting on (attempt ${attempt + 1})`);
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
