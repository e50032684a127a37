import { IdMap } from '../state/id-map.js';

/** Which container each shard belongs to. The reports of shards are in the replica index. */
export class ShardIndex {
  readonly #owners = new IdMap<number>();
  readonly #shards = new Map<number, readonly number[]>();

  ownerOf(shardId: number): number | undefined {
    return this.#owners.get(shardId);
  }

  has(ownerId: number): boolean {
    return this.#shards.has(ownerId);
  }

  /** Those that were reported or planned, until `delete`. */
  idsOf(ownerId: number): Iterable<number> {
    return this.#shards.get(ownerId) ?? [];
  }

  /** False if the id is that of another container's shard, as it can be after a restore. */
  add(ownerId: number, shardId: number): boolean {
    const known = this.#owners.get(shardId);
    if (known !== undefined) return known === ownerId;
    this.#owners.set(shardId, ownerId);
    this.#shards.set(ownerId, (this.#shards.get(ownerId) ?? []).concat(shardId));
    return true;
  }

  delete(shardId: number): void {
    const ownerId = this.#owners.get(shardId) ?? 0;
    const ids = this.#shards.get(ownerId)?.filter((id) => id !== shardId) ?? [];
    this.#owners.delete(shardId);
    if (ids.length === 0) this.#shards.delete(ownerId);
    else this.#shards.set(ownerId, ids);
  }
}
