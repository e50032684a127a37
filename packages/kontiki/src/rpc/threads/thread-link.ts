import type { Socket } from 'node:net';
import type { Worker } from 'node:worker_threads';
import { Loan } from '../../common/loans.js';
import { LOG_LEVELS, type Logger, type LogLevel } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { collectionPacer } from '../../runtime/collection-pacer.js';
import { ConnectionError } from '../grpc/errors.js';
import { Received } from './backlog.js';
import { type Guarded, guard, unguard } from './exit-guard.js';
import { postSocket } from './hand-over.js';
import { Outbox } from './outbox.js';
import { unpackError } from './packed-errors.js';
import { PacketReader } from './packets.js';
import { Presence } from './presence.js';
import {
  type Batch,
  FromThread,
  type FromThreadRecord,
  ToThread,
  type ToThreadRecord,
} from './protocol.js';
import type { Lease, SlabPool } from './slab-pool.js';
import { Supervisor, startWorker } from './supervisor.js';

/** The start-up data of a thread. */
export interface ThreadData {
  /** The enabled log levels; other log lines stay in the thread. */
  readonly logLevels: readonly LogLevel[];
  /** Memory of the main thread's `Presence`. */
  readonly presence: SharedArrayBuffer;
  /** How long the thread may stand in for the main one, milliseconds. */
  readonly standInMs: number;
  /** Memory of the main thread's `Received`. */
  readonly received: SharedArrayBuffer;
  /** One integer, non-zero once the thread has closed its connections after `ABORT`. */
  readonly isAborted: SharedArrayBuffer;
}

/** Starts a thread. Tests keep the returned worker to terminate it. */
export type CreateThread = (name: string, data: ThreadData) => Worker;

export const createWorker: CreateThread = (name, workerData) =>
  startWorker(new URL('./worker/main.js', import.meta.url), { name, workerData });

/** A stream, channel or server of the main thread, whose other half is in the thread. */
export interface ThreadEnd {
  /** Of a channel: see `ChannelOptions`. */
  readonly isBulk?: boolean;
  /** The logger for the lines of a server. Default: the logger of the thread. */
  readonly logger?: Logger;
  receive(record: FromThreadRecord, messages: PacketReader): void;
  /** The thread has exited, and all its sockets are gone. */
  onThreadLost(error: ConnectionError): void;
}

export interface ThreadLinkOptions {
  readonly name: string;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly slabs: SlabPool;
  readonly standInMs: number;
  readonly createThread: CreateThread;
  /** Called if the thread ends without `stop`. Default: an error in the log. */
  readonly onFailure?: (error: ConnectionError) => void;
}

/** Messages up to this size are copied into a batch; the parts of larger ones go into slabs. */
export const PACKED_BYTES = 64 * 1_024;

const PACKETS = { messageBytes: PACKED_BYTES, packetBytes: 4 * PACKED_BYTES, handOver: false };

/** How long an aborted thread gets to exit, in milliseconds. */
const ABORT_LIMIT_MS = 100;

/**
 * The minimum time between two starts, so that a thread that dies immediately does not restart in a
 * loop.
 */
const RESTART_PAUSE_MS = 1_000;

/** The weight of a thread's latest report in its `busy`. */
const SMOOTHING = 0.4;

/** One event-loop thread as the main thread sees it. */
export class ThreadLink implements Guarded {
  readonly outbox: Outbox<ToThreadRecord>;
  readonly #options: ThreadLinkOptions;
  readonly #worker: Worker;
  readonly #streams = new Map<number, ThreadEnd>();
  /** Channels and servers; while there are any, the thread keeps the process alive. */
  readonly #owners = new Map<number, ThreadEnd>();
  /** Slabs that the thread reads from, and how many of its messages do. */
  readonly #leases = new Map<number, number>();
  /** Notices lent buffers whose loans were never released. */
  readonly #unreturned = new FinalizationRegistry<number>((capacity) =>
    this.outbox.add([ToThread.WRITE_OFF, capacity]),
  );
  readonly #presence: Presence;
  readonly #supervisor: Supervisor<Batch<FromThreadRecord>>;
  readonly #received = new Received();
  readonly #isAborted = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  #afterInput: (() => void)[] = [];
  readonly #startedAtMs: number;
  #nextStream = 2;
  #nextOwner = 1;
  #isStopping = false;
  #busy: number | undefined;
  #unansweredReports = 0;
  /** Set when the thread is gone. */
  #loss: ConnectionError | undefined;

  constructor(options: ThreadLinkOptions) {
    this.#options = options;
    const { logger, runtime, name, standInMs } = options;
    this.#startedAtMs = runtime.clock.nowMs();
    this.#presence = new Presence(runtime.clock);
    const logLevels = LOG_LEVELS.filter((level) => logger.isEnabled(level));
    this.#worker = options.createThread(name, {
      ...{ logLevels, standInMs, presence: this.#presence.memory },
      ...{ received: this.#received.memory, isAborted: this.#isAborted.buffer },
    });
    this.#worker.unref();
    this.outbox = new Outbox(this.#worker, runtime.timers, PACKETS, () => this.#presence.confirm());
    this.#supervisor = new Supervisor(this.#worker, {
      watch: { timers: runtime.timers, ask: () => this.afterInput(() => undefined) },
      onMessage: (batch) => this.#receive(batch),
      onExit: (failure) => this.#onExit(failure),
    });
    guard(this);
  }

  get isGone(): boolean {
    return this.#loss !== undefined;
  }

  /** True if another thread may replace this one. */
  get isReplaceable(): boolean {
    const ageMs = this.#options.runtime.clock.nowMs() - this.#startedAtMs;
    return this.isGone && ageMs >= RESTART_PAUSE_MS;
  }

  /** The number of channels and servers that the thread serves. */
  get load(): number {
    return this.#owners.size;
  }

  /** The number of bulk channels among them. */
  get bulkLoad(): number {
    return [...this.#owners.values()].filter(({ isBulk }) => isBulk === true).length;
  }

  /**
   * The part of the time in which the thread did not wait, over its last few reports. Undefined
   * before its first report. A thread that is several reports behind counts as fully busy.
   */
  get busy(): number | undefined {
    return this.#busy !== undefined && this.#unansweredReports > 2 ? 1 : this.#busy;
  }

  /** Has the thread report `busy`, and the traffic of its channels and servers. */
  requestLoad(): void {
    this.#unansweredReports++;
    this.outbox.add([ToThread.REPORT_LOAD]);
  }

  /** The id of a new channel or server. */
  addOwner(owner: ThreadEnd): number {
    const id = this.#nextOwner++;
    if (this.#notifyLoss(owner)) return id;
    this.#owners.set(id, owner);
    if (this.#owners.size === 1) this.#worker.ref();
    return id;
  }

  removeOwner(id: number): void {
    if (this.#owners.delete(id) && this.#owners.size === 0) this.#worker.unref();
  }

  /** The id of a new stream, or `id` for one that a peer opened. */
  addStream(stream: ThreadEnd, id = this.#nextStream): number {
    if (id === this.#nextStream) this.#nextStream += 2;
    if (!this.#notifyLoss(stream)) this.#streams.set(id, stream);
    return id;
  }

  removeStream(id: number): void {
    this.#streams.delete(id);
  }

  /** Calls `callback` when the thread has handed over what waits at its sockets now, or is gone. */
  afterInput(callback: () => void): void {
    this.#afterInput.push(callback);
    this.outbox.add([ToThread.READ_INPUT]);
  }

  /** Reports that the main thread is running and expects to run again at `atMs`. */
  backAt(atMs: number): void {
    this.#presence.plan(atMs, this.outbox.isWaiting);
  }

  /** Puts `bytes` into a slab that the thread can read. The thread reports when it is done. */
  lease(bytes: Uint8Array): Lease {
    const slab = this.#options.slabs.lease(bytes);
    if (this.isGone) {
      // No thread will read or return the slab.
      this.#options.slabs.release(slab.id);
      return slab;
    }
    this.#leases.set(slab.id, (this.#leases.get(slab.id) ?? 0) + 1);
    return slab;
  }

  /**
   * Transfers a connection to a server in the thread. It is sent in its own batch, so that nothing
   * else is lost if this throws, as it does without a free descriptor.
   */
  handOver(server: number, socket: Socket, address: string): void {
    this.outbox.flush();
    const batch: Batch<ToThreadRecord> = [[[ToThread.ADOPT, server, socket, address]], []];
    postSocket(this.#worker, batch, socket);
  }

  abort(): Int32Array {
    this.outbox.add([ToThread.ABORT]);
    this.outbox.flush();
    return this.#isAborted;
  }

  /** Lets the thread exit when its sockets are closed, and terminates it after `limitMs`. */
  async stop(limitMs: number, stopRecord: ToThreadRecord): Promise<void> {
    if (this.isGone) return;
    this.#isStopping = true;
    this.#supervisor.unwatch();
    this.#worker.ref();
    this.outbox.add(stopRecord);
    const { logger, name, runtime } = this.#options;
    let timer: Timer = runtime.timers.schedule(limitMs, () => {
      logger.log('warn', `${name} did not end in ${limitMs} ms`);
      this.abort();
      timer = runtime.timers.schedule(ABORT_LIMIT_MS, () => this.#supervisor.end());
    });
    await this.#supervisor.exited;
    timer.cancel();
  }

  /** Notifies a late registrant of the thread's loss, asynchronously. */
  #notifyLoss(end: ThreadEnd): boolean {
    const error = this.#loss;
    if (error === undefined) return false;
    this.#options.runtime.timers.enqueue(() => end.onThreadLost(error));
    return true;
  }

  #receive(batch: Batch<FromThreadRecord>): void {
    this.#received.add(batch);
    const [records, packets] = batch;
    for (const { byteLength } of packets) {
      if (byteLength > PACKED_BYTES) collectionPacer().count(byteLength);
    }
    const messages = new PacketReader(packets);
    for (const record of records) {
      switch (record[0]) {
        case FromThread.SLABS_FREE:
          for (const id of record[1]) this.#returnSlab(id);
          break;
        case FromThread.LENT:
          this.#borrow(record[2]);
          this.#toStream(record, messages);
          break;
        case FromThread.INPUT_READ:
          this.#afterInput.shift()?.();
          break;
        case FromThread.LOAD:
          this.#unansweredReports--;
          // The first report covers the thread's startup.
          this.#busy =
            this.#busy === undefined ? 0 : this.#busy + SMOOTHING * (record[1] - this.#busy);
          break;
        case FromThread.LOG:
          this.#log(record);
          break;
        case FromThread.ACCEPTED:
          this.#owners.get(record[2])?.receive(record, messages);
          break;
        case FromThread.MESSAGES:
        case FromThread.WRITTEN:
        case FromThread.HALF_CLOSED:
        case FromThread.ASKED:
        case FromThread.MOVE_REQUESTED:
        case FromThread.ENDED:
          this.#toStream(record, messages);
          break;
        default:
          this.#owners.get(record[1])?.receive(record, messages);
      }
    }
  }

  #toStream(record: FromThreadRecord, messages: PacketReader): void {
    const stream = this.#streams.get(record[1] as number);
    if (stream !== undefined) stream.receive(record, messages);
    else if (record[0] === FromThread.MESSAGES) {
      for (const size of record[2]) messages.take(size); // of a stream that ended here
    }
  }

  #borrow(memory: SharedArrayBuffer): void {
    const token = {};
    this.#unreturned.register(memory, memory.byteLength, token);
    Loan.start(memory, () => {
      this.#unreturned.unregister(token);
      this.outbox.add([ToThread.GIVE_BACK, memory]);
    });
  }

  #returnSlab(id: number): void {
    const count = this.#leases.get(id) ?? 0;
    if (count > 1) this.#leases.set(id, count - 1);
    else this.#leases.delete(id);
    if (count > 0) this.#options.slabs.release(id);
  }

  #log(record: Extract<FromThreadRecord, readonly [typeof FromThread.LOG, ...unknown[]]>): void {
    const [, server, level, message, packed] = record;
    const logger = this.#owners.get(server)?.logger ?? this.#options.logger;
    const { error, ...fields } = (packed ?? {}) as { error?: Parameters<typeof unpackError>[0] };
    const rest = error === undefined ? fields : { ...fields, error: unpackError(error) };
    logger.log(level as LogLevel, message, packed === undefined ? undefined : rest);
  }

  #onExit(failure: Error | undefined): void {
    unguard(this);
    const { name, logger, onFailure } = this.#options;
    const reason = failure === undefined ? '' : `: ${failure.message}`;
    const cause = failure === undefined ? undefined : { cause: failure };
    const error = new ConnectionError(`${name} ended${reason}`, cause);
    this.#loss = error;
    const report = onFailure ?? (() => logger.log('error', error.message, { error }));
    if (!this.#isStopping) report(error);
    for (const [id, count] of this.#leases) {
      for (let i = 0; i < count; i++) this.#options.slabs.release(id);
    }
    this.#leases.clear();
    const ends = [...this.#streams.values(), ...this.#owners.values()];
    this.#streams.clear();
    this.#owners.clear();
    for (const end of ends) end.onThreadLost(error);
    for (const callback of this.#afterInput.splice(0)) callback();
  }
}
