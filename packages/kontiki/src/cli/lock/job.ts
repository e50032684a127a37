import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { runningProcesses } from './process-table.js';

const POLL_MS = 100;
/** SIGKILL is repeated at this interval, since the job may keep starting processes. */
const KILL_MS = 1_000;
/** Some programs send a signal twice at once; only a repeat after this long is deliberate. */
const REPEAT_MS = 1_000;

/** Whether this process has a controlling terminal, which sends signals and does job control. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r+'));
    return true;
  } catch {
    return false;
  }
}

/**
 * A command and all its descendants. It runs in its own process group, which is signalled as a
 * whole. On a terminal it stays in this process's group so that Ctrl-C and Ctrl-Z reach it, and its
 * processes are found through their parent ids.
 */
export class Job {
  /** The exit status, as a shell reports it. Rejects if the program cannot be started. */
  readonly status: Promise<number>;
  readonly #child: ChildProcess;
  readonly #isOnTerminal: boolean;
  readonly #processes: typeof runningProcesses;
  /**
   * The start times of the processes seen in the last poll, by id. They stay part of the job after
   * their parents exit.
   */
  #seen: ReadonlyMap<number, string> = new Map();
  #killing: NodeJS.Timeout | undefined;
  #firstSignalMs: number | undefined;

  constructor(
    [program = '', ...args]: readonly string[],
    env: NodeJS.ProcessEnv,
    isOnTerminal = process.platform === 'win32' || hasTerminal(),
    processes = runningProcesses,
  ) {
    this.#processes = processes;
    this.#isOnTerminal = isOnTerminal;
    this.#child = spawn(program, args, { stdio: 'inherit', env, detached: !isOnTerminal });
    this.status = new Promise((resolve, reject) => {
      // Errors after the spawn are failed signals, for example to another user's process.
      this.#child.on('error', (error) => {
        if (this.#child.pid === undefined) reject(error);
      });
      this.#child.on('exit', (code, signal) =>
        resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal])),
      );
    });
  }

  /** Resolves when all processes of the job have exited. */
  async ended(): Promise<void> {
    while (this.#running().size > 0) await sleep(POLL_MS);
    clearTimeout(this.#killing);
  }

  /** Forwards a signal that this process received; a deliberate repeat kills the job. */
  passOn(signal: NodeJS.Signals): void {
    // The terminal has already sent it to the whole process group.
    if (this.#isOnTerminal && (signal === 'SIGINT' || signal === 'SIGQUIT')) return;
    this.#firstSignalMs ??= performance.now();
    if (performance.now() - this.#firstSignalMs > REPEAT_MS) this.#kill();
    else this.#signal(signal);
  }

  /** Sends SIGTERM, and SIGKILL after `withinMs`. */
  end(withinMs: number): void {
    this.#signal('SIGTERM');
    this.#killing ??= setTimeout(() => this.#kill(), withinMs);
  }

  #kill(): void {
    clearTimeout(this.#killing);
    this.#signal('SIGKILL');
    this.#killing = setTimeout(() => this.#kill(), KILL_MS);
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    // A process that left the group is left to its parent to stop.
    if (!this.#isOnTerminal && signal !== 'SIGKILL') {
      send(-pid, signal);
      return;
    }
    // List the processes before signalling: orphans get a new parent.
    const running = this.#running();
    this.#child.kill(signal);
    for (const id of running) if (id !== pid) send(id, signal);
  }

  #running(): ReadonlySet<number> {
    const processes = this.#processes();
    const known = new Set(this.#seen.keys());
    // Process ids may have been reused since the last poll.
    for (const { id, startedAt } of processes) {
      if (this.#seen.get(id) !== startedAt) known.delete(id);
    }
    const { pid, exitCode, signalCode } = this.#child;
    if (pid !== undefined && exitCode === null && signalCode === null) known.add(pid);
    const running = new Map<number, string>();
    let before = -1;
    while (running.size > before) {
      before = running.size;
      for (const { id, parentId, groupId, startedAt } of processes) {
        const isInGroup = !this.#isOnTerminal && groupId === pid;
        const isKnown = known.has(id) || known.has(parentId);
        if (isInGroup || isKnown || running.has(parentId)) running.set(id, startedAt);
      }
    }
    this.#seen = running;
    return new Set(running.keys());
  }
}

function send(id: number, signal: NodeJS.Signals): void {
  try {
    process.kill(id, signal);
  } catch {
    // The process has exited, or belongs to another user.
  }
}
