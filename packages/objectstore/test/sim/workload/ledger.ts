import type { BlockId, BlockRef } from '#src/index.js';
import type { ShardOf } from '#src/model/pieces.js';
import type { WrittenData } from '#src/rpc/api/om-api.js';
import { bytesOf, type Value, valueFor } from '../../chaos/contents.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';

/** An object that a client is going to write. */
export interface Content {
  readonly value: Value;
  readonly bytes: Buffer;
  /** The bytes in the parts of a multipart upload. */
  readonly parts: readonly Buffer[];
}

/** A block that the datanodes have acknowledged. */
export interface Block extends BlockId {
  readonly value: Value;
  readonly bytes: Buffer;
  /** When its client began to write. */
  readonly startedMs: number;
  /** The OM has confirmed that a key or a part uses it. */
  isCommitted: boolean;
  committedMs?: number;
  /** Another block, or inline bytes, may hold its value instead. Only `isCommitted` tells. */
  readonly isTentative: boolean;
  /** A fault has left it no reliable copy. */
  mayBeLost: boolean;
  /** The machines on which a fault has corrupted its copy. */
  readonly rottenOn: Set<Machine>;
  /** When a bit flipped in one of two copies that a machine had, in two packs or on two disks. */
  readonly twinRottedAtMs: Map<Machine, number>;
  /** Every shard that its container has ever had, by id. */
  readonly shards: ReadonlyMap<number, ShardOf>;
  /** When a fault last destroyed one of its pieces. */
  pieceLostAtMs?: number;
  /** The replicas that faults have destroyed. */
  readonly destroyed: { readonly machine: Machine; readonly atMs: number }[];
}

export const idOf = ({ containerId, localId }: BlockId): string => `${containerId}/${localId}`;

const LEAST_BYTES = 32;

/**
 * Knows the bytes of every block. No two bodies of a run have the same size, so the size in a
 * commit tells which bytes its blocks hold, whatever path and ids they took.
 */
export class Ledger {
  /** The blocks whose deletion the OM has not asked for. */
  needed: Block[] = [];
  firstWriteMs: number | undefined;
  /** Every shard that a datanode has had, by id. */
  readonly shards = new Map<number, ShardOf>();
  readonly #shardsByOwner = new Map<number, Map<number, ShardOf>>();
  readonly #run: Run;
  readonly #bodies = new Map<number, { value: Value; bytes: Buffer; startedMs: number }>();
  readonly #sizes = new Set<number>();
  readonly #blocks = new Map<string, Block[]>();
  readonly #deletedAtMs = new Map<string, number>();

  constructor(run: Run) {
    this.#run = run;
  }

  /** New bytes, in parts of about these sizes. */
  newContent(wantedSizes: readonly number[]): Content {
    const sizes = wantedSizes.map((wanted) => {
      let size = Math.max(LEAST_BYTES, wanted);
      while (this.#sizes.has(size)) size++;
      this.#sizes.add(size);
      return size;
    });
    const total = sizes.reduce((sum, size) => sum + size);
    const value = valueFor(`v${this.#bodies.size}`, total);
    const bytes = bytesOf(value);
    let end = 0;
    const parts = sizes.map((size) => {
      end += size;
      return bytes.subarray(end - size, end);
    });
    const startedMs = this.#run.nowMs;
    this.firstWriteMs ??= startedMs;
    for (const part of parts) this.#bodies.set(part.length, { value, bytes: part, startedMs });
    return { value, bytes, parts };
  }

  /** The blocks of a commit. `isNew` is false for a further attempt of it. */
  committing(
    { size, blocks }: WrittenData,
    isTentative = false,
  ): { blocks: readonly Block[]; isNew: boolean } {
    const name = `${size} ${blocks.map(idOf)}`;
    const known = this.#blocks.get(name);
    const body = this.#bodies.get(size);
    if (known !== undefined || body === undefined) return { blocks: known ?? [], isNew: false };
    const rotted = this.#run.machines.filter((one) =>
      this.#run.tolerance.hasRotted(one, body.startedMs),
    );
    let end = 0;
    const blockOf = ({ containerId, localId, length }: BlockRef): Block => {
      end += length;
      const bytes = body.bytes.subarray(end - length, end);
      const state = {
        isTentative,
        isCommitted: false,
        mayBeLost: false,
        destroyed: [],
        shards: this.#shardsOf(containerId),
        twinRottedAtMs: new Map(),
        rottenOn: new Set(rotted),
      };
      return { ...body, containerId, localId, bytes, ...state };
    };
    const fresh = blocks.map(blockOf).filter((block) => !this.#wasDeleted(block));
    this.#blocks.set(name, fresh);
    this.needed.push(...fresh);
    return { blocks: fresh, isNew: true };
  }

  /** Returns those of the blocks that were needed until now. */
  deleting(blocks: readonly BlockId[]): Block[] {
    const ids = new Set(blocks.map(idOf));
    for (const id of ids) this.#deletedAtMs.set(id, this.#run.nowMs);
    const deleted = this.needed.filter((block) => ids.has(idOf(block)));
    this.needed = this.needed.filter((block) => !deleted.includes(block));
    return deleted;
  }

  /** The metadata goes back to that time: later blocks are unknown, and deleted ones are missed. */
  undoSince(sinceMs: number): void {
    this.needed = this.needed.filter(({ committedMs = Infinity }) => committedMs < sinceMs);
    for (const block of [...this.#blocks.values()].flat()) {
      if (!this.needed.includes(block)) block.mayBeLost = true;
    }
  }

  noteShard(id: number, shard: ShardOf): void {
    this.shards.set(id, shard);
    this.#shardsOf(shard.ownerId).set(id, shard);
  }

  #shardsOf(ownerId: number): Map<number, ShardOf> {
    const shards = this.#shardsByOwner.get(ownerId) ?? new Map<number, ShardOf>();
    this.#shardsByOwner.set(ownerId, shards);
    return shards;
  }

  find(id: BlockId): Block | undefined {
    return this.needed.find((block) => idOf(block) === idOf(id));
  }

  mayBeLost(value: Value): boolean {
    const all = [...this.#blocks.values()].flat();
    return all.some((block) => block.value === value && block.mayBeLost);
  }

  /** Whether another history has given the id of one of its blocks to another block. */
  sharesId(value: Value): boolean {
    const all = [...this.#blocks.values()].flat();
    const ids = new Set(all.filter((block) => block.value === value).map(idOf));
    return all.some((block) => block.value !== value && ids.has(idOf(block)));
  }

  /** After a restore, an id may have been deleted in a history that is gone. */
  #wasDeleted(block: Block): boolean {
    const atMs = this.#deletedAtMs.get(idOf(block));
    return (
      atMs !== undefined &&
      (atMs >= block.startedMs || !this.#run.tolerance.isInDoubt(block.containerId))
    );
  }
}
