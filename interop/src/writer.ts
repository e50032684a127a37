import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabClient } from './clients.js';
import { within } from './within.js';

export interface WriterOptions {
  /** Leadership is transferred meanwhile: writes may be refused, but not lost. */
  readonly transfers?: boolean;
}

/** One write and its result. */
export interface SentWrite {
  readonly text: string;
  /**
   * Rejected by a leader that was stepping down. Ratis also rejects a retry this way, although its
   * write may be in the log.
   */
  readonly isRefused: boolean;
  /** When its batch got its replies. */
  readonly answered?: string;
}

/** How many surrounding records are shown with a misplaced one. */
const NEIGHBOURS = 25;
const BATCH_WRITES = 20;

/** Writes in batches until it is stopped; every write must be acknowledged. */
export class Writer {
  readonly acknowledged: string[] = [];
  readonly #sent: SentWrite[] = [];
  readonly #transfers: boolean;
  readonly #done: Promise<void>;
  #stopped = false;
  #batches = 0;
  #batchWrites = BATCH_WRITES;
  #onBatch: () => void = () => undefined;

  constructor(client: LabClient, name: string, options: WriterOptions = {}) {
    this.#transfers = options.transfers ?? false;
    this.#done = this.#run(client, name);
    this.#done.catch(() => undefined);
  }

  stop(): Promise<void> {
    this.#stopped = true;
    return this.#done;
  }

  /** Waits for the replies of a batch that starts after this call. Rejects if the writer failed. */
  async progress(): Promise<void> {
    const before = this.#batches;
    const batch = new Promise<void>((resolve) => {
      this.#onBatch = () => {
        // The batch in flight may have been sent earlier.
        if (this.#batches < before + 2) return;
        this.#onBatch = () => undefined;
        resolve();
      };
    });
    await within(Promise.race([batch, this.#done]), 'a batch of writes');
  }

  /** Keeps a single write in flight from before `action` until writes succeed again after it. */
  async singlyDuring(action: () => Promise<void>): Promise<void> {
    this.#batchWrites = 1;
    await this.progress();
    await action();
    await this.progress();
    this.#batchWrites = BATCH_WRITES;
  }

  async #run(client: LabClient, name: string): Promise<void> {
    for (let batch = 0; !this.#stopped; batch++) {
      const prefix = `${name}-${batch}-`;
      const answers = await client.sendMany(prefix, this.#batchWrites);
      const answered = new Date().toISOString().slice(11, 23);
      answers.forEach((answer, i) => {
        const text = `${prefix}${i}`;
        const isRefused = this.#transfers && answer.includes('LeaderSteppingDownException');
        this.#sent.push({ text, isRefused, answered });
        if (isRefused) return;
        assert.match(answer, /^\d+$/);
        this.acknowledged.push(text);
      });
      this.#batches++;
      this.#onBatch();
      await sleep(20);
    }
  }

  /** What is wrong with the records that the servers hold of this writer. */
  check(records: readonly string[]): string[] {
    return differencesOf(records, this.#sent);
  }
}

/** Each write is there once, in the order of sending; one that was refused need not be there. */
export function differencesOf(records: readonly string[], sent: readonly SentWrite[]): string[] {
  let at = 0;
  const isNext = (record: string | undefined) => sent[at]?.text === record;
  for (const [i, record] of [...records, undefined].entries()) {
    while (sent[at]?.isRefused === true && !isNext(record)) at++;
    if (!isNext(record)) {
      const { text, answered = 'some time' } = sent[at] ?? {};
      const around = records.slice(Math.max(0, i - 3), i + NEIGHBOURS).join(' ');
      const place = `record ${i} of ${records.length} is ${record} instead of ${text}`;
      return [`${place}, answered at ${answered}: ${around}`];
    }
    at++;
  }
  return [];
}

/** The records that a writer of this name wrote, in order. */
export function recordsOf(records: readonly string[], name: string): readonly string[] {
  return records.filter((record) => record.startsWith(`${name}-`));
}
