import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { SeededRandom } from '../../common/seeded-random.js';
import { join } from '../../storage/paths.js';
import { type MachinePromise, StateMachineCheckError } from './errors.js';
import { MachineHost } from './machine-host.js';
import { removeTree } from './remove-tree.js';
import type { StateMachineSubject } from './subject.js';

/** The context of one run: its seed, directory, machines and failure reporting. */
export class Environment {
  readonly subject: StateMachineSubject;
  readonly seed: number;
  readonly random: SeededRandom;
  readonly settleTimeoutMs: number;
  readonly #directory: string;
  readonly #hosts = new Set<MachineHost>();
  #count = 0;

  private constructor(
    subject: StateMachineSubject,
    seed: number,
    settleTimeoutMs: number,
    directory: string,
  ) {
    this.subject = subject;
    this.seed = seed;
    this.random = new SeededRandom(seed);
    this.settleTimeoutMs = settleTimeoutMs;
    this.#directory = directory;
  }

  static async create(
    subject: StateMachineSubject,
    seed: number,
    settleTimeoutMs: number,
  ): Promise<Environment> {
    const directory = await mkdtemp(join(tmpdir(), 'kontiki-check-'));
    return new Environment(subject, seed, settleTimeoutMs, directory);
  }

  /** Creates and initializes a machine in an empty directory. */
  async newHost(): Promise<MachineHost> {
    const name = `n${this.#count++}`;
    const host = new MachineHost(this, name, join(this.#directory, name));
    this.#hosts.add(host);
    await host.open();
    return host;
  }

  /** Disposes of a host that is no longer needed. */
  async discard(host: MachineHost): Promise<void> {
    await host.end();
    this.#hosts.delete(host);
  }

  /** A random integer from 0 (inclusive) to `limit` (exclusive). */
  below(limit: number): number {
    return Math.floor(this.random.fraction() * limit);
  }

  broken(promise: MachinePromise, index: number, what: string, cause?: unknown): never {
    throw new StateMachineCheckError(promise, index, this.seed, what, cause);
  }

  /** Closes all open machines and deletes all files. */
  async close(): Promise<void> {
    for (const host of this.#hosts) await host.abandon();
    await removeTree(this.#directory);
  }
}
