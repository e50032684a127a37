import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { StoreError } from '../model/errors.js';

/** The `kontiki-objectstore` command, a script for Node. */
export const COMMAND_PATH = fileURLToPath(
  new URL('../../bin/kontiki-objectstore.cjs', import.meta.url),
);

/** Where a node's process keeps its data and listens, and how it is started. */
export interface NodeProcessOptions {
  /** The node's `--dir`, which stays when the process ends. */
  readonly directory: string;
  /** The first of nine free ports; see `reservePorts`. */
  readonly port: number;
  /** Further flags of `kontiki-objectstore start`. */
  readonly args?: readonly string[] | undefined;
  /** Environment variables that add to those of this process, or override them. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Gets each line of the node's log. */
  readonly onLog?: ((line: string) => void) | undefined;
}

const KEPT_LINES = 200;
/** After the six cluster ports and the one for metrics. */
const S3_PORT_OFFSET = 7;

/** A node in a process of its own, which can be killed and started again. It ends with this one. */
export class NodeProcess {
  /** The node's `--dir`, which is the same at every start. */
  readonly directory: string;
  /** The first of its six cluster ports. */
  readonly port: number;
  /** `127.0.0.1:PORT`, for `ObjectStore.connect`, `--peers` and `--join`. */
  readonly address: string;
  /** The port of its S3 gateway, which is `port` + 7. */
  readonly s3Port: number;
  /** The last lines of its log, over all starts. */
  readonly log: string[] = [];
  /** What it printed when it last became ready. */
  ready: Readonly<Record<string, unknown>> | undefined;
  readonly #options: NodeProcessOptions;
  #child: ChildProcess | undefined;
  #exit: Promise<number | NodeJS.Signals | undefined> = Promise.resolve(undefined);

  constructor(options: NodeProcessOptions) {
    this.#options = options;
    this.directory = options.directory;
    this.port = options.port;
    this.address = `127.0.0.1:${options.port}`;
    this.s3Port = options.port + S3_PORT_OFFSET;
  }

  /** Undefined unless it runs. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** The exit status or the signal of the latest start. */
  get exit(): Promise<number | NodeJS.Signals | undefined> {
    return this.#exit;
  }

  /** Resolves to what the node prints when it is ready. Rejects with its log if it exits first. */
  start(args: readonly string[] = []): Promise<Readonly<Record<string, unknown>>> {
    if (this.#child !== undefined) throw new StoreError('InvalidArgument', `${this.address} runs`);
    const own = ['--dir', this.directory, '--port', this.port, '--s3-port', this.s3Port, '--json'];
    own.push('--console-port', 0);
    const all = [COMMAND_PATH, 'start', ...own.map(String), ...(this.#options.args ?? []), ...args];
    const child = spawn(process.execPath, all, {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...process.env, ...this.#options.env },
    });
    this.#child = child;
    this.#exit = new Promise((resolve) => {
      child.once('error', (error) => this.#note(error.message));
      child.once('close', (code, signal) => {
        this.#child = undefined;
        resolve(code ?? signal ?? undefined);
      });
    });
    if (child.stderr) createInterface(child.stderr).on('line', (line) => this.#note(line));
    return new Promise((resolve, reject) => {
      if (child.stdout) {
        createInterface(child.stdout).on('line', (line) => {
          if (!line.startsWith('{"id"')) return;
          this.ready = JSON.parse(line);
          resolve(this.ready ?? {});
        });
      }
      void this.#exit.then((status) => {
        const what = `the node ${this.address} ended with ${status} before it was ready`;
        reject(new StoreError('Unavailable', [what, ...this.log.slice(-20)].join('\n')));
      });
    });
  }

  /** Sends a signal, such as SIGSTOP or SIGCONT, if it runs. */
  signal(name: NodeJS.Signals): void {
    this.#child?.kill(name);
  }

  /** Ends the process with SIGKILL, as a crash would, and resolves when it has exited. */
  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.#exit;
  }

  /** Shuts it down gracefully, and resolves to its exit status. */
  stop(): Promise<number | NodeJS.Signals | undefined> {
    if (process.platform !== 'win32') this.signal('SIGCONT');
    this.signal('SIGTERM');
    return this.#exit;
  }

  #note(line: string): void {
    if (this.log.push(line) > KEPT_LINES) this.log.shift();
    this.#options.onLog?.(line);
  }
}
