/**
 * Serves the blocks of a coded container to readers that know only replicas: Ozone's clients, and
 * ours while their locations are old (spec: O-51).
 */
import type { BlockRef, NodeRef } from '../../model/blocks.js';
import { type Chunk, matchesChunk, sliceChunk } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { indexesOf, keepsChunks, type LocatedShardSet, shardIndexOf } from '../../model/pieces.js';
import {
  type BlockData,
  Command,
  createRequest,
  type DatanodeRequest,
} from '../../proto/datanode-types.js';
import { gather, type PieceAccess, readCoded } from './coded-reads.js';
import type { Locations } from './locations.js';
import { nameOf } from './reads.js';

/** A block, and the way to its verified bytes. */
export interface ReadableBlock {
  readonly block: BlockData & { readonly length: number };
  read(slice: Chunk): Promise<Uint8Array>;
}

export class DecodedReads {
  readonly #locations: Pick<Locations, 'get' | 'fetch' | 'refresh'>;
  readonly #access: PieceAccess;

  constructor(locations: Pick<Locations, 'get' | 'fetch' | 'refresh'>, access: PieceAccess) {
    this.#locations = locations;
    this.#access = access;
  }

  async find(request: DatanodeRequest): Promise<ReadableBlock> {
    const { containerId, localId } = request;
    const [locations, { signal }] = [this.#locations, this.#access];
    const { coded } = await locations.get(containerId, signal);
    const { layouts = [] } = coded ?? (await locations.fetch(containerId, signal)).coded ?? {};
    const { commitSequenceId, whole } = await this.#noting(
      request,
      this.#describe(layouts, request),
    );
    const { length, digest, chunks = [] } = whole;
    const ref = { containerId, localId, commitSequenceId, length, digest };
    const read = async (slice: Chunk): Promise<Uint8Array> => {
      const bytes = await this.#decode(layouts, ref, slice);
      if (matchesWriter(chunks, slice.offset, bytes)) return bytes;
      throw new StoreError('Corrupt', `the pieces of ${nameOf(ref)} fail the writer's checksums`);
    };
    const block = { localId, commitSequenceId, chunks, length };
    return { block, read: (slice) => this.#noting(request, read(slice)) };
  }

  /**
   * Tries each shard set. If none has the slice, a set that may have it later decides the error.
   */
  async #decode(sets: readonly LocatedShardSet[], block: BlockRef, { offset, length }: Chunk) {
    const range = { start: offset, end: offset + length };
    const failures: StoreError[] = [];
    for (const set of sets) {
      try {
        return await gather(readCoded(this.#access, set, block, range), length);
      } catch (error) {
        if (!isStoreError(error) || error.reason === 'Closed') throw error;
        failures.push(error);
      }
    }
    const worst = failures.find(({ reason }) => reason === 'Unavailable') ?? failures[0];
    const why = failures.map(({ message }) => message).join('; ');
    throw new StoreError(worst?.reason ?? 'Unavailable', why);
  }

  /** Asks the holders of the pieces that have the writer's checksums. */
  async #describe(layouts: readonly LocatedShardSet[], asked: DatanodeRequest) {
    const { connect, suspects, signal } = this.#access;
    const { localId, commitSequenceId, digest } = asked;
    const holders = layouts.flatMap((layout) =>
      indexesOf(layout)
        .filter((piece) => keepsChunks(layout, piece))
        .map((piece) => shardIndexOf(layout, localId, piece))
        .flatMap((n) =>
          (layout.holders[n] ?? []).map((node) => ({ node, id: layout.firstId + n })),
        ),
    );
    const isSuspect = (node: NodeRef): number => Number(suspects?.has(node.id) === true);
    let failure = new StoreError('NoSuchBlock', `no shard of ${nameOf(asked)} is known`);
    for (const { node, id } of holders.sort((a, b) => isSuspect(a.node) - isSuspect(b.node))) {
      const request = { ...createRequest(Command.GetBlock, id, localId, commitSequenceId), digest };
      try {
        const { block } = await connect(node).call(request, signal);
        if (block?.whole?.chunks !== undefined) return { ...block, whole: block.whole };
        failure = new StoreError('Corrupt', `the shard ${id} has lost the checksums of its block`);
      } catch (error) {
        if (!isStoreError(error) || error.reason === 'Closed') throw error;
        if (error.reason === 'Unavailable') suspects?.add(node.id);
        failure = error;
      }
    }
    throw failure;
  }

  /** After a failure the shards may be elsewhere. */
  async #noting<Result>({ containerId }: DatanodeRequest, work: Promise<Result>): Promise<Result> {
    try {
      return await work;
    } catch (error) {
      this.#locations.refresh(containerId);
      throw error;
    }
  }
}

/** Whether the bytes at `start` of a block match each checksum that lies wholly within them. */
export function matchesWriter(chunks: readonly Chunk[], start: number, bytes: Uint8Array): boolean {
  const end = start + bytes.length;
  return chunks.every((chunk) => {
    const { offset, length, bytesPerChecksum: unit } = chunk;
    if (chunk.checksums.length === 0) return true;
    const from = offset + Math.ceil(Math.max(0, start - offset) / unit) * unit;
    const to =
      end >= offset + length ? offset + length : offset + Math.floor((end - offset) / unit) * unit;
    if (to <= from) return true;
    return matchesChunk(sliceChunk(chunk, from, to), bytes.subarray(from - start, to - start));
  });
}
