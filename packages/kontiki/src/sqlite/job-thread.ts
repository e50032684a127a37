import { Worker } from 'node:worker_threads';
import { entryPoint } from '../rpc/threads/entry-point.js';
import { createDeferred, type Deferred } from '../runtime/deferred.js';
import type { Driver } from './driver.js';
import type { Jobs } from './jobs.js';

export interface ThreadData {
  readonly location: string;
  readonly path: string;
  /** One integer in shared memory, which a long job polls. */
  readonly isAborted: Int32Array;
}

export interface JobRequest {
  readonly name: keyof Jobs;
  readonly argument: string;
}

export type JobReply =
  | { readonly result: unknown }
  | { readonly message: string; readonly code: string | undefined };

/** Runs `Jobs` in order. It is never terminated, since that is not safe within a driver's call. */
export class JobThread {
  readonly #worker: Worker;
  readonly #isAborted = new Int32Array(new SharedArrayBuffer(4));
  readonly #waiting: Deferred<unknown>[] = [];
  readonly #exited = createDeferred();
  #ended: Error | undefined;
  #closing: Promise<void> | undefined;

  constructor({ location }: Driver, path: string) {
    const workerData: ThreadData = { location, path, isAborted: this.#isAborted };
    this.#worker = new Worker(entryPoint(new URL('./worker-main.js', import.meta.url)), {
      name: 'kontiki-sqlite',
      workerData,
      // The main thread has printed any warning about the driver.
      env: { ...process.env, NODE_NO_WARNINGS: '1' },
      resourceLimits: { maxYoungGenerationSizeMb: 4 },
    });
    this.#worker.on('message', (reply: JobReply) => {
      const waiting = this.#waiting.shift();
      if ('result' in reply) waiting?.resolve(reply.result);
      else waiting?.reject(Object.assign(new Error(reply.message), { code: reply.code }));
    });
    this.#worker.on('error', (error) => {
      this.#ended = error;
    });
    this.#worker.on('exit', () => {
      this.#ended ??= new Error('the thread of the database has ended');
      for (const waiting of this.#waiting.splice(0)) waiting.reject(this.#ended);
      this.#exited.resolve();
    });
  }

  run<Name extends keyof Jobs>(
    name: Name,
    argument = '',
  ): Promise<Awaited<ReturnType<Jobs[Name]>>> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    const waiting = createDeferred<Awaited<ReturnType<Jobs[Name]>>>();
    this.#waiting.push(waiting);
    this.#worker.postMessage({ name, argument } satisfies JobRequest);
    return waiting.promise;
  }

  /** Makes a copy or a digest fail soon. */
  readonly abort = (): void => void Atomics.store(this.#isAborted, 0, 1);

  close(): Promise<void> {
    this.abort();
    this.#closing ??= this.run('close').finally(() => this.#exited.promise);
    return this.#closing;
  }
}
