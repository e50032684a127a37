import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type ProcessUsage, readProcessUsage } from 'kontiki/testing';
import type { Request, ServerSetup, ServerStatus } from './messages.js';

const PROGRAM = fileURLToPath(new URL('./server.js', import.meta.url));

/** One server process of the groups benchmark. It exits when this process does. */
export class Member {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown[]>;

  private constructor(child: ChildProcess) {
    this.#child = child;
    this.#exited = once(child, 'exit');
  }

  /** Starts it; resolves when it serves. `nodeOptions` are for its Node. */
  static async start(setup: ServerSetup, nodeOptions: readonly string[]): Promise<Member> {
    const execArgv = ['--expose-gc', ...nodeOptions];
    const member = new Member(fork(PROGRAM, [], { execArgv, stdio: 'inherit' }));
    member.#child.send(setup);
    await member.#next();
    return member;
  }

  /** Undefined except on Linux. */
  get usage(): ProcessUsage | undefined {
    return readProcessUsage(this.#pid);
  }

  /** Threads and open descriptors; 0 except on Linux. */
  get counts(): { readonly threads: number; readonly descriptors: number } {
    const entries = (name: string): number => {
      try {
        return readdirSync(`/proc/${this.#pid}/${name}`).length;
      } catch {
        return 0;
      }
    };
    return { threads: entries('task'), descriptors: entries('fd') };
  }

  async ask(request: Request): Promise<ServerStatus> {
    this.#child.send(request);
    return (await this.#next()) as ServerStatus;
  }

  /** Closes the server. Rejects unless its process then exits with 0. */
  async stop(): Promise<void> {
    this.#child.send('stop');
    const [code] = await this.#exited;
    if (code !== 0) throw new Error(`a server exited with ${String(code)}`);
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  get #pid(): number {
    return this.#child.pid ?? -1;
  }

  #next(): Promise<unknown> {
    const message = once(this.#child, 'message').then(([first]) => first as unknown);
    const ended = this.#exited.then(([code]) => {
      throw new Error(`a server exited with ${String(code)}`);
    });
    return Promise.race([message, ended]);
  }
}
