/**
 * Stores blocks in one container, from the sources of `block-sources.ts`. Copies, repairs,
 * conversions and `fsck --repair` all write through it. Its caller holds `Container.exclusive`.
 *
 * A block's former bytes stay until the new ones are complete. A small block gets a new record in a
 * pack. A large one is written to `ID.block.new`, fsynced and renamed. Its row comes last, and
 * `makeDurable` fsyncs the packs and the folder before the rows, so a crash leaves either version.
 */

import { loanOf } from 'kontiki/internal';
import { writeFile } from '../../common/files.js';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { type Chunk, chunkOf } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { keepsChunks, pieceAt, pieceBytesOf } from '../../model/pieces.js';
import { asBuffer } from '../../proto/wire.js';
import { provesDamage } from '../../rpc/datanode/reads.js';
import { hasChunks, slicesOf, verifyBlock } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import { type Block, createBlock } from '../storage/rows.js';
import { withTrailer } from '../storage/trailer-reads.js';
import { indexed, trailerFor, trailerSliceOf } from '../storage/trailers.js';
import { BlockSources, type Part, type RebuildDependencies, type Wanted } from './block-sources.js';
import { pieceParts } from './piece-parts.js';
import type { Supply } from './source-lists.js';

interface Stored extends Pick<Block, 'chunks' | 'record'> {
  readonly trailer?: Uint8Array | undefined;
}

/** What a container must store of one block: all of it, or one piece. */
interface Content {
  readonly sizeBytes: number;
  readonly isOneChunk: boolean;
  parts(): AsyncGenerator<Part, void>;
  /** What follows the parts that have these checksums. */
  trailerOf?(chunks: readonly Chunk[]): Uint8Array | undefined;
  /** The row of the block once it is stored, or without `stored` of one whose bytes are lost. */
  rowOf(stored?: Stored): Block;
}

export class Refill {
  /** The bytes of the blocks that are stored whole, as far as they came from elsewhere. */
  copiedBytes = 0;
  hasWritten = false;
  readonly #deps: RebuildDependencies;
  readonly #container: Container;
  readonly #signal: AbortSignal;
  readonly #sources: BlockSources;
  readonly #lostWrites: number;
  #corruptionStored: Promise<void> | undefined;

  constructor(deps: RebuildDependencies, container: Container, signal: AbortSignal) {
    this.#deps = deps;
    this.#container = container;
    this.#signal = signal;
    this.#sources = new BlockSources(deps, container, signal);
    this.#lostWrites = container.lostWrites;
  }

  async isIntact(block: Block): Promise<boolean> {
    await this.#deps.throttle.take(block.length, this.#signal);
    return await hasChunks(this.#deps.environment, this.#container, block);
  }

  /** Whether a block is proven to lack bytes from this offset on. A read error proves nothing. */
  async isDamagedFrom(block: Block, start: number): Promise<boolean> {
    const rest = slicesOf(block, start);
    return provesDamage(await verifyBlock(this.#deps.environment, this.#container, block, rest));
  }

  /**
   * A crash may leave the good copy of a block without a row. Compaction looks for such copies only
   * in a container that is known to be corrupt, so that must be durable before one is stored.
   */
  recordCorruption({ localId }: Block): Promise<void> {
    this.#container.markCorrupt(`block ${localId} is missing or fails its checksum`);
    this.#corruptionStored ??= this.#deps.environment.index.flush();
    return this.#corruptionStored;
  }

  /**
   * Stores the version of a block that the sources list, and returns its new row. Undefined if no
   * source has it intact. `own` is the container's row, unless that is of another block.
   */
  async copy(supply: Supply, own: Block | undefined): Promise<Block | undefined> {
    const { sizeBytes } = this.#contentOf(supply, own);
    const isDescribed = supply.chunks.length > 0 || sizeBytes === 0;
    const chunks = isDescribed
      ? supply.chunks
      : await this.#sources.findChecksums(supply, sizeBytes);
    // Without the writer's checksums, nothing could verify the bytes.
    if (chunks.length === 0 && sizeBytes > 0) return undefined;
    const content = this.#contentOf({ ...supply, chunks }, own);
    return await unlessLost(this.#store(supply.block.localId, content));
  }

  /** The row of a block that is lost. Without one, the block would pass for deleted. */
  rowWithoutBytes(supply: Supply, own: Block | undefined): Block {
    return this.#contentOf(supply, own).rowOf();
  }

  /**
   * Stores the bytes that a row describes again. False if no source has them all. A piece of which
   * only the trailer is lost is stored even so, since readers can use it, and stays corrupt.
   */
  async restore(own: Block, supply?: Supply): Promise<boolean> {
    const container = this.#container;
    const { localId } = own;
    const last = trailerSliceOf(own);
    const trailer = last && (await unlessLost(this.#sources.read({ localId, own }, last)))?.data;
    const isWhole = last === undefined || trailer !== undefined;
    if (!isWhole && container.integrity !== 'unsynced') {
      if (await hasChunks(this.#deps.environment, container, own, slicesOf(own))) return false;
    }
    const { chunks } = trailer === undefined ? own : withTrailer(own, asBuffer(trailer));
    const content: Content = {
      sizeBytes: own.length,
      isOneChunk: own.chunks.length === 1,
      parts: () => this.#slices({ localId, own, supply }, chunks),
      trailerOf: () => trailer,
      rowOf: (stored) => ({ ...own, record: stored?.record }),
    };
    // Reading comes first, so that a block which is lost needs neither space nor a closed
    // container.
    if ((await unlessLost(drain(content.parts()))) === undefined) return false;
    if (container.row.state === 'open') {
      throw new StoreError(
        'Unavailable',
        `the corrupt container ${container.id} is not closed yet`,
      );
    }
    await this.recordCorruption(own);
    await this.setRow(await this.#store(own.localId, content));
    return isWhole;
  }

  /** Takes the space for a block that is about to be stored. */
  reserve(sizeBytes: number): void {
    const { id, disk } = this.#container;
    if (sizeBytes === 0) return;
    if (disk === undefined || disk.freeBytes === 0) {
      throw new StoreError('ClusterFull', `the disk of container ${id} is full or has failed`);
    }
    disk.consume(sizeBytes);
  }

  /** `ShardStream` has stored blocks of this size, with their rows. */
  noteCopied(bytes: number): void {
    this.copiedBytes += bytes;
    this.hasWritten = true;
  }

  async setRow(block: Block): Promise<void> {
    await this.#container.setBlock(block);
    this.hasWritten = true;
  }

  /**
   * Fsyncs the new blocks, and then their rows. After a failed fsync they can still be read from
   * the page cache, so nothing later would show that a power failure loses them.
   */
  async makeDurable(): Promise<void> {
    await this.#deps.environment.index.flush();
    this.assertDurable();
  }

  assertDurable(): void {
    const { id, lostWrites } = this.#container;
    if (lostWrites === this.#lostWrites) return;
    throw new StoreError(
      'Unavailable',
      `an fsync of container ${id} has failed, or a pack is gone`,
    );
  }

  #contentOf(supply: Supply, own: Block | undefined): Content {
    const { localId, length, digest, commitSequenceId } = supply.block;
    const { id, row } = this.#container;
    const { shard } = row;
    if (shard === undefined) {
      return {
        sizeBytes: length,
        isOneChunk: supply.chunks.length === 1,
        parts: () => this.#slices({ localId, own, supply }, supply.chunks),
        rowOf: (stored) =>
          createBlock(localId, commitSequenceId, supply.chunks, (stored ?? own)?.record),
      };
    }
    const piece = pieceAt(shard, localId, id - shard.firstId);
    const sizeBytes = pieceBytesOf(shard, length, piece);
    const isChecksummed = keepsChunks(shard, piece) && supply.chunks.length > 0;
    const whole = { length, digest, chunks: isChecksummed ? supply.chunks : undefined };
    const read = async (slice: Chunk) =>
      (await this.#sources.read({ localId, supply }, slice)).data;
    // This chunk lacks its checksums, so no bytes can match it.
    const unreadable = { ...chunkOf(0, new Uint8Array(0)), length: sizeBytes };
    const pieceOf = (chunks: readonly Chunk[], record?: Block['record']): Block => ({
      ...createBlock(localId, commitSequenceId, chunks, record),
      whole,
    });
    return {
      sizeBytes,
      isOneChunk: true,
      parts: () => pieceParts(read, supply, [shard, piece], this.#deps.environment.buffers),
      trailerOf: (chunks) => trailerFor(this.#deps.environment.index, { id, row }, pieceOf(chunks)),
      rowOf: (stored) =>
        stored === undefined
          ? { ...pieceOf(own?.chunks ?? [unreadable], own?.record), trailer: own?.trailer }
          : indexed(pieceOf(stored.chunks, stored.record), stored.trailer),
    };
  }

  async *#slices(wanted: Wanted, chunks: readonly Chunk[]): AsyncGenerator<Part, void> {
    for (const chunk of slicesOf({ chunks })) yield await this.#sources.read(wanted, chunk);
  }

  async #store(localId: number, content: Content): Promise<Block> {
    const { environment, throttle } = this.#deps;
    const container = this.#container;
    const { packs } = container;
    const { sizeBytes } = content;
    if (sizeBytes === 0) return content.rowOf({ chunks: [], record: undefined });
    this.reserve(sizeBytes);
    const chunks: Chunk[] = [];
    let copiedBytes = 0;
    let trailer: Uint8Array | undefined;
    const writeAll = async (write: (part: Part) => Promise<unknown>): Promise<void> => {
      for await (const part of content.parts()) {
        await write(part);
        chunks.push(part.chunk);
        const copied = part.isOwn ? 0 : part.chunk.length;
        copiedBytes += copied;
        environment.metrics.copied.increment(copied);
        loanOf(part.data)?.release();
        await throttle.take(part.chunk.length, this.#signal);
      }
    };
    if (content.isOneChunk && sizeBytes <= SMALL_BLOCK_BYTES) {
      let record: Block['record'];
      await writeAll(async ({ chunk, data }) => {
        trailer = content.trailerOf?.([chunk]);
        record = await packs.append({ localId, chunk, data, trailer });
      });
      this.copiedBytes += copiedBytes;
      return content.rowOf({ chunks, record, trailer });
    }
    const { fs, files } = environment;
    const path = container.blockPath(localId);
    try {
      await writeFile(fs, `${path}.new`, async (append) => {
        await writeAll(({ data }) => append(data));
        trailer = content.trailerOf?.(chunks);
        if (trailer !== undefined) await append(trailer);
      });
      await files.replace(`${path}.new`, path);
    } finally {
      await files.remove(`${path}.new`);
    }
    container.syncLater();
    this.copiedBytes += copiedBytes;
    return content.rowOf({ chunks, record: undefined, trailer });
  }
}

async function drain(parts: AsyncIterable<Part>): Promise<true> {
  for await (const { data } of parts) loanOf(data)?.release();
  return true;
}

async function unlessLost<Result>(work: Promise<Result>): Promise<Result | undefined> {
  try {
    return await work;
  } catch (error) {
    if (isStoreError(error, 'Corrupt')) return undefined;
    throw error;
  }
}
