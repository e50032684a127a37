import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { Timer, Timers } from 'kontiki';
import { StoreError } from '../../model/errors.js';
import type { S3Settings } from '../settings.js';
import { type DigestName, type Digests, digestsOf } from './digests.js';
import type { HashReply, HashRequest } from './hash-worker.js';

const SLAB_BYTES = 512 * 1024;
/** Beyond this many bodies at a time, small slabs are enough to keep the threads busy. */
const MANY_JOBS = 16;
const SMALL_SLAB_BYTES = 64 * 1024;
/** How far the hashing of one body may fall behind its transfer. */
const SLABS_IN_FLIGHT = 3;

/** Hashes one body. */
export interface HashJob {
  /** Copies the bytes; waits while the thread is behind. */
  update(bytes: Uint8Array): Promise<void>;
  digest(): Promise<Digests>;
  /** Must be called in the end, whether or not `digest` was. */
  release(): void;
}

class HashThread {
  /** The number of jobs that use it. */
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

  /** Resolves with the error if the thread fails, because not every reply is awaited. */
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
  readonly freeSlabs: Buffer[];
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

  async update(bytes: Uint8Array): Promise<void> {
    const { freeSlabs, slabBytes } = this.#pool;
    for (let offset = 0; offset < bytes.length; ) {
      this.#slab ??= freeSlabs.pop() ?? Buffer.from(new SharedArrayBuffer(slabBytes));
      const piece = bytes.subarray(offset, offset + slabBytes - this.#filled);
      // Into shared memory, `copy` and `set` go byte by byte unless both sides are aligned.
      this.#slab.fill(piece, this.#filled, this.#filled + piece.length);
      offset += piece.length;
      this.#filled += piece.length;
      if (this.#filled < slabBytes) continue;
      this.#replies.push(this.#send(false));
      if (this.#replies.length < SLABS_IN_FLIGHT) continue;
      const reply = await this.#replies.shift();
      if (reply instanceof Error) throw reply;
    }
  }

  async digest(): Promise<Digests> {
    if (this.#thread === undefined) return digestsOf(this.#names, this.#pending());
    const reply = await this.#send(true);
    if (reply instanceof Error) throw reply;
    const values = reply.map((hex) => Buffer.from(hex, 'hex'));
    return Object.fromEntries(this.#names.map((name, index) => [name, values[index]]));
  }

  release(): void {
    if (this.#thread !== undefined) {
      if (!this.#isEnded) void this.#send(true);
      this.#thread.jobs--;
    }
    if (this.#slab !== undefined) this.#pool.freeSlabs.push(this.#slab);
    this.#slab = undefined;
    this.#pool.onRelease();
  }

  #pending(): Uint8Array {
    return this.#slab?.subarray(0, this.#filled) ?? new Uint8Array();
  }

  async #send(isLast: boolean): Promise<HashReply | Error> {
    const slab = this.#slab;
    const request = { jobId: this.#id, names: this.#names, bytes: this.#pending(), isLast };
    this.#slab = undefined;
    this.#filled = 0;
    this.#isEnded = isLast;
    this.#thread ??= this.#pool.assignThread();
    const reply = await this.#thread.send(request);
    if (slab !== undefined) this.#pool.freeSlabs.push(slab);
    return reply;
  }
}

/** Hashes large bodies beside their transfer, in threads that exist only while they are needed. */
export class HashPool {
  readonly #settings: Pick<S3Settings, 'maxHashThreads' | 'hashThreadIdleMs'>;
  readonly #timers: Pick<Timers, 'schedule'>;
  readonly #large: JobDependencies = {
    assignThread: () => this.#assignThread(),
    slabBytes: SLAB_BYTES,
    freeSlabs: [],
    onRelease: () => this.#onRelease(),
  };
  readonly #small: JobDependencies = { ...this.#large, slabBytes: SMALL_SLAB_BYTES, freeSlabs: [] };
  #threads: HashThread[] = [];
  #lastJobId = 0;
  #jobs = 0;
  #idleTimer: Timer | undefined;
  #isClosed = false;

  constructor(
    settings: Pick<S3Settings, 'maxHashThreads' | 'hashThreadIdleMs'>,
    timers: Pick<Timers, 'schedule'>,
  ) {
    this.#settings = settings;
    this.#timers = timers;
  }

  get threadCount(): number {
    return this.#threads.length;
  }

  start(names: readonly DigestName[]): HashJob {
    this.#idleTimer?.cancel();
    this.#jobs++;
    return new ThreadJob(
      ++this.#lastJobId,
      names,
      this.#jobs > MANY_JOBS ? this.#small : this.#large,
    );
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
      thread = new HashThread();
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
    for (const { freeSlabs } of [this.#large, this.#small]) freeSlabs.length = 0;
    await Promise.all(this.#threads.splice(0).map((thread) => thread.stop()));
  }
}
