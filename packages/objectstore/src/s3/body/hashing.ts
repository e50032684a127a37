/** The one pass over a large body: each slab is filled, hashed, and then written as it is. */
import type { Timers } from 'kontiki';
import { type Lender, Slabs } from '../../client/data/slabs.js';
import { createDigester, type Digester, type DigestName, type Digests } from './digests.js';
import { flowOf, type Source } from './flow.js';
import type { Md5Job, Md5Lanes } from './md5-lanes.js';

/** Each MiB takes up to 10 ms to hash and encrypt. */
const SLABS_PER_TICK = 4;

/**
 * Keeps a tick of the event loop short, however many bodies arrive in it. The thread may also be
 * that of Raft, whose heartbeats must not wait for all of them.
 */
export class SlabPermits {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #waiters: (() => void)[] = [];
  #used = 0;

  constructor(timers: Pick<Timers, 'defer'>) {
    this.#timers = timers;
  }

  /** Undefined if this tick still has a permit. */
  acquire(): Promise<void> | undefined {
    if (this.#used === SLABS_PER_TICK) return new Promise((admit) => this.#waiters.push(admit));
    if (this.#used++ === 0) this.#timers.defer(() => this.#renew());
    return undefined;
  }

  #renew(): void {
    const admitted = this.#waiters.splice(0, SLABS_PER_TICK);
    this.#used = admitted.length;
    if (this.#used > 0) this.#timers.defer(() => this.#renew());
    for (const admit of admitted) admit();
  }
}

export interface HashServices {
  readonly md5: Pick<Md5Lanes, 'start'>;
  /** Page-aligned, so that a datanode in this process writes them to its disk without a copy. */
  readonly slabs: Lender;
  readonly slabPermits: Pick<SlabPermits, 'acquire'>;
}

export interface PassOptions {
  /** A multiple of `SLAB_BYTES`, which is the default. */
  readonly slabBytes?: number;
  /** The digests that `verify` needs. */
  readonly verified?: readonly DigestName[];
  readonly verify?: (digests: Digests) => void;
}

/** The digests of one body. */
export class BodyHashes {
  readonly #services: HashServices;
  readonly #names: readonly DigestName[];
  readonly #digests: Digests = {};
  #md5: Md5Job | undefined;

  constructor(services: HashServices, names: readonly DigestName[]) {
    this.#services = services;
    this.#names = names;
  }

  /**
   * Yields the source in slabs, each of which is lent until the next is asked for. It ends only
   * after `verify` has returned, and before that yields only full slabs.
   */
  async *pass(
    source: Source,
    { slabBytes, verified = [], verify }: PassOptions = {},
  ): AsyncGenerator<Uint8Array, void> {
    const { md5, slabPermits } = this.#services;
    const digesters = new Map<DigestName, Digester>();
    for (const name of this.#names) {
      if (name === 'MD5') this.#md5 = md5.start();
      else digesters.set(name, await createDigester(name));
    }
    const hash = (slab: Uint8Array): void => {
      for (const digester of digesters.values()) digester.update(slab);
      this.#md5?.update(slab);
    };
    using slabs = new Slabs(this.#services.slabs, slabBytes);
    const take = (bytes: Uint8Array): boolean => {
      slabs.add(bytes);
      return slabs.peek() === undefined;
    };
    for (let hasMore = true; hasMore; ) {
      hasMore = await flowOf(source, take);
      for (const slab of slabs.lendEach()) {
        await slabPermits.acquire();
        hash(slab);
        yield slab;
      }
    }
    slabs.endSlab();
    const last = slabs.peek();
    if (last !== undefined) {
      await slabPermits.acquire();
      hash(last);
    }
    for (const [name, digester] of digesters) this.#digests[name] = Buffer.from(digester.digest());
    verify?.(verified.includes('MD5') ? await this.digests() : this.#digests);
    for (const slab of slabs.lendEach()) yield slab;
  }

  /** After `pass`. The later this is called, the more bodies share the work on their MD5. */
  async digests(): Promise<Digests> {
    if (this.#md5 !== undefined) this.#digests.MD5 ??= await this.#md5.digest();
    return this.#digests;
  }

  [Symbol.dispose](): void {
    this.#md5?.release();
  }
}
