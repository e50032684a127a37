/** The threads that all databases of this process share. */
import { Worker } from 'node:worker_threads';
import { Supervisor } from '../rpc/threads/supervisor.js';
import { createDeferred, type Deferred } from '../runtime/deferred.js';
import type { Driver } from './driver.js';
import type { Jobs } from './jobs.js';
import { THREAD_PROGRAM } from './programs.js';

export interface ThreadData {
  readonly location: string;
  /** One integer in shared memory, which a long job polls. */
  readonly isAborted: Int32Array;
}

export interface JobRequest {
  readonly name: keyof Jobs | 'open';
  readonly argument: string;
}

export type JobReply =
  | { readonly result: unknown }
  | { readonly message: string; readonly code: string | undefined };

/** Runs one of `Jobs`. Await it before the next. */
export type RunJob = <Name extends keyof Jobs>(
  name: Name,
  argument?: string,
) => Promise<Awaited<ReturnType<Jobs[Name]>>>;

/** Commands wait while a digest begins, which must not include the start of a thread. */
const IDLE_MAX = 2;
const THREAD_URL = new URL(`data:text/javascript,${encodeURIComponent(THREAD_PROGRAM)}`);
const idle = new Set<JobThread>();

/** It is never terminated, since that is not safe within a driver's call. */
class JobThread {
  readonly location: string;
  readonly #worker: Worker;
  readonly #supervisor: Supervisor<JobReply>;
  readonly #isAborted = new Int32Array(new SharedArrayBuffer(4));
  #waiting: Deferred<unknown> | undefined;
  #ended: Error | undefined;

  constructor(location: string) {
    this.location = location;
    const workerData: ThreadData = { location, isAborted: this.#isAborted };
    this.#worker = new Worker(THREAD_URL, {
      name: 'kontiki-sqlite',
      workerData,
      // The main thread has printed any warning about the driver.
      env: { ...process.env, NODE_NO_WARNINGS: '1' },
      resourceLimits: { maxYoungGenerationSizeMb: 4 },
    });
    this.#supervisor = new Supervisor(this.#worker, {
      farewell: 'exit',
      onMessage: (reply) => {
        if ('result' in reply) this.#waiting?.resolve(reply.result);
        else this.#waiting?.reject(Object.assign(new Error(reply.message), { code: reply.code }));
      },
      onExit: (error) => this.#end(error ?? new Error('the thread of the database has ended')),
    });
  }

  readonly run = (name: JobRequest['name'], argument = ''): Promise<unknown> => {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    this.#waiting = createDeferred();
    this.#worker.ref();
    this.#worker.postMessage({ name, argument } satisfies JobRequest);
    return this.#waiting.promise;
  };

  readonly abort = (): void => void Atomics.store(this.#isAborted, 0, 1);

  release(): void {
    Atomics.store(this.#isAborted, 0, 0);
    this.#worker.unref();
    if (this.#ended === undefined && idle.size < IDLE_MAX) idle.add(this);
    else this.#supervisor.end();
  }

  #end(error: Error): void {
    this.#ended ??= error;
    this.#waiting?.reject(this.#ended);
    idle.delete(this);
  }
}

function takeThread({ location }: Driver): JobThread {
  const thread = [...idle].find((one) => one.location === location) ?? new JobThread(location);
  idle.delete(thread);
  return thread;
}

/** Starts a thread ahead of its first job, unless one is idle. */
export function prepareThread(driver: Driver): void {
  takeThread(driver).release();
}

/**
 * Lends `work` a thread with a connection to the database. The caller limits how many run at once.
 */
export async function inThread<Result>(
  driver: Driver,
  path: string,
  work: (run: RunJob) => Promise<Result>,
  signal?: AbortSignal,
): Promise<Result> {
  signal?.throwIfAborted();
  const thread = takeThread(driver);
  signal?.addEventListener('abort', thread.abort);
  try {
    await thread.run('open', path);
    return await work(thread.run as RunJob).finally(() => thread.run('close'));
  } finally {
    signal?.removeEventListener('abort', thread.abort);
    thread.release();
  }
}
