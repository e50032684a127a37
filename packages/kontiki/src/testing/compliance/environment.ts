import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SeededRandom } from '../../common/seeded-random.js';
import { type MachinePromise, StateMachineCheckError } from './errors.js';
import { MachineHost } from './machine-host.js';
import { removeTree } from './remove-tree.js';
import type { StateMachineSubject } from './subject.js';

/** One run: its seed, its folder, its machines, and how it fails. */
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

  /** A machine that has just been made and initialized, with an empty folder. */
  async newHost(): Promise<MachineHost> {
    const name = `n${this.#count++}`;
    const host = new MachineHost(this, name, join(this.#directory, name));
    this.#hosts.add(host);
    await host.open();
    return host;
  }

  /** The host is done with. */
  async discard(host: MachineHost): Promise<void> {
    await host.end();
    this.#hosts.delete(host);
  }

  /** A whole number from 0 on, below `limit`. */
  below(limit: number): number {
    return Math.floor(this.random.fraction() * limit);
  }

  broken(promise: MachinePromise, index: number, what: string, cause?: unknown): never {
    throw new StateMachineCheckError(promise, index, this.seed, what, cause);
  }

  /** Closes what is open and removes all files. */
  async close(): Promise<void> {
    for (const host of this.#hosts) await host.abandon();
    await removeTree(this.#directory);
  }
}
