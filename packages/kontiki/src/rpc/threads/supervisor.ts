/** Starts, watches and ends a worker thread. Its owner decides whether another takes its place. */
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { messageOf, toError } from '../../common/errors.js';
import { ConnectionError } from '../grpc/errors.js';
import { StallWatch, type StallWatchOptions } from './stall-watch.js';

/**
 * A thread inherits Node's options, and under `--input-type` Node refuses a file as entry point. It
 * does accept one that a data URL imports, which keeps all other options, such as loaders.
 */
function entryPointOf(file: URL): URL {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  if (!/--input[-_]type/.test(flags)) return file;
  const source = `import ${JSON.stringify(file.href)};`;
  return new URL(`data:text/javascript,${encodeURIComponent(source)}`);
}

/** Throws ConnectionError if the system refuses the thread. */
export function startWorker(file: URL, options: WorkerOptions): Worker {
  try {
    return new Worker(entryPointOf(file), options);
  } catch (cause) {
    if (Object(cause).code !== 'ERR_WORKER_INIT_FAILED') throw cause;
    throw new ConnectionError(
      `the system refused a new thread (${messageOf(cause)}). Raise the limit on tasks, such ` +
        'as ulimit -u or TasksMax, or configure fewer threads',
      { cause },
    );
  }
}

export interface Supervision<Message> {
  /**
   * The message at which the thread exits. With one it is never terminated, which the process may
   * not survive within Node's HTTP parser or a native driver.
   */
  readonly farewell?: string;
  /** With it, a thread that stands still is ended. */
  readonly watch?: Pick<StallWatchOptions, 'timers' | 'ask'>;
  onMessage(message: Message): void;
  /** The thread runs no more code. The failure is its first, if it has had any. */
  onExit(failure: Error | undefined): void;
}

let leavingThreads = 0;

/** Node cannot exit while a thread waits for a drive that hangs, and may abort if one spins. */
export const isAnyThreadStuck = (): boolean => leavingThreads > 0;

export class Supervisor<Message> {
  readonly exited: Promise<void>;
  readonly #worker: Worker;
  readonly #farewell: string | undefined;
  readonly #watch: StallWatch | undefined;
  #state: 'running' | 'leaving' | 'exited' = 'running';
  #failure: Error | undefined;

  constructor(worker: Worker, { farewell, watch, onMessage, onExit }: Supervision<Message>) {
    const fail = (error: unknown): void => {
      this.#failure ??= toError(error);
      this.end();
    };
    this.#worker = worker;
    this.#farewell = farewell;
    this.#watch = watch && new StallWatch({ ...watch, worker, onStall: fail });
    worker.on('message', onMessage).on('messageerror', fail);
    worker.on('error', (error) => {
      this.#failure ??= toError(error);
    });
    this.exited = new Promise((resolve) => {
      worker.once('exit', () => {
        if (this.#state === 'leaving') leavingThreads--;
        this.#state = 'exited';
        this.unwatch();
        onExit(this.#failure);
        resolve();
      });
    });
  }

  /** For a thread that is closing, and so answers no more. */
  unwatch(): void {
    this.#watch?.stop();
  }

  /** `onExit` follows, unless the thread is stuck. */
  end(): void {
    if (this.#state !== 'running') return;
    if (this.#farewell === undefined) void this.#worker.terminate();
    else {
      this.#state = 'leaving';
      leavingThreads++;
      this.#worker.postMessage(this.#farewell);
      this.#worker.unref();
    }
  }
}
