import { setTimeout as sleep } from 'node:timers/promises';
import type { RaftPeerId } from '#src/protocol/ids.js';
import { type FaultTools, NETWORK_FAULTS, possibleServerFaults, SERVER_FAULTS } from './faults.js';
import type { Profile } from './profiles.js';

const FAULT_MIN_MS = 300;
const FAULT_MAX_MS = 5_000;
/** How long a server may take to exit after its disk has failed. */
const ENDING_MS = 2_000;

/** Injects one fault after another until it is stopped. */
export class Nemesis {
  /** The number of faults of each kind. */
  readonly counts = new Map<string, number>();
  /** Servers that exited unexpectedly. */
  readonly unexpected: string[] = [];
  /** The number of process and disk faults. */
  serverFaults = 0;
  readonly #profile: Profile;
  readonly #tools: FaultTools;
  readonly #mayEnd = new Set<RaftPeerId>();

  constructor(tools: Omit<FaultTools, 'expectEnd'>, profile: Profile) {
    this.#profile = profile;
    this.#tools = { ...tools, expectEnd: (id) => this.#mayEnd.add(id) };
  }

  /** Resolves when all faults have ended and all servers run. */
  async run(isOver: () => boolean): Promise<void> {
    await Promise.all([this.#disturbNetwork(isOver), this.#disturbServers(isOver)]);
  }

  async #disturbNetwork(isOver: () => boolean): Promise<void> {
    if (!this.#profile.hasNetworkFaults) return;
    await this.#pause();
    while (!isOver()) {
      const name = this.#tools.random.pick(Object.keys(NETWORK_FAULTS)) ?? '';
      this.#count(name);
      await NETWORK_FAULTS[name]?.(this.#tools, this.#anyServer(), this.#durationMs());
      await this.#pause();
    }
  }

  async #disturbServers(isOver: () => boolean): Promise<void> {
    const names = this.#profile.serverFaults ?? possibleServerFaults(this.#tools);
    await this.#pause();
    while (!isOver()) {
      const name = this.#tools.random.pick(names) ?? '';
      const server = name === 'disk full' ? this.#smallDiskServer() : this.#anyServer();
      this.#count(name);
      this.serverFaults++;
      await SERVER_FAULTS[name]?.(this.#tools, server, this.#durationMs());
      await this.#startThoseThatEnded();
      await this.#pause();
    }
    await sleep(ENDING_MS);
    await this.#startThoseThatEnded();
  }

  /** A server whose log failed exits by itself, possibly a little later. */
  async #startThoseThatEnded(): Promise<void> {
    const { cluster } = this.#tools;
    for (const { id } of cluster.peers) {
      if (cluster.isRunning(id)) continue;
      const failure = cluster.failures.find((text) => text.startsWith(`${id} `));
      if (failure !== undefined && !this.#mayEnd.has(id)) this.unexpected.push(failure);
      this.#mayEnd.delete(id);
      await cluster.startServer(id);
    }
  }

  #anyServer(): RaftPeerId {
    const { cluster, random } = this.#tools;
    return random.pick(cluster.peers)?.id ?? '';
  }

  #smallDiskServer(): RaftPeerId {
    return this.#tools.random.pick([...this.#tools.smallDisks.keys()]) ?? '';
  }

  #durationMs(): number {
    return this.#tools.random.between(FAULT_MIN_MS, FAULT_MAX_MS);
  }

  #pause(): Promise<void> {
    return sleep(this.#tools.random.between(0, this.#profile.calmMaxMs));
  }

  #count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }
}
