import { InvalidArgumentError } from '../../common/errors.js';
import { ServerProcess, type ServerProcessOptions } from './server-process.js';

/** A server that can be restarted after its process has exited. */
export class RestartableServer {
  readonly id: string;
  readonly #options: ServerProcessOptions;
  #process: ServerProcess | undefined;
  #spawning: Promise<ServerProcess> | undefined;
  /** Called when the process exits unexpectedly. */
  onUnexpectedExit: (error: Error) => void = () => undefined;

  constructor(options: ServerProcessOptions) {
    this.id = options.id;
    this.#options = options;
  }

  /** The last process; undefined before the first start. */
  get lastProcess(): ServerProcess | undefined {
    return this.#process;
  }

  /** The running process. Throws InvalidArgumentError if there is none. */
  get process(): ServerProcess {
    if (!this.isRunning || this.#process === undefined) {
      throw new InvalidArgumentError(`${this.id} is not running`);
    }
    return this.#process;
  }

  get isRunning(): boolean {
    return this.#process?.isRunning === true;
  }

  /**
   * Starts a process and waits until it is ready. Rejects with ServerProcessError, or with
   * InvalidArgumentError if one is already running.
   */
  async start(): Promise<void> {
    if (this.isRunning) throw new InvalidArgumentError(`${this.id} is running`);
    this.#spawning = ServerProcess.spawn(this.#options);
    const process = await this.#spawning;
    this.#process = process;
    void process.exited.then(() => {
      if (process.hasFailed) this.onUnexpectedExit(process.failure);
    });
    await process.ready(this.#options.readyTimeoutMs);
  }

  /** Kills the running or starting process, if any, as a crash would. */
  async kill(): Promise<void> {
    await this.#spawning?.then((process) => process.kill());
  }

  /** Stops the process gracefully, if it is running. Rejects as `ServerProcess.stop` does. */
  async stop(timeoutMs: number): Promise<void> {
    if (this.isRunning) await this.process.stop(timeoutMs);
  }

  /** Lets the current process exit while the server keeps running. */
  release(): void {
    this.#process?.release();
  }
}
