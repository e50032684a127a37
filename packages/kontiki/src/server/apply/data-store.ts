import { InvalidArgumentError } from '../../common/errors.js';
import { loanOf, retained } from '../../common/loans.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { UnsupportedOperationException } from '../../protocol/exceptions.js';
import type { StateMachineDataApi } from '../../statemachine/types.js';
import type { LogDataStore } from '../../storage/types.js';
import type { StateMachineCalls } from './state-machine-calls.js';
import type { Transaction } from './transaction-context.js';

/** Finds or creates the transaction context of an entry with state machine data. */
export interface DataTransactions {
  forWrite(entry: LogEntry): Transaction;
  forRead(entry: LogEntry): Transaction;
}

/** The data streams of the division, as far as the log concerns them. */
export type LinkedStreams = Pick<LogDataStore, 'link' | 'truncate'>;

/**
 * Adapts the state machine's data API to the log (spec: consensus 6.4). The division supplies the
 * transaction contexts once it is running.
 */
export class DataStore implements LogDataStore {
  readonly #api: StateMachineDataApi | undefined;
  readonly #streams: LinkedStreams | undefined;
  readonly #calls: StateMachineCalls;
  #transactions: DataTransactions | undefined;
  /** Reads that arrived while the state machine is paused. */
  #held: (() => void)[] | undefined;

  constructor(
    api: StateMachineDataApi | undefined,
    calls: StateMachineCalls,
    streams?: LinkedStreams,
  ) {
    this.#streams = streams;
    this.#api = api;
    this.#calls = calls;
  }

  /** Sets the source of transaction contexts. */
  bind(transactions: DataTransactions): void {
    this.#transactions = transactions;
  }

  /**
   * Holds reads until `release`. Call it before pausing the state machine, when the log has no more
   * data to write. Resolves when no call is in flight.
   */
  hold(): Promise<void> {
    this.#held ??= [];
    return this.#calls.settled('dataApi.');
  }

  /** Resumes the held reads. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const resume of held) resume();
  }

  write(entry: LogEntry): Promise<void> {
    if (this.#api === undefined) return lacksDataApi(entry);
    const transaction = this.#transactions?.forWrite(entry);
    if (transaction === undefined)
      throw new Error('data is written before the division has started');
    const loan = loanOf(entry.data)?.retain();
    const written = this.#calls.wait('dataApi.write', this.#api.write(entry, transaction));
    const release = (): void => loan?.release();
    if (loan !== undefined) written.then(release, release);
    return written;
  }

  read(entry: LogEntry): Promise<Uint8Array> {
    if (this.#api === undefined) return lacksDataApi(entry);
    const held = this.#held;
    if (held !== undefined) {
      return new Promise<void>((resume) => held.push(resume)).then(() => this.read(entry));
    }
    const transaction = this.#transactions?.forRead(entry);
    // The state machine may return the data of a transaction that is not applied yet.
    const loan = loanOf(transaction?.stateMachineData)?.retain();
    const read = this.#calls.wait('dataApi.read', this.#api.read(entry, transaction));
    const checked = read.then((data) => retained(bytesOf(entry, data)));
    return loan === undefined ? checked : checked.finally(() => loan.release());
  }

  link(entry: LogEntry): Promise<void> {
    if (this.#streams !== undefined) return this.#streams.link(entry);
    const text = `entry ${entry.index} belongs to a data stream, which this server does not take`;
    return Promise.reject(new UnsupportedOperationException(text));
  }

  flush(index: number): Promise<void> {
    // While paused, a leader still appends its own entries, which have no data to flush.
    if (this.#held !== undefined || this.#api === undefined) return Promise.resolve();
    return this.#calls.wait('dataApi.flush', this.#api.flush(index));
  }

  truncate(index: number): Promise<void> {
    const api = this.#api;
    const truncateData = (): Promise<void> =>
      api === undefined
        ? Promise.resolve()
        : this.#calls.wait('dataApi.truncate', api.truncate(index));
    return this.#streams?.truncate(index).then(truncateData) ?? truncateData();
  }
}

function bytesOf({ index }: LogEntry, data: unknown): Uint8Array {
  if (data instanceof Uint8Array) return data;
  const kind = data === undefined || data === null ? data : `a value of type ${typeof data}`;
  const text = `dataApi.read of entry ${index} resolved with ${kind}`;
  throw new InvalidArgumentError(`${text}: return the entry's data as a Uint8Array`);
}

function lacksDataApi({ index }: LogEntry): Promise<never> {
  const text = `entry ${index} has state machine data, but the state machine has no dataApi`;
  return Promise.reject(new UnsupportedOperationException(text));
}
