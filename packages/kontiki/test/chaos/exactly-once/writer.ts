import { setTimeout as sleep } from 'node:timers/promises';
import type { RaftClient } from '#src/client/index.js';
import { messageOf } from '#src/common/errors.js';
import { encodeRecord, isReplyTo } from './records.js';
import { SequenceSet } from './sequence-set.js';

export type WriterKind = 'ordered' | 'unordered';

export interface WriterOptions {
  readonly writer: number;
  readonly kind: WriterKind;
  readonly inFlight: number;
  readonly client: RaftClient;
  /** The pause between a reply and the next write. */
  readonly pauseMs: number;
  /** A failed write always stops the writer. Unless this is set, it is also reported. */
  readonly mayFail: boolean;
}

/** Writes unique values concurrently through a client, and records which were acknowledged. */
export class Writer {
  readonly writer: number;
  readonly kind: WriterKind;
  readonly acknowledged = new SequenceSet();
  /** The first few unexpected errors. A client that retries forever must not fail. */
  readonly complaints: string[] = [];
  readonly #options: WriterOptions;
  #next = 0;
  #failed = 0;
  #stopped = false;
  #finished: Promise<unknown> = Promise.resolve();

  constructor(options: WriterOptions) {
    this.#options = options;
    this.writer = options.writer;
    this.kind = options.kind;
  }

  /** The number of writes without a reply. */
  get unanswered(): number {
    return this.#next - this.acknowledged.count - this.#failed;
  }

  start(): void {
    const lanes = Array.from({ length: this.#options.inFlight }, () => this.#lane());
    this.#finished = Promise.all(lanes);
  }

  /** Starts no more writes, and resolves when all have a reply. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#finished;
  }

  async #lane(): Promise<void> {
    const { pauseMs } = this.#options;
    while (!this.#stopped) {
      await this.#write(this.#next++);
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }

  async #write(sequence: number): Promise<void> {
    const { client, mayFail } = this.#options;
    const record = { writer: this.writer, sequence };
    try {
      const message = encodeRecord(record);
      const reply = await (this.kind === 'ordered'
        ? client.async().send(message)
        : client.io().send(message));
      if (!isReplyTo(reply.message, record))
        this.#complain(sequence, 'got the reply of another write');
      this.acknowledged.add(sequence);
    } catch (error) {
      this.#failed++;
      if (!mayFail) this.#complain(sequence, `was refused: ${messageOf(error)}`);
      this.#stopped = true;
    }
  }

  #complain(sequence: number, text: string): void {
    const name = `${this.kind} writer ${this.writer}`;
    if (this.complaints.length < 5) this.complaints.push(`${name}: write ${sequence} ${text}`);
  }
}
