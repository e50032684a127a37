import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { Timer, Timers } from 'kontiki';
import { loanOf, MessagePool } from 'kontiki/internal';
import { StoreError } from '../../model/errors.js';
import { asBuffer } from '../../proto/wire.js';
import type { S3Settings } from '../settings.js';
import { type DigestName, type Digests, digestsOf } from './digests.js';
import type { HashReply, HashRequest } from './hash-worker.js';

const SLAB_BYTES = 512 * 1024;
/** Beyond this many bodies at a time, small slabs are enough to keep the threads busy. */
const MANY_JOBS = 16;
const SMALL_SLAB_BYTES = 64 * 1024;
/** How far the hashing of one body may fall behind its transfer. */
const SLABS_IN_FLIGHT = 3;

/** Hashes one body, which it gathers in slabs of shared memory. */
export interface HashJob {
  /** The bytes of the current slab, lent until `nextSlab` or `release`. */
  readonly slab: Uint8Array;
  readonly isFull: boolean;
  /** Copies as many of the bytes as the slab takes, and returns their number. */
  add(bytes: Uint8Array): number;
  /** Starts to hash the full slab, and returns it. */
  hashSlab(): Uint8Array;
  /** Follows `hashSlab`; waits while the thread is behind. */
  nextSlab(): Promise<void>;
  /** Includes the current slab. */
  digest(): Promise<Digests>;
  /** Must be called in the end, whether or not `digest` was. */
  release(): void;
}

export interface HashThread {
  /** The number of jobs that use it. */
  jobs: number;
  readonly failure: Error | undefined;
  /** Resolves with the error if the thread fails, because not every reply is awaited. */
  send(request: HashRequest): Promise<HashReply | Error>;
  stop(): Promise<void>;
}

class WorkerThread implements HashThread {
  jobs = 0;
  failure: Error | undefined;
  readonly #worker = new Worker(new URL('./hash-worker.js', import.meta.url), {
    execArgv: [],
    resourceLimits: { maxYoungGenerationSizeMb: 2 },
  });
  readonly #waiters: ((reply: HashReply | Error) => void)[] = [];

  constructor() {
    this.#worker.on('message', (reply: HashReply) => this.#waiters.shift()?.(reply));
    this.#worker.on('error', (cause) => this.#fail(cause));
    this.#worker.on('exit', () => this.#fail(undefined));
  }

  send(request: HashRequest): Promise<HashReply | Error> {
    if (this.failure !== undefined) return Promise.resolve(this.failure);
    this.#worker.postMessage(request);
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
  }

  #fail(cause: unknown): void {
    this.failure ??= new StoreError('Internal', 'a hash thread has stopped', { cause });
    for (const waiter of this.#waiters.splice(0)) waiter(this.failure);
  }
}

interface JobDependencies {
  /** The least busy thread, with this job counted. */
  assignThread(): HashThread;
  readonly slabBytes: number;
  readonly slabs: MessagePool;
  onRelease(): void;
}

class ThreadJob implements HashJob {
  readonly #id: number;
  readonly #names: readonly DigestName[];
  readonly #pool: JobDependencies;
  readonly #replies: Promise<HashReply | Error>[] = [];
  #thread: HashThread | undefined;
  #slab: Buffer | undefined;
  #filled = 0;
  #isEnded = false;

  constructor(id: number, names: readonly DigestName[], pool: JobDependencies) {
    this.#id = id;
    this.#names = names;
    this.#pool = pool;
  }

  get slab(): Uint8Array {
    return this.#slab?.subarray(0, this.#filled) ?? new Uint8Array();
  }

  get isFull(): boolean {
    return this.#filled === this.#pool.slabBytes;
  }

  add(bytes: Uint8Array): number {
    const { slabs, slabBytes } = this.#pool;
    this.#slab ??= asBuffer(slabs.lend(slabBytes) ?? new Uint8Array(slabBytes));
    const count = Math.min(bytes.length, slabBytes - this.#filled);
    // Into shared memory, `copy` and `set` go byte by byte unless both sides are aligned.
    this.#slab.fill(bytes, this.#filled, this.#filled + count);
    this.#filled += count;
    return count;
  }

  hashSlab(): Uint8Array {
    this.#replies.push(this.#send(this.slab, false));
    return this.slab;
  }

  async nextSlab(): Promise<void> {
    this.#dropSlab();
    if (this.#replies.length < SLABS_IN_FLIGHT) return;
    const reply = await this.#replies.shift();
    if (reply instanceof Error) throw reply;
  }

  async digest(): Promise<Digests> {
    if (this.#thread === undefined) return digestsOf(this.#names, this.slab);
    const reply = await this.#send(this.slab, true);
    if (reply instanceof Error) throw reply;
    const values = reply.map((hex) => Buffer.from(hex, 'hex'));
    return Object.fromEntries(this.#names.map((name, index) => [name, values[index]]));
  }

  release(): void {
    if (this.#thread !== undefined) {
      if (!this.#isEnded) void this.#send(new Uint8Array(), true);
      this.#thread.jobs--;
    }
    this.#dropSlab();
    this.#pool.onRelease();
  }

  #dropSlab(): void {
    loanOf(this.#slab)?.release();
    this.#slab = undefined;
    this.#filled = 0;
  }

  #send(bytes: Uint8Array, isLast: boolean): Promise<HashReply | Error> {
    this.#thread ??= this.#pool.assignThread();
    this.#isEnded = isLast;
    const loan = loanOf(bytes)?.retain();
    const reply = this.#thread.send({ jobId: this.#id, names: this.#names, bytes, isLast });
    return reply.finally(() => loan?.release());
  }
}

/** Hashes large bodies beside their transfer, in threads that exist only while they are needed. */
export class HashPool {
  readonly #settings: Pick<S3Settings, 'maxHashThreads' | 'hashThreadIdleMs'>;
  readonly #timers: Timers;
  readonly #slabs: MessagePool;
  readonly #startThread: () => HashThread;
  #threads: HashThread[] = [];
  #lastJobId = 0;
  #jobs = 0;
  #idleTimer: Timer | undefined;
  #isClosed = false;

  constructor(
    settings: Pick<S3Settings, 'maxHashThreads' | 'hashThreadIdleMs'>,
    timers: Timers,
    startThread = (): HashThread => new WorkerThread(),
  ) {
    this.#startThread = startThread;
    this.#settings = settings;
    this.#timers = timers;
    this.#slabs = new MessagePool(timers, true);
  }

  get threadCount(): number {
    return this.#threads.length;
  }

  start(names: readonly DigestName[]): HashJob {
    this.#idleTimer?.cancel();
    this.#jobs++;
    return new ThreadJob(++this.#lastJobId, names, {
      assignThread: () => this.#assignThread(),
      slabBytes: this.#jobs > MANY_JOBS ? SMALL_SLAB_BYTES : SLAB_BYTES,
      slabs: this.#slabs,
      onRelease: () => this.#onRelease(),
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#idleTimer?.cancel();
    await this.#stopThreads();
  }

  #assignThread(): HashThread {
    if (this.#isClosed) throw new StoreError('Closed', 'the S3 gateway is closed');
    this.#threads = this.#threads.filter(({ failure }) => failure === undefined);
    const maxThreads = Math.min(this.#settings.maxHashThreads, availableParallelism());
    let [thread] = this.#threads.sort((left, right) => left.jobs - right.jobs);
    if (thread === undefined || (thread.jobs > 0 && this.#threads.length < maxThreads)) {
      thread = this.#startThread();
      this.#threads.push(thread);
    }
    thread.jobs++;
    return thread;
  }

  #onRelease(): void {
    if (--this.#jobs > 0 || this.#isClosed) return;
    const stop = (): void => void this.#stopThreads();
    this.#idleTimer = this.#timers.schedule(this.#settings.hashThreadIdleMs, stop, true);
  }

  async #stopThreads(): Promise<void> {
    await Promise.all(this.#threads.splice(0).map((thread) => thread.stop()));
  }
}
