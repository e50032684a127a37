import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from 'kontiki/testing';
import { type Value, valueFor } from './contents.js';
import type { Endpoint } from './endpoints.js';
import { FAILED, type History } from './history.js';
import { BLOCK_BYTES } from './settings.js';

export interface WorkloadDependencies {
  /** Some objects are then large enough to be coded as they are written. */
  readonly isCoded: boolean;
  readonly history: History;
  readonly seed: number;
  endpoints(): readonly Endpoint[];
  onFinding(what: string): void;
}

export const SHARED_KEYS = ['a', 'b', 'c', 'd'].map((name) => `shared/${name}`);
/** The keys that one writer keeps. Beyond that it deletes one, which bounds the disks' use. */
const KEPT_KEYS = 40;
const MAX_PAUSE_MS = 300;

/** Clients that overwrite shared keys, keep keys of their own, and race conditional writes. */
export class Workload {
  /** The races in which every writer got a reply. */
  races = 0;
  readonly #deps: WorkloadDependencies;
  readonly #loops: Promise<void>[] = [];
  #writes = 0;
  #isStopped = false;

  constructor(dependencies: WorkloadDependencies) {
    this.#deps = dependencies;
  }

  start(): void {
    for (let index = 0; index < 3; index++) this.#repeat((random) => this.#useShared(random));
    for (let index = 0; index < 2; index++) {
      const kept: string[] = [];
      this.#repeat((random) => this.#useOwn(random, kept));
    }
    this.#repeat((random) => this.#race(random));
  }

  /** Resolves when the requests in flight have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  newValue(sizeBytes: number): Value {
    return valueFor(`w${++this.#writes}`, sizeBytes);
  }

  #repeat(step: (random: SeededRandom) => Promise<void>): void {
    const random = new SeededRandom(this.#deps.seed + 1000 * (this.#loops.length + 1));
    const loop = async (): Promise<void> => {
      while (!this.#isStopped) {
        await step(random);
        await sleep(random.below(MAX_PAUSE_MS));
      }
    };
    this.#loops.push(loop());
  }

  #anyEndpoint(random: SeededRandom): Endpoint {
    return random.pick(this.#deps.endpoints()) as Endpoint;
  }

  /** A small object, one of several blocks, or one of two parts. */
  #write(random: SeededRandom, key: string): Promise<boolean> {
    const isSmall = random.chance(65);
    const sizeBytes = isSmall
      ? random.below(20_000)
      : BLOCK_BYTES + random.below((this.#deps.isCoded ? 4 : 1.5) * BLOCK_BYTES);
    const splitAt = !isSmall && random.chance(40) ? 1 + random.below(sizeBytes - 1) : undefined;
    const value = this.newValue(sizeBytes);
    return this.#deps.history.put(this.#anyEndpoint(random), key, value, splitAt);
  }

  async #useShared(random: SeededRandom): Promise<void> {
    const { history } = this.#deps;
    const key = random.pick(SHARED_KEYS) as string;
    if (random.chance(55)) await history.get(this.#anyEndpoint(random), key);
    else if (random.chance(80)) await this.#write(random, key);
    else await history.delete(this.#anyEndpoint(random), key);
  }

  async #useOwn(random: SeededRandom, kept: string[]): Promise<void> {
    const { history } = this.#deps;
    if (kept.length > 0 && random.chance(60)) {
      await history.get(this.#anyEndpoint(random), random.pick(kept) as string);
    } else if (kept.length >= KEPT_KEYS) {
      const [key] = kept.splice(random.below(kept.length), 1);
      await history.delete(this.#anyEndpoint(random), key as string);
    } else {
      const key = `kept/${++this.#writes}`;
      kept.push(key);
      await this.#write(random, key);
    }
  }

  /** All endpoints create one key at once, and then all replace the winner's version at once. */
  async #race(random: SeededRandom): Promise<void> {
    const { history, endpoints, onFinding } = this.#deps;
    const key = `race/${++this.#writes}`;
    let current: { value: Value; etag: string } | undefined;
    for (const condition of ['If-None-Match', 'If-Match']) {
      const results = await Promise.all(
        random.shuffle(endpoints()).map(async (endpoint) => {
          const value = this.newValue(random.below(2000));
          return { value, etag: await history.putIf(endpoint, key, value, current) };
        }),
      );
      // The check of the history judges a race whose winner may have got no reply.
      if (results.some(({ etag }) => etag === FAILED)) return;
      const winners = results.filter(({ etag }) => etag !== undefined);
      if (winners.length !== 1) onFinding(`${winners.length} writers won ${condition} on ${key}`);
      this.races++;
      current = winners[0] as typeof current;
      await history.get(this.#anyEndpoint(random), key);
    }
    await history.delete(this.#anyEndpoint(random), key);
    await sleep(4 * MAX_PAUSE_MS);
  }
}
