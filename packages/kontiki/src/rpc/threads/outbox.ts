import type { Timers } from '../../common/runtime.js';
import type { OutgoingMessage } from '../transport.js';
import { type PacketLimits, PacketWriter } from './packets.js';
import type { Batch } from './protocol.js';

/** Where batches go: a worker, or the port to the main thread. */
export interface BatchPort {
  postMessage(batch: Batch<unknown>, transfer: ArrayBuffer[]): void;
}

/**
 * Batches the records that one thread sends to another during an event-loop tick. A hand-over costs
 * both threads together about 20 µs, whatever it carries.
 */
export class Outbox<R> {
  readonly #port: BatchPort;
  readonly #timers: Timers;
  readonly #limits: PacketLimits;
  readonly #beforeFlush: (() => void) | undefined;
  #records: R[] = [];
  #messages: OutgoingMessage[][] = [];
  readonly #tallies = new Map<number, [number, number, number]>();
  #batchNumber = 0;
  #isScheduled = false;

  /** `beforeFlush` may add more to a batch that is about to be sent. */
  constructor(port: BatchPort, timers: Timers, limits: PacketLimits, beforeFlush?: () => void) {
    this.#beforeFlush = beforeFlush;
    this.#port = port;
    this.#timers = timers;
    this.#limits = limits;
  }

  /** True while a batch waits for the end of the tick. */
  get isWaiting(): boolean {
    return this.#isScheduled;
  }

  /** Increments with each batch; anything added under an earlier number has been sent. */
  get batchNumber(): number {
    return this.#batchNumber;
  }

  /** `messages`, and the record with it, may grow until the tick ends. */
  add(record: R, messages?: OutgoingMessage[]): void {
    this.#records.push(record);
    if (messages !== undefined) this.#messages.push(messages);
    this.scheduleFlush();
  }

  /** Adds a record without scheduling a flush; it is sent with the next batch. */
  addLazily(record: R): void {
    this.#records.push(record);
  }

  /** Lazily adds to a stream's one record of bytes in this batch, and flushes at `enoughBytes`. */
  tally(record: R & [number, number, number], enoughBytes: number): void {
    const first = this.#tallies.get(record[1]);
    if (first === undefined) {
      this.#tallies.set(record[1], record);
      this.addLazily(record);
    } else first[2] += record[2];
    if ((first ?? record)[2] >= enoughBytes) this.scheduleFlush();
  }

  /** Sends a batch at the end of this tick. */
  scheduleFlush(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.defer(() => this.flush());
  }

  flush(): void {
    this.#beforeFlush?.();
    this.#isScheduled = false;
    if (this.#records.length === 0) return;
    const writer = new PacketWriter(this.#limits);
    for (const messages of this.#messages) {
      for (const message of messages) writer.add(message);
    }
    writer.finish();
    const records = this.#records;
    this.#records = [];
    this.#messages = [];
    this.#tallies.clear();
    this.#batchNumber++;
    this.#port.postMessage([records, writer.packets], writer.packets);
  }
}

/** Sends the messages of one stream; those in the same batch share a record. */
export class MessageSender<R> {
  readonly #outbox: Outbox<R>;
  readonly #record: (sizes: number[]) => R;
  #batchNumber = -1;
  #sizes: number[] = [];
  #messages: OutgoingMessage[] = [];

  constructor(outbox: Outbox<R>, record: (sizes: number[]) => R) {
    this.#outbox = outbox;
    this.#record = record;
  }

  send(message: OutgoingMessage, size: number): void {
    if (this.#batchNumber !== this.#outbox.batchNumber) {
      this.#batchNumber = this.#outbox.batchNumber;
      this.#sizes = [];
      this.#messages = [];
      this.#outbox.add(this.#record(this.#sizes), this.#messages);
    }
    this.#sizes.push(size);
    this.#messages.push(message);
  }

  /** Starts a new record, so that later messages follow the records added in the meantime. */
  separate(): void {
    this.#batchNumber = -1;
  }
}
