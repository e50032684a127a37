import type { Runtime } from 'kontiki';
import type { AllocatedBlock, Exclusions } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import type { WriteWish } from '../../rpc/api/coding-api.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type { BlockSupply } from '../methods/allocation.js';
import type { OmSettings } from '../settings.js';

type Container = Omit<AllocatedBlock, 'localId'>;

/** The containers that the SCM has lately offered for one wish. */
interface Offer {
  cache?: { containers: readonly Container[]; expiresMs: number } | undefined;
  refreshing?: Promise<readonly Container[]> | undefined;
}

/**
 * Allocates blocks from a reserved range of ids and a recent list of writable containers, so that
 * few calls wait for the SCM. An id that is never logged is never written, and needs no cleanup.
 */
export class BlockAllocator implements BlockSupply {
  readonly #scm: ScmClient;
  readonly #clock: Runtime['clock'];
  readonly #settings: OmSettings;
  #reserved = { next: 0, end: 0 };
  #reserving: Promise<void> | undefined;
  readonly #offers = new Map<string, Offer>();
  #turn = 0;

  constructor(scm: ScmClient, clock: Runtime['clock'], settings: OmSettings) {
    this.#scm = scm;
    this.#clock = clock;
    this.#settings = settings;
  }

  async blocks(count: number, exclude?: Exclusions, wish?: WriteWish): Promise<AllocatedBlock[]> {
    if (count === 0) return [];
    const containers = await this.#containers(exclude, wish);
    const first = await this.#takeIds(count);
    return Array.from({ length: count }, (_, offset) => this.#place(containers, first + offset));
  }

  async range(count: number, exclude?: Exclusions, wish?: WriteWish): Promise<AllocatedBlock> {
    const containers = await this.#containers(exclude, wish);
    return this.#place(containers, await this.#takeIds(count));
  }

  #place(containers: readonly Container[], localId: number): AllocatedBlock {
    const { containerId, pipeline } = containers[this.#turn++ % containers.length] as Container;
    return { containerId, localId, pipeline };
  }

  /** Returns the first of `count` consecutive ids. */
  async #takeIds(count: number): Promise<number> {
    while (this.#reserved.end - this.#reserved.next < count) {
      this.#reserving ??= this.#reserve(Math.max(count, this.#settings.blockIdStock)).finally(
        () => {
          this.#reserving = undefined;
        },
      );
      await this.#reserving;
    }
    this.#reserved.next += count;
    return this.#reserved.next - count;
  }

  async #reserve(count: number): Promise<void> {
    const timeoutMs = this.#settings.scmTimeoutMs;
    const { firstLocalId } = await this.#scm.call('reserveBlockIds', { count }, { timeoutMs });
    this.#reserved = { next: firstLocalId, end: firstLocalId + count };
  }

  async #containers(exclude: Exclusions = {}, wish: WriteWish = {}): Promise<readonly Container[]> {
    const name = `${wish.size} ${wish.redundancy}`;
    const offer = this.#offers.get(name) ?? {};
    this.#offers.set(name, offer);
    const { containerIds = [], pipelineIds = [], nodeIds = [] } = exclude;
    const allowed = (await this.#recentContainers(offer, wish)).filter(
      ({ containerId, pipeline }) =>
        !containerIds.includes(containerId) && !pipelineIds.includes(pipeline.id),
    );
    if (allowed.length === 0) {
      // All have failed a writer, so the list is probably out of date for the others too.
      offer.cache = undefined;
      return await this.#fetch({ exclude, wish });
    }
    const preferred = allowed.filter(({ pipeline }) =>
      pipeline.members.every(({ id }) => !nodeIds.includes(id)),
    );
    if (preferred.length > 0) return preferred;
    // A coded write needs each of its nodes, so the SCM may offer replicas instead.
    const isCoded = allowed.some(({ pipeline }) => pipeline.layout !== undefined);
    return isCoded ? await this.#fetch({ exclude, wish }) : allowed;
  }

  #recentContainers(
    offer: Offer,
    wish: WriteWish,
  ): readonly Container[] | Promise<readonly Container[]> {
    if (offer.cache !== undefined && this.#clock.nowMs() < offer.cache.expiresMs) {
      return offer.cache.containers;
    }
    offer.refreshing ??= this.#fetch({ wish })
      .then((containers) => {
        const expiresMs = this.#clock.nowMs() + this.#settings.containerCacheMs;
        offer.cache = { containers, expiresMs };
        return containers;
      })
      .finally(() => {
        offer.refreshing = undefined;
      });
    return offer.refreshing;
  }

  async #fetch(args: { exclude?: Exclusions; wish: WriteWish }): Promise<readonly Container[]> {
    const timeoutMs = this.#settings.scmTimeoutMs;
    const { containers } = await this.#scm.call('writableContainers', args, { timeoutMs });
    if (containers.length > 0) return alternatePipelines(containers);
    throw new StoreError('Unavailable', 'the SCM has no writable container yet: try again');
  }
}

/** Orders containers so that consecutive blocks go to different pipelines. */
function alternatePipelines(containers: readonly Container[]): Container[] {
  const seen = new Map<string, number>();
  const ranked = containers.map((container) => {
    const rank = seen.get(container.pipeline.id) ?? 0;
    seen.set(container.pipeline.id, rank + 1);
    return { container, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ container }) => container);
}
