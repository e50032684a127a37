import type { Timers } from 'kontiki';
import { loopSize } from '../common/loop-size.js';
import type { StoredPage, StoredRange, StoredSnapshot } from './engine/types.js';
import type { Change, Tree } from './pending.js';
import { decodeRecord } from './records.js';

export interface StoredContext {
  readonly directory: string;
  readonly timers: Pick<Timers, 'defer' | 'schedule'>;
  /** Throws if the database has failed or is closed. */
  assertUsable(): void;
  /** Translates an error of the engine, and stops the database. */
  failed(error: unknown): Error;
}

/** The engine reads a batch's keys in turn, with two seeks for each, under a drive's deadline. */
const BATCH_KEYS = loopSize(32, 2);
const MAX_BATCHES = 3;
/** Clients choose the names that are asked for, also those of absent rows. */
const MAX_ASKED = loopSize(1024, 4);

interface Request {
  readonly key: string;
  resolve(record: string | undefined): void;
  reject(error: Error): void;
}

/** The rows on disk after one flush. Its snapshot closes with its last user and its last read. */
export class StoredState {
  /** It grows with each flush. */
  readonly number: number;
  readonly resident: Tree<unknown>;
  readonly #context: StoredContext;
  readonly #snapshot: StoredSnapshot;
  /** The resident rows that were asked for lately, since all requests need the same few. */
  readonly #asked = new Map<string, Change>();
  readonly #waiting: Request[] = [];
  #batches = 0;
  #users = 1;

  constructor(
    context: StoredContext,
    number: number,
    snapshot: StoredSnapshot,
    resident: Tree<unknown>,
  ) {
    this.#context = context;
    this.number = number;
    this.#snapshot = snapshot;
    this.resident = resident;
  }

  retain(): this {
    if (this.#users === 0) throw new Error('a reader is used after its end');
    this.#users++;
    return this;
  }

  release(): void {
    if (--this.#users === 0) this.#snapshot.close().catch((error) => this.#context.failed(error));
  }

  /** What `findResident` has returned for this key, if that is still known. */
  recallResident(key: string): Change | undefined {
    return this.#asked.get(key);
  }

  /** The table of the key must be complete in `resident`. */
  findResident(key: string): Change {
    const change = { row: this.resident.get(key) };
    if (this.#asked.size >= MAX_ASKED) this.#asked.clear();
    this.#asked.set(key, change);
    return change;
  }

  fetch(key: string): Promise<string | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.length % BATCH_KEYS === 0 && this.#batches < MAX_BATCHES) {
        this.retain();
        this.#batches++;
        this.#context.timers.defer(() => void this.#fetchWaiting());
      }
      this.#waiting.push({ key, resolve, reject });
    });
  }

  scan(range: StoredRange, count: number): Promise<StoredPage> {
    this.retain();
    return this.#read(() => this.#snapshot.scan(range, count)).finally(() => this.release());
  }

  decode(key: string, record: string | undefined): unknown {
    try {
      return record === undefined ? undefined : decodeRecord(key, record, this.#context.directory);
    } catch (error) {
      throw this.#context.failed(error);
    }
  }

  async #fetchWaiting(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, BATCH_KEYS);
      try {
        const records = await this.#read(() => this.#snapshot.getMany(batch.map(({ key }) => key)));
        for (const [n, { resolve }] of batch.entries()) resolve(records[n]);
      } catch (error) {
        for (const { reject } of batch) reject(error as Error);
      }
    }
    this.#batches--;
    this.release();
  }

  async #read<Result>(read: () => Promise<Result>): Promise<Result> {
    try {
      this.#context.assertUsable();
      const result = await read();
      this.#context.assertUsable();
      return result;
    } catch (error) {
      throw this.#context.failed(error);
    }
  }
}
