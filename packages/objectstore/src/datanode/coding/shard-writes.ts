/**
 * Shards that take pieces from writers who encode (spec: O-52). A piece is acknowledged once a
 * start would find it: by its row, or by its trailer if the shard's durable row says where to look.
 * The first piece of a shard puts that into the row, and so waits for a flush of the index.
 */

import type { Transaction } from '../../db/types.js';
import { MAX_BLOCK_BYTES } from '../../model/blocks.js';
import { type Chunk, chunkOf, digestOf, lengthOf, matchesChunk } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import {
  keepsChunks,
  pieceAt,
  pieceBytesOf,
  type ShardOf,
  type WholeBlock,
} from '../../model/pieces.js';
import type { DatanodeRequest } from '../../proto/datanode-types.js';
import { isPackedPiece } from '../../rpc/datanode/packed-pieces.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { type NewRecord, packBytesForPieces } from '../storage/packs.js';
import { type Block, createPiece, type PackPosition } from '../storage/rows.js';
import { encodeTrailer, indexed, mayWriteTrailers } from '../storage/trailers.js';

const NO_BYTES = new Uint8Array(0);
const NO_CHUNK = chunkOf(0, NO_BYTES);

type Segment = Pick<NewRecord, 'chunk' | 'data'>;

export class ShardWrites {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  /** The shards whose `unindexedFrom` is durable. */
  readonly #recoverable = new WeakSet<Container>();

  constructor(environment: Environment, containers: ContainerSet) {
    this.#environment = environment;
    this.#containers = containers;
  }

  /** Creates a shard that takes writes, unless this node has had it. */
  async open(id: number, origin: string, shard: ShardOf): Promise<void> {
    if (this.#containers.get(id) !== undefined) return;
    await this.#containers.create(id, 'open', undefined, { origin, shard }).ready;
  }

  /** The caller holds `Container.exclusive`. */
  async close(container: Container): Promise<void> {
    if (container.row.shard === undefined || container.row.state !== 'open') return;
    container.isClosing = true;
    await container.settled();
    container.close();
  }

  /** Stores a segment of a piece. If the request has `whole`, the piece is durable afterwards. */
  write(request: DatanodeRequest, isVerified: boolean): Promise<void> {
    const check = (shard: ShardOf): void => checkRequest(request, shard, isVerified);
    return this.#track(request, check, (container) => this.#write(container, request));
  }

  /** Commits a piece that another thread has written, once `adopt` has given its file its name. */
  commitDraft(request: DatanodeRequest, adopt: () => Promise<void>): Promise<void> {
    const check = (shard: ShardOf): void => checkPiece(request, shard, lengthOf(request.chunks));
    return this.#track(request, check, async (container) => {
      await adopt();
      await this.#commitFile(container, request);
    });
  }

  /** Throws unless the shard takes this piece. */
  admit(request: DatanodeRequest, check?: (shard: ShardOf) => void): Container {
    const container = this.#containers.get(request.containerId);
    const shard = container?.row.shard;
    if (container === undefined || shard === undefined) throw notOpen(request, 'is not here');
    check?.(shard);
    if (container.isClosing || container.disk?.freeBytes === 0) {
      throw notOpen(request, 'is closed or full');
    }
    this.#checkWritable(container, request);
    return container;
  }

  /** Admits a write, and has the close of its shard wait for it. */
  async #track(
    request: DatanodeRequest,
    check: (shard: ShardOf) => void,
    write: (container: Container) => Promise<void>,
  ): Promise<void> {
    const container = this.admit(request, check);
    const written = write(container);
    container.pieceWrites.add(written);
    try {
      await written;
    } catch (error) {
      this.#containers.onWriteError(container, error);
      throw error;
    } finally {
      container.pieceWrites.delete(written);
    }
  }

  #checkWritable(container: Container, request: DatanodeRequest): void {
    if (container.row.state !== 'open' || !container.isReplica) throw notOpen(request, 'is closed');
    if (!container.hasRow(request.localId)) return;
    throw notOpen(request, `has committed or deleted the block ${request.localId}`);
  }

  #write(container: Container, request: DatanodeRequest): Promise<void> {
    const { chunk = NO_CHUNK } = request;
    const data = (request.chunk && request.data) ?? NO_BYTES;
    container.disk?.consume(data.length);
    this.#environment.metrics.written.increment(data.length);
    return isPackedPiece(request, packBytesForPieces(this.#environment))
      ? this.#commitRecord(container, request, { chunk, data })
      : this.#writeSegment(container, request, { chunk, data });
  }

  async #writeSegment(container: Container, request: DatanodeRequest, { chunk, data }: Segment) {
    await container.openBlock(request.localId).write(chunk, data);
    if (request.whole !== undefined) await this.#commitFile(container, request);
  }

  async #commitRecord(
    container: Container,
    request: DatanodeRequest,
    { chunk, data }: Segment,
  ): Promise<void> {
    const { localId, dataCrc } = request;
    const piece = pieceOf(request);
    const trailer = this.#trailerOf(container, piece);
    if (data.length === 0 && trailer === undefined) {
      await container.ready;
      return await this.#commit(container, request, piece, false);
    }
    // While the record is staged, compaction leaves its pack alone.
    const entry = { term: 0, index: localId };
    let committed: Promise<void>;
    try {
      const record = await container.packs.append({
        localId,
        chunk,
        data,
        dataCrc,
        trailer,
        entry,
      });
      const stored = data.length === 0 ? piece : indexed(pieceOf(request, record), trailer);
      committed = this.#commit(container, request, stored, trailer !== undefined, record[0]);
    } finally {
      container.packs.staged.delete(entry.index);
    }
    await committed;
  }

  async #commitFile(container: Container, request: DatanodeRequest): Promise<void> {
    const { localId, chunks } = request;
    const file = container.openBlock(localId);
    if (!chunks.every((one) => file.holds(one))) throw notOpen(request, 'lacks earlier segments');
    const piece = pieceOf(request);
    const trailer = this.#trailerOf(container, piece);
    const endsInTrailer = trailer !== undefined && (await file.writeTrailer(trailer, piece.length));
    await file.sync(true);
    const committed = this.#commit(container, request, indexed(piece, trailer), endsInTrailer);
    container.openBlocks.delete(localId);
    await committed;
  }

  /** Also a piece that waits for its row gets one, from which a restore can rebuild that row. */
  #trailerOf(container: Container, piece: Block): Buffer | undefined {
    return mayWriteTrailers(this.#environment.index) ? encodeTrailer(container, piece) : undefined;
  }

  async #acknowledge(container: Container, request: DatanodeRequest, isRepeatable: boolean) {
    const { index } = this.#environment;
    if (isRepeatable) await index.capacity();
    else {
      const isAnnounced = container.row.unindexedFrom !== undefined;
      await index.flush();
      if (isAnnounced) this.#recoverable.add(container);
    }
    if (!container.isReplica || container.row.isUnsynced === true) {
      throw notOpen(request, 'has a failing disk');
    }
  }

  /**
   * Adds the row at once, or throws. The promise resolves when a startup would find the piece.
   * Records are committed in the order of their positions, so no later one is before `pack`.
   */
  #commit(
    container: Container,
    request: DatanodeRequest,
    block: Block,
    hasTrailer: boolean,
    pack?: number,
  ): Promise<void> {
    const { index, metrics } = this.#environment;
    const { localId } = request;
    this.#checkWritable(container, request);
    // Ids grow, so a tombstone with this number covers the blocks so far, and no later ones.
    const commitSequenceId = Math.max(container.row.commitSequenceId, localId);
    const from = pack ?? container.row.unindexedFrom ?? 0;
    const addRow = (tx: Transaction): void => {
      const unindexedFrom = mayWriteTrailers(tx) ? from : undefined;
      container.addCommitted(tx, block, { commitSequenceId, unindexedFrom });
    };
    const isRepeatable = hasTrailer && this.#recoverable.has(container);
    index.write(addRow, { isRepeatable });
    metrics.blockCommits.increment();
    return this.#acknowledge(container, request, isRepeatable);
  }
}

function pieceOf({ localId, chunks, whole }: DatanodeRequest, record?: PackPosition): Block {
  return createPiece(localId, chunks, whole, record);
}

function checkRequest(request: DatanodeRequest, shard: ShardOf, isVerified: boolean): void {
  const { localId, chunk, data, whole, chunks } = request;
  const refuse = (why: string): StoreError => invalidPiece(request, why);
  if (localId < 1) throw refuse('has no id');
  if (chunk === undefined || data === undefined) {
    if (whole === undefined || chunks.length > 0) throw refuse('has no bytes');
  } else if (chunk.offset + chunk.length > MAX_BLOCK_BYTES || chunk.length === 0) {
    throw refuse('is out of range');
  } else if (!isVerified && !matchesChunk(chunk, data)) throw refuse('fails its checksums');
  if (whole === undefined) return;
  checkPiece(request, shard, chunk === undefined ? 0 : chunk.offset + chunk.length);
}

/** For the request that commits a piece whose bytes go up to `end`. */
function checkPiece(request: DatanodeRequest, shard: ShardOf, end: number): void {
  const { containerId, localId, whole, chunks } = request;
  const refuse = (why: string): StoreError => invalidPiece(request, why);
  if (whole === undefined) throw refuse('does not describe its block');
  const piece = pieceAt(shard, localId, containerId - shard.firstId);
  const isComplete = isGapless(chunks) && end === lengthOf(chunks);
  if (!isComplete || end !== pieceBytesOf(shard, whole.length, piece)) {
    throw refuse('has the wrong length');
  }
  if (keepsChunks(shard, piece) && !isDescribed(whole)) throw refuse("lacks its block's checksums");
}

const invalidPiece = (request: DatanodeRequest, why: string): StoreError =>
  new StoreError('InvalidArgument', `a piece of ${nameOf(request)} ${why}`);

const isGapless = (chunks: readonly Chunk[]): boolean =>
  chunks.every(({ offset }, n) => offset === lengthOf(chunks.slice(0, n)));

function isDescribed({ length, digest, chunks = [] }: WholeBlock): boolean {
  return isGapless(chunks) && lengthOf(chunks) === length && digestOf(chunks) === digest;
}

function notOpen({ containerId }: DatanodeRequest, why: string): StoreError {
  return new StoreError('ContainerClosed', `the shard ${containerId} ${why}`);
}
