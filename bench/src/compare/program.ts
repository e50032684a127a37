import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

/** A line of JSON on a program's standard output. */
export interface ProgramEvent {
  readonly event: string;
  readonly [field: string]: unknown;
}

export interface ProgramOptions {
  /** For error messages. */
  readonly name: string;
  readonly command: string;
  readonly arguments: readonly string[];
  /** Where its standard error goes. */
  readonly logPath: string;
  /** Default: that of this process. */
  readonly cwd?: string;
}

const LOG_TAIL_BYTES = 1_500;

/** Programs must not outlive this process. */
const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

interface Waiter {
  readonly name: string;
  readonly resolve: (event: ProgramEvent) => void;
}

/** A server or client process that reports its progress in events. */
export class Program {
  readonly name: string;
  /** Resolves with the reason when the process has exited. */
  readonly ended: Promise<string>;
  /** Receives the request rate, which a client under load reports about once a second. */
  onProgress: ((perSecond: number) => void) | undefined;
  readonly #child: ChildProcess;
  readonly #logPath: string;
  readonly #events: ProgramEvent[] = [];
  #waiter: Waiter | undefined;

  constructor(options: ProgramOptions) {
    this.name = options.name;
    this.#logPath = options.logPath;
    const log = openSync(options.logPath, 'a');
    this.#child = spawn(options.command, [...options.arguments], {
      stdio: ['pipe', 'pipe', log],
      cwd: options.cwd,
    });
    closeSync(log);
    running.add(this.#child);
    this.ended = new Promise((resolve) => {
      this.#child.once('error', (error) => resolve(`did not start: ${error.message}`));
      this.#child.once('close', (code, signal) => resolve(`exited with ${code ?? signal}`));
    });
    void this.ended.then(() => running.delete(this.#child));
    // A broken pipe means that the process is gone, which `ended` reports.
    this.#child.stdin?.on('error', () => undefined);
    const { stdout } = this.#child;
    if (stdout !== null) createInterface({ input: stdout }).on('line', (line) => this.#take(line));
  }

  get pid(): number {
    return this.#child.pid ?? -1;
  }

  /** Writes a line to its standard input. */
  send(line: string): void {
    this.#child.stdin?.write(`${line}\n`);
  }

  /** Waits for an event, dropping earlier ones. Rejects on a timeout or if the process exits. */
  async event(name: string, timeoutMs: number): Promise<ProgramEvent> {
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<string>((resolve) => {
      timer = setTimeout(resolve, timeoutMs, `did not report "${name}" within ${timeoutMs} ms`);
    });
    try {
      const outcome = await Promise.race([this.#next(name), this.ended, timeout]);
      if (typeof outcome === 'string') throw this.#error(outcome);
      return outcome;
    } finally {
      clearTimeout(timer);
      this.#waiter = undefined;
    }
  }

  /** Rejects when the process exits. */
  async failure(): Promise<never> {
    throw this.#error(await this.ended);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }

  #error(reason: string): Error {
    const log = readFileSync(this.#logPath, 'utf8').slice(-LOG_TAIL_BYTES);
    return new Error(`${this.name} ${reason}; its log ends with:\n${log}`);
  }

  #next(name: string): Promise<ProgramEvent> {
    return new Promise((resolve) => {
      this.#waiter = { name, resolve };
      this.#deliver();
    });
  }

  #take(line: string): void {
    if (!line.startsWith('{')) return;
    const event = JSON.parse(line) as ProgramEvent;
    if (event.event === 'progress') this.onProgress?.(Number(event['perSecond']));
    else this.#events.push(event);
    this.#deliver();
  }

  #deliver(): void {
    const waiter = this.#waiter;
    if (waiter === undefined) return;
    const at = this.#events.findIndex(({ event }) => event === waiter.name);
    if (at < 0) return;
    const event = this.#events.splice(0, at + 1).at(-1);
    if (event !== undefined) waiter.resolve(event);
  }
}
