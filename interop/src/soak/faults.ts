import { setTimeout as sleep } from 'node:timers/promises';
import type { LabClient } from '../clients.js';
import { ProcessMember } from '../members.js';
import type { MixedCluster } from '../mixed-cluster.js';

export interface FaultCounts {
  kills: number;
  freezes: number;
  transfers: number;
  transfersRefused: number;
}

const TRANSFER_MS = 10_000;

/** Injects one fault at a time until stopped; a majority is always up. */
export class Faults {
  readonly counts: FaultCounts = { kills: 0, freezes: 0, transfers: 0, transfersRefused: 0 };
  /** The injected faults with their times, for investigating a violation. */
  readonly events: string[] = [];
  readonly #cluster: MixedCluster;
  readonly #client: LabClient;
  readonly #random: () => number;
  readonly #done: Promise<void>;
  #stopped = false;

  constructor(cluster: MixedCluster, client: LabClient, random: () => number) {
    this.#cluster = cluster;
    this.#client = client;
    this.#random = random;
    this.#done = this.#run();
    this.#done.catch(() => undefined);
  }

  /** All members are up again when it resolves. */
  stop(): Promise<void> {
    this.#stopped = true;
    return this.#done;
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      await sleep(500 + this.#random() * 2500);
      await this.#noteLeader();
      const kind = this.#random();
      if (kind < 0.35) await this.#kill(1);
      else if (kind < 0.5) await this.#kill(2);
      else if (kind < 0.75) await this.#freeze();
      else await this.#transfer();
    }
  }

  #note(event: string): void {
    this.events.push(`${new Date().toISOString().slice(11, 23)} ${event}`);
  }

  /** Whether a violation is Kontiki's or Ratis' depends on the member that led. */
  async #noteLeader(): Promise<void> {
    for (const [id, { ready, term }] of await this.#cluster.infos()) {
      if (ready) this.#note(`${id} leads in term ${term}`);
    }
  }

  #anyOf(ids: readonly string[]): string {
    return ids[Math.floor(this.#random() * ids.length)] ?? '';
  }

  /** The leader is as likely as all others together. */
  async #victim(ids: readonly string[]): Promise<string> {
    if (this.#random() < 0.5) return this.#anyOf(ids);
    const infos = await this.#cluster.infos();
    return [...infos].find(([id, info]) => info.ready && ids.includes(id))?.[0] ?? this.#anyOf(ids);
  }

  async #kill(count: number): Promise<void> {
    const down: string[] = [];
    for (let i = 0; i < count; i++) {
      const id = await this.#victim(this.#cluster.running);
      this.#note(`kills ${id}`);
      await this.#cluster.member(id).kill();
      down.push(id);
      this.counts.kills++;
    }
    await sleep(this.#random() * 4000);
    for (const id of down) {
      await this.#cluster.member(id).start();
      this.#note(`has started ${id}`);
    }
  }

  async #freeze(): Promise<void> {
    const id = await this.#victim(this.#cluster.running);
    const member = this.#cluster.member(id);
    if (!(member instanceof ProcessMember)) throw new Error('the member has no process');
    this.counts.freezes++;
    this.#note(`freezes ${id}`);
    await member.freeze(300 + this.#random() * 4000);
    this.#note(`has thawed ${id}`);
  }

  async #transfer(): Promise<void> {
    const server = this.#anyOf(this.#cluster.running);
    this.#note(`has ${server} asked to lead`);
    try {
      await this.#client.call('transfer', { server, timeoutMs: TRANSFER_MS });
      this.counts.transfers++;
      this.#note(`${server} leads`);
    } catch {
      // The target lags, or another member won the election; the group continues.
      this.counts.transfersRefused++;
    }
  }
}
