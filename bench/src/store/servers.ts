import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { requireLoopbackOnly } from 'kontiki-interop/ozone-servers';
import { Program } from '../compare/program.js';
import type { RoleProcess } from './meter.js';
import { inDirectory } from './workspace.js';

const LOG_TAIL_BYTES = 1500;

/** The processes of another system. They have the network namespace, and so its ports, alone. */
export class Servers {
  readonly directory: string;
  readonly processes: RoleProcess[] = [];
  hasEnded = false;
  readonly #programs: Program[] = [];
  readonly #exited: Promise<never>;
  #onExit: (error: unknown) => void = () => undefined;

  private constructor(directory: string) {
    this.directory = directory;
    this.#exited = new Promise((_, reject) => {
      this.#onExit = reject;
    });
  }

  /** Runs `action`, and cleans up. Rejects as soon as a server exits. */
  static run(parent: string, action: (servers: Servers) => Promise<void>): Promise<void> {
    requireLoopbackOnly();
    return inDirectory(parent, async (directory) => {
      const servers = new Servers(directory);
      try {
        await Promise.race([action(servers), servers.#exited]);
      } catch (error) {
        for (const { name } of servers.#programs) {
          const log = readFileSync(join(directory, `${name}.log`), 'utf8');
          console.error(`The log of ${name} ends with:\n${log.slice(-LOG_TAIL_BYTES)}`);
        }
        throw error;
      } finally {
        servers.hasEnded = true;
        await Promise.all(servers.#programs.map((program) => program.kill()));
      }
    });
  }

  start(role: string, command: string, args: readonly string[]): void {
    const name = `${role} ${this.#programs.length + 1}`;
    const logPath = join(this.directory, `${name}.log`);
    // Ozone unpacks native libraries into its working directory.
    const program = new Program({ name, command, arguments: args, logPath, cwd: this.directory });
    this.#programs.push(program);
    this.processes.push({ role, pid: program.pid });
    program.failure().catch(this.#onExit);
  }
}
