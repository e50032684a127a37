/**
 * Where a rebuild gets the bytes of a block. For each slice it tries, in this order: the
 * container's own bytes, replicas, shard sets, and this node's orphans. It takes the first bytes
 * that match the slice's checksums, so no source has to be trusted, and each may supply a part of a
 * block.
 */

import { loanOf } from 'kontiki/internal';
import { type NodeRef, SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { type Chunk, chunkOf, digestOf, matchesChunk, sliceChunk } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { LocatedShardSet } from '../../model/pieces.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import { gather, type PieceAccess, readCoded } from '../../rpc/datanode/coded-reads.js';
import type { Environment } from '../environment.js';
import type { FileSearch, Place } from '../orphans/search.js';
import { SLICE_BYTES, trySlice } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { RECORD_HEADER_BYTES, recordBytesOf } from '../storage/pack-records.js';
import type { Block } from '../storage/rows.js';
import { MAX_TRAILER_BYTES, verifyTrailer } from '../storage/trailers.js';
import type { Supply } from './source-lists.js';
import type { SourceAccess } from './source-rows.js';

export interface RebuildDependencies extends SourceAccess {
  readonly environment: Environment;
  readonly containers: ContainerSet;
}

/** What is known of the places of one block. */
export interface Wanted {
  readonly localId: number;
  /** The container's row, if its bytes are at the offsets that are asked for. */
  readonly own?: Block | undefined;
  readonly supply?: Supply | undefined;
}

/** Verified bytes, which may be lent. */
export interface Part {
  readonly chunk: Chunk;
  readonly data: Uint8Array;
  readonly isOwn?: true;
}

type Attempt = () => Promise<Uint8Array | undefined>;

export class BlockSources {
  readonly #deps: RebuildDependencies;
  readonly #container: Container;
  readonly #orphans: FileSearch;
  readonly #signal: AbortSignal;
  /** The nodes that have not answered, by id. They are asked last. */
  readonly #suspects = new Set<string>();

  constructor(deps: RebuildDependencies, container: Container, signal: AbortSignal) {
    this.#deps = deps;
    this.#container = container;
    this.#orphans = deps.containers.orphans.find(container.id);
    this.#signal = signal;
  }

  /**
   * Rejects with `Corrupt` only if every source has answered and none has the bytes. Otherwise a
   * block would be called lost although a node that is merely slow has it.
   */
  async read(wanted: Wanted, chunk: Chunk): Promise<Part> {
    const { own } = wanted;
    const local = own && (await trySlice(this.#deps.environment, this.#container, own, chunk));
    if (local !== undefined) return { chunk, data: local, isOwn: true };
    let failure = new StoreError('Corrupt', 'no source has an intact copy');
    for await (const attempt of this.#attempts(wanted, chunk)) {
      try {
        const data = await attempt();
        if (data !== undefined && matchesChunk(chunk, data)) return { chunk, data };
      } catch (error) {
        this.#signal.throwIfAborted();
        if (!isStoreError(error)) throw error;
        failure = new StoreError('Unavailable', error.message, { cause: error });
      }
    }
    // The sources may be corrupt in different parts of the slice.
    const { offset, length, bytesPerChecksum: unit } = chunk;
    const isSmallest = chunk.checksums.length === 0 || length <= unit;
    if (failure.reason !== 'Corrupt' || isSmallest) throw failure;
    const middle = offset + unit * Math.ceil(length / unit / 2);
    const first = await this.read(wanted, sliceChunk(chunk, offset, middle));
    const second = await this.read(wanted, sliceChunk(chunk, middle, offset + length));
    return { chunk, data: Buffer.concat([first.data, second.data]) };
  }

  /**
   * The writer's checksums of a block whose pieces have lost them: from the trailer of an orphan of
   * this shard, or from the block's bytes. Its digest proves either. Empty if neither has them.
   */
  async findChecksums(supply: Supply, pieceBytes: number): Promise<readonly Chunk[]> {
    const { block } = supply;
    const places = await this.#orphans.placesOf(block.localId);
    for (const place of places) {
      const header = await this.#orphans.readAt(place, pieceBytes, RECORD_HEADER_BYTES);
      const length = header && recordBytesOf(header);
      if (length === undefined || length > MAX_TRAILER_BYTES) continue;
      const bytes = await this.#orphans.readAt(place, pieceBytes, length);
      const { whole } = (bytes && verifyTrailer(this.#container, block.localId, bytes)) ?? {};
      const isSame = whole?.length === block.length && whole.digest === block.digest;
      if (isSame && whole.chunks !== undefined) return whole.chunks;
    }
    // A rebuild gives the piece of a small block no trailer, so its orphan has only the bytes.
    const orphans = block.length <= SMALL_BLOCK_BYTES ? places : [];
    for (const place of [undefined, ...orphans]) {
      for (const set of supply.sources.layouts) {
        const chunks = await this.#computeChecksums(set, supply, place);
        if (chunks !== undefined && digestOf(chunks) === block.digest) return chunks;
      }
    }
    return [];
  }

  async #computeChecksums(
    set: LocatedShardSet,
    supply: Supply,
    orphan: Place | undefined,
  ): Promise<Chunk[] | undefined> {
    const chunks: Chunk[] = [];
    for (let offset = 0; offset < supply.block.length; offset += SLICE_BYTES) {
      const length = Math.min(SLICE_BYTES, supply.block.length - offset);
      const data = await this.#decode(set, supply, { offset, length }, orphan);
      if (data === undefined) return undefined;
      chunks.push(chunkOf(offset, data));
      loanOf(data)?.release();
      await this.#deps.throttle.take(length, this.#signal);
    }
    return chunks;
  }

  /** An attempt resolves to undefined if its source lacks the bytes, and rejects if it is away. */
  async *#attempts({ localId, supply }: Wanted, chunk: Chunk): AsyncGenerator<Attempt, void> {
    const { offset, length } = chunk;
    const { row } = this.#container;
    const covering = supply && offset + length <= supply.block.length ? supply : undefined;
    if (covering !== undefined) {
      const isSuspect = (node: NodeRef): number => Number(this.#suspects.has(node.id));
      const replicas = covering.sources.replicas
        .filter((node) => row.shard !== undefined || node.id !== this.#deps.nodeId)
        .sort((a, b) => isSuspect(a) - isSuspect(b));
      for (const node of replicas) yield () => this.#fromReplica(node, covering, chunk);
      for (const set of covering.sources.layouts) yield () => this.#decode(set, covering, chunk);
    }
    // An orphan may be of another history, and only a checksum tells.
    if (chunk.checksums.length === 0) return;
    for (const place of await this.#orphans.placesOf(localId)) {
      yield () => this.#orphans.readAt(place, offset, length);
      if (row.shard === undefined || covering === undefined) continue;
      // An orphan of a shard has its piece, which may be the one that the others lack for decoding.
      for (const set of covering.sources.layouts) {
        yield () => this.#decode(set, covering, chunk, place);
      }
    }
  }

  async #fromReplica(node: NodeRef, { block }: Supply, chunk: Chunk) {
    const request = createRequest(Command.ReadChunk, block.containerId, block.localId);
    request.chunk = chunk;
    try {
      return (await this.#deps.connect(node).call(request, this.#signal)).data;
    } catch (error) {
      if (isStoreError(error, 'Corrupt', 'NoSuchBlock', 'InvalidRange')) return undefined;
      this.#suspects.add(node.id);
      throw error;
    }
  }

  async #decode(
    set: LocatedShardSet,
    { block }: Supply,
    chunk: Pick<Chunk, 'offset' | 'length'>,
    orphan?: Place,
  ) {
    const readOrphan: PieceAccess['readOrphan'] = async (shardId, { start, end }) =>
      orphan && shardId === this.#container.id
        ? await this.#orphans.readAt(orphan, start, end - start)
        : undefined;
    const access: PieceAccess = {
      connect: this.#deps.connect,
      suspects: this.#suspects,
      buffers: this.#deps.environment.buffers,
      signal: this.#signal,
      ...(orphan && { readOrphan }),
    };
    const range = { start: chunk.offset, end: chunk.offset + chunk.length };
    try {
      return await gather(readCoded(access, set, block, range), chunk.length, access.buffers);
    } catch (error) {
      const isLacking = isStoreError(error, 'Corrupt', 'NoSuchBlock', 'Unavailable');
      if (isLacking && error.details['isUnreachable'] !== true) return undefined;
      throw error;
    }
  }
}
