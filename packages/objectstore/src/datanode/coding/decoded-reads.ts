/**
 * Serves the blocks of a coded container to readers that know only replicas: Ozone's clients, and
 * ours while their locations are old (spec: O-51).
 */
import type { NodeRef } from '../../model/blocks.js';
import type { Chunk } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { indexesOf, keepsChunks, type LocatedLayout, shardIndexOf } from '../../model/pieces.js';
import { Command, createRequest, type DatanodeRequest } from '../../proto/datanode-types.js';
import type { PieceAccess } from '../../rpc/datanode/coded-reads.js';
import { matchesWriter, readFromEncodings } from '../../rpc/datanode/encoding-reads.js';
import type { Locations } from '../../rpc/datanode/locations.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import type { ReadableBlock } from '../read/read-requests.js';
import { createBlock } from '../storage/rows.js';

export class DecodedReads {
  readonly #locations: Pick<Locations, 'get' | 'fetch' | 'refresh'>;
  readonly #access: PieceAccess;

  constructor(locations: Pick<Locations, 'get' | 'fetch' | 'refresh'>, access: PieceAccess) {
    this.#locations = locations;
    this.#access = access;
  }

  async find(request: DatanodeRequest): Promise<ReadableBlock> {
    const { containerId, localId } = request;
    const { coded } = await this.#locations.get(containerId);
    const { layouts = [] } = coded ?? (await this.#locations.fetch(containerId)).coded ?? {};
    const { commitSequenceId, whole } = await this.#noting(
      request,
      this.#describe(layouts, request),
    );
    const { length, digest, chunks = [] } = whole;
    const ref = { containerId, localId, commitSequenceId, length, digest };
    const read = async ({ offset: start, length: size }: Chunk): Promise<Uint8Array> => {
      const range = { start, end: start + size };
      const bytes = await readFromEncodings(this.#access, { replicas: [], layouts }, ref, range);
      if (matchesWriter(chunks, start, bytes)) return bytes;
      throw new StoreError('Corrupt', `the pieces of ${nameOf(ref)} fail the writer's checksums`);
    };
    const block = createBlock(localId, commitSequenceId, chunks);
    return { block, read: (chunk) => this.#noting(request, read(chunk)) };
  }

  /** Asks the holders of the pieces that have the writer's checksums. */
  async #describe(layouts: readonly LocatedLayout[], asked: DatanodeRequest) {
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
