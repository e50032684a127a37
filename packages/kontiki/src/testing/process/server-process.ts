import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { KontikiError, messageOf } from '../../common/errors.js';

/** Options of `ServerProcess.start`. */
export interface ServerProcessOptions {
  /** Name of the server, for errors. */
  readonly id: string;
  /** Arguments for the Node binary: the script and its arguments. */
  readonly arguments: readonly string[];
  /** The file that the server's standard error is appended to. */
  readonly logPath: string;
  /** How long the server may take to print its ready line. */
  readonly readyTimeoutMs: number;
  /** Lets the server outlive the current process once `release` is called. Default: false. */
  readonly detached?: boolean;
  /** Variables added to the environment inherited from the current process. */
  readonly environment?: Readonly<Record<string, string>>;
}

/**
 * A server process failed to start or did not exit cleanly.
 *
 * What to do: read the tail of the server's log in the message.
 */
export class ServerProcessError extends KontikiError {
  readonly code = 'KONTIKI_TESTING_SERVER_PROCESS';
}

/** How a process exited. */
export interface ProcessExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

const READY = 'ready ';
const LOG_TAIL_BYTES = 2_000;

/** Signals that, unless handled, terminate a process without an `exit` event. */
const DEADLY: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGTERM'];

/** Child processes to kill when this process exits (impossible if it gets SIGKILL). */
const running = new Set<ChildProcess>();
let guarded = false;

function killAll(): void {
  for (const one of running) one.kill('SIGKILL');
}

function guard(child: ChildProcess): void {
  running.add(child);
  child.once('exit', () => running.delete(child));
  if (guarded) return;
  guarded = true;
  process.once('exit', killAll);
  for (const signal of DEADLY) {
    const onSignal = (): void => {
      // Another listener exists, and decides whether this process exits.
      if (process.listenerCount(signal) > 1) return;
      killAll();
      process.off(signal, onSignal);
      process.kill(process.pid, signal);
    };
    // Run first, because a `once` listener is removed as soon as it is called.
    process.prependListener(signal, onSignal);
  }
}

/** A `kontiki server` child process. */
export class ServerProcess {
  readonly id: string;
  readonly pid: number;
  /** Resolves when the process has exited. */
  readonly exited: Promise<ProcessExit>;
  readonly #child: ChildProcess;
  readonly #logPath: string;
  #exit: ProcessExit | undefined;
  #endWanted = false;

  private constructor(id: string, child: ChildProcess, pid: number, logPath: string) {
    this.id = id;
    this.#logPath = logPath;
    this.pid = pid;
    this.#child = child;
    this.exited = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        this.#exit = { code, signal };
        resolve(this.#exit);
      });
    });
  }

  /**
   * Starts a server and waits for its ready line. If the server exits or times out, rejects with
   * the tail of its log and leaves no process behind.
   */
  static async start(options: ServerProcessOptions): Promise<ServerProcess> {
    const server = await ServerProcess.spawn(options);
    await server.ready(options.readyTimeoutMs);
    return server;
  }

  /** Starts a server without waiting for its ready line. Rejects when there is no such program. */
  static async spawn(options: ServerProcessOptions): Promise<ServerProcess> {
    const log = openSync(options.logPath, 'a');
    const child = spawn(process.execPath, [...options.arguments], {
      stdio: ['ignore', 'pipe', log],
      detached: options.detached ?? false,
      env: { ...process.env, ...options.environment },
    });
    closeSync(log);
    guard(child);
    await new Promise<void>((resolve, reject) => {
      child.once('spawn', resolve);
      child.once('error', reject);
    });
    return new ServerProcess(options.id, child, child.pid ?? -1, options.logPath);
  }

  /** Waits for the ready line of a newly spawned server. Fails as `start` does. */
  async ready(timeoutMs: number): Promise<void> {
    try {
      await this.#ready(timeoutMs);
    } catch (error) {
      await this.kill();
      throw new ServerProcessError(
        `${this.id}: ${messageOf(error)}; its log ends with:\n${this.logTail}`,
      );
    }
  }

  get isRunning(): boolean {
    return this.#exit === undefined;
  }

  /** Whether the process exited unexpectedly. */
  get hasFailed(): boolean {
    return !this.isRunning && !this.#endWanted;
  }

  /** An error that describes how the process exited, with the tail of its log. */
  get failure(): ServerProcessError {
    const { code, signal } = this.#exit ?? { code: null, signal: null };
    return new ServerProcessError(
      `server ${this.id} ended with ${signal ?? code}; its log ends with:\n${this.logTail}`,
    );
  }

  /** The tail of the server's log. */
  get logTail(): string {
    return readFileSync(this.#logPath, 'utf8').slice(-LOG_TAIL_BYTES);
  }

  /** The server's whole log. */
  get log(): string {
    return readFileSync(this.#logPath, 'utf8');
  }

  /** Suspends the process (SIGSTOP), as if its machine had frozen, until `resume`. */
  suspend(): void {
    this.#child.kill('SIGSTOP');
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }

  /** Kills the process, as a crash would, and waits until it has exited. */
  async kill(): Promise<ProcessExit> {
    if (this.isRunning) {
      this.#endWanted = true;
      this.#child.kill('SIGKILL');
    }
    return this.exited;
  }

  /**
   * Stops the server gracefully. Rejects if it exits with a non-zero code, or if it does not exit
   * in time and has to be killed. Windows has no signals, so there it ends at once.
   */
  async stop(timeoutMs: number): Promise<void> {
    if (this.isRunning) {
      this.#endWanted = true;
      this.#child.kill('SIGTERM');
    }
    const exit = await new Promise<ProcessExit | undefined>((resolve) => {
      const timer = setTimeout(() => resolve(undefined), timeoutMs);
      void this.exited.then((value) => {
        clearTimeout(timer);
        resolve(value);
      });
    });
    if (exit === undefined) {
      await this.kill();
      throw new ServerProcessError(`${this.id} did not close within ${timeoutMs} ms`);
    }
    const isEndedByUs = process.platform === 'win32' && exit.signal === 'SIGTERM';
    if (exit.code !== 0 && !isEndedByUs) {
      throw new ServerProcessError(`${this.id} ended with ${exit.code ?? exit.signal}`);
    }
  }

  /** Lets the current process exit while the server keeps running. Requires `detached`. */
  release(): void {
    running.delete(this.#child);
    this.#child.stdout?.destroy();
    this.#child.unref();
  }

  #ready(timeoutMs: number): Promise<void> {
    const { stdout } = this.#child;
    if (stdout === null) throw new Error('its output is not connected');
    const lines = createInterface({ input: stdout });
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`not ready within ${timeoutMs} ms`)),
        timeoutMs,
      );
      lines.on('line', (line) => {
        if (!line.startsWith(READY)) return;
        clearTimeout(timer);
        resolve();
      });
      void this.exited.then(({ code, signal }) => {
        clearTimeout(timer);
        reject(new Error(`ended with ${code ?? signal}`));
      });
    });
  }
}
