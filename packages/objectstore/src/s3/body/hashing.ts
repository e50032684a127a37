/** The one pass over a large body: each slab is filled, hashed, and then written as it is. */
import { type Lender, Slabs } from '../../client/data/slabs.js';
import { createDigester, type Digester, type DigestName, type Digests } from './digests.js';
import { flowOf, type Source } from './flow.js';
import { type HashQueue, STEP_BYTES } from './hash-queue.js';
import type { Md5Job, Md5Lanes } from './md5-lanes.js';

export interface HashServices {
  readonly md5: Pick<Md5Lanes, 'start'>;
  /** Page-aligned, so that a datanode in this process writes them to its disk without a copy. */
  readonly slabs: Lender;
  readonly hashQueue: Pick<HashQueue, 'join'>;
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
    const { md5, hashQueue } = this.#services;
    const digesters = new Map<DigestName, Digester>();
    for (const name of this.#names) {
      if (name === 'MD5') this.#md5 = md5.start();
      else digesters.set(name, await createDigester(name));
    }
    const permit = hashQueue.join();
    const hash = async (slab: Uint8Array): Promise<void> => {
      for (let start = 0; start < slab.length; start += STEP_BYTES) {
        await permit();
        const step = slab.subarray(start, start + STEP_BYTES);
        for (const digester of digesters.values()) digester.update(step);
        this.#md5?.update(step);
      }
    };
    using slabs = new Slabs(this.#services.slabs, slabBytes);
    const take = (bytes: Uint8Array): boolean => {
      slabs.add(bytes);
      return slabs.peek() === undefined;
    };
    for (let hasMore = true; hasMore; ) {
      hasMore = await flowOf(source, take);
      for (const slab of slabs.lendEach()) {
        await hash(slab);
        yield slab;
      }
    }
    slabs.endSlab();
    const last = slabs.peek();
    if (last !== undefined) await hash(last);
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
