import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { readProcessUsage } from 'kontiki/testing';

/** What a program says on its standard output: a line of JSON. */
export interface ProgramEvent {
  readonly event: string;
  readonly [field: string]: unknown;
}

export interface ProgramOptions {
  /** For errors. */
  readonly name: string;
  readonly command: string;
  readonly arguments: readonly string[];
  /** Its standard error goes there. */
  readonly logPath: string;
}

const LOG_TAIL_BYTES = 1_500;
/** Servers print this word, and the programs of this benchmark an event. */
const READY = 'ready ';

/** Lets the threads of Node programs be told apart; others do not look at it. */
const NAME_THREADS = `--import=${new URL('../name-thread.js', import.meta.url).href}`;

/** Programs that must not outlive this process, however it ends. */
const running = new Set<ChildProcess>();
/** Ends of what was started by other means. */
const others = new Set<() => void>();
process.once('exit', killPrograms);

/** Ends all programs at once; whoever waits for one is told. */
export function killPrograms(): void {
  for (const child of running) child.kill('SIGKILL');
  for (const kill of others) kill();
}

/** Has `killPrograms` end something else as well, until the result is disposed of. */
export function killAtEnd(kill: () => void): Disposable {
  others.add(kill);
  return { [Symbol.dispose]: () => void others.delete(kill) };
}

interface Waiter {
  readonly name: string;
  readonly resolve: (event: ProgramEvent) => void;
}

/** A server or a client in a process of its own, which says in events how far it is. */
export class Program {
  readonly name: string;
  readonly #child: ChildProcess;
  readonly #logPath: string;
  readonly #events: ProgramEvent[] = [];
  #waiter: Waiter | undefined;
  /** Told what a client under load says about once a second: its answers a second. */
  onProgress: ((perSecond: number) => void) | undefined;
  /** Resolves with the reason when it has ended. */
  readonly ended: Promise<string>;

  constructor(options: ProgramOptions) {
    this.name = options.name;
    this.#logPath = options.logPath;
    const log = openSync(options.logPath, 'a');
    const { NODE_OPTIONS: given = '' } = process.env;
    this.#child = spawn(options.command, [...options.arguments], {
      stdio: ['pipe', 'pipe', log],
      env: { ...process.env, NODE_OPTIONS: `${given} ${NAME_THREADS}`.trim() },
    });
    closeSync(log);
    running.add(this.#child);
    this.ended = new Promise((resolve) => {
      this.#child.once('error', (error) => resolve(error.message));
      this.#child.once('exit', (code, signal) => resolve(`ended with ${code ?? signal}`));
    });
    void this.ended.then(() => running.delete(this.#child));
    // A program that is gone is found out by `ended`.
    this.#child.stdin?.on('error', () => undefined);
    const { stdout } = this.#child;
    if (stdout !== null) createInterface({ input: stdout }).on('line', (line) => this.#take(line));
  }

  get pid(): number {
    return this.#child.pid ?? -1;
  }

  /** What it has used so far. */
  get cpuSeconds(): number {
    return readProcessUsage(this.pid)?.cpuSeconds ?? 0;
  }

  /** Writes a line to its standard input. */
  send(line: string): void {
    this.#child.stdin?.write(`${line}\n`);
  }

  /** Waits for an event; those before it are dropped. Rejects when it ends or takes too long. */
  async event(name: string, timeoutMs: number): Promise<ProgramEvent> {
    let timer: NodeJS.Timeout | undefined;
    try {
      return await Promise.race([
        this.#next(name),
        this.ended.then((reason) => this.#fail(reason)),
        new Promise<never>((_resolve, reject) => {
          const late = () => reject(new Error(`${this.name} said no ${name} for ${timeoutMs} ms`));
          timer = setTimeout(late, timeoutMs);
        }),
      ]);
    } finally {
      clearTimeout(timer);
      this.#waiter = undefined;
    }
  }

  /** Ends it at once. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }

  #fail(reason: string): never {
    const log = readFileSync(this.#logPath, 'utf8').slice(-LOG_TAIL_BYTES);
    throw new Error(`${this.name} ${reason}; its log ends with:\n${log}`);
  }

  #next(name: string): Promise<ProgramEvent> {
    return new Promise((resolve) => {
      this.#waiter = { name, resolve };
      this.#deliver();
    });
  }

  #take(line: string): void {
    if (line.startsWith(READY)) this.#events.push({ event: 'ready' });
    else if (line.startsWith('{')) this.#takeEvent(JSON.parse(line) as ProgramEvent);
    this.#deliver();
  }

  #takeEvent(event: ProgramEvent): void {
    if (event.event === 'progress') this.onProgress?.(Number(event['perSecond']));
    else this.#events.push(event);
  }

  #deliver(): void {
    const waiter = this.#waiter;
    if (waiter === undefined) return;
    const at = this.#events.findIndex(({ event }) => event === waiter.name);
    if (at < 0) return;
    const [event] = this.#events.splice(0, at + 1).slice(-1);
    if (event !== undefined) waiter.resolve(event);
  }
}
