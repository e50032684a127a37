import { loopSize } from '../../common/loop-size.js';
import { type BlockRef, MAX_BLOCK_BYTES, SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { ChecksumType, type Chunk, chunkOf, digestOf } from '../../model/checksums.js';
import { isStoreError, messageOf, type Reason, StoreError } from '../../model/errors.js';
import { pieceAt, pieceBytesOf, placeOf } from '../../model/pieces.js';
import {
  type BlockData,
  Command,
  commandName,
  type DatanodeRequest,
  type DatanodeResponse,
  MAX_CHUNK_BYTES,
  Result,
} from '../../proto/datanode-types.js';
import type { DecodedReads, ReadableBlock } from '../../rpc/datanode/decoded-reads.js';
import {
  type BlockPlace,
  type PlacedSlice,
  pieceRefOf,
  type StoredRef,
  toPlacedSlice,
} from '../../rpc/datanode/local-blocks.js';
import { nameOf, provesDamage } from '../../rpc/datanode/reads.js';
import type { ShardWrites } from '../coding/shard-writes.js';
import type { Environment } from '../environment.js';
import {
  placeOf as filePlaceOf,
  findCommitted,
  readLogged,
  readRange,
  readSlice,
  SLICE_BYTES,
  slicesOf,
  verifyBlock,
} from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import type { Block } from '../storage/rows.js';
import { detailed, isTooCoarse, lacksWriterChecksums } from '../storage/trailer-reads.js';
import type { Pipelines } from '../write/pipelines.js';

/** The limits of a page of ListBlock: its blocks, their checksums, and what it verifies. */
const MAX_PAGE_BLOCKS = 1000;
const MAX_PAGE_CHECKSUM_BYTES = 1024 * 1024;
const MAX_PAGE_VERIFIED_BYTES = MAX_BLOCK_BYTES / 4;
/** A page of a check that has so much is a step of background work, and gives way to clients. */
const STEP_BYTES = 1024 * 1024;
/** More than in a page of a rebuild, which makes its own steps. */
const STEP_BLOCKS = 300;
/** Each costs a seek or two, and a page that verifies nothing has the timeout of any read. */
const MAX_PAGE_TRAILERS = loopSize(32, 1);
/** About the size of a chunk's description without its checksums. */
const CHUNK_INFO_BYTES = 64;
/** A reader asks again after so many, and so learns that a disk has become slow or has failed. */
const MAX_PLACED_SLICES = 16;

const RESULTS: Partial<Record<Reason, number>> = {
  InvalidArgument: Result.MALFORMED_REQUEST,
  InvalidRange: Result.UNABLE_TO_FIND_CHUNK,
  NotSupported: Result.UNSUPPORTED_REQUEST,
  NoSuchBlock: Result.NO_SUCH_BLOCK,
  Corrupt: Result.CHECKSUM_MISMATCH,
  ContainerClosed: Result.CONTAINER_NOT_OPEN,
};

export interface CodingRequests {
  readonly decoded: Pick<DecodedReads, 'find'>;
  readonly writes: Pick<ShardWrites, 'write'>;
}

export function failureOf(error: unknown): DatanodeResponse {
  if (isStoreError(error) && error.details['wholeLength'] !== undefined) {
    const wholeLength = Number(error.details['wholeLength']);
    return { result: Result.OTHER_BLOCK_LENGTH, message: error.message, wholeLength };
  }
  const known = isStoreError(error)
    ? (error.details['result'] ?? RESULTS[error.reason])
    : undefined;
  const response = { result: Number(known ?? Result.IO_EXCEPTION), message: messageOf(error) };
  return provesDamage(error) ? { ...response, isDamaged: true } : response;
}

/** Answers the requests of the read port. Its methods throw what `failureOf` translates. */
export class ReadRequests {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  readonly #coding: CodingRequests;
  readonly #pipelines: Pick<Pipelines, 'settle'>;

  constructor(
    environment: Environment,
    containers: ContainerSet,
    coding: CodingRequests,
    pipelines: Pick<Pipelines, 'settle'>,
  ) {
    this.#pipelines = pipelines;
    this.#coding = coding;
    this.#environment = environment;
    this.#containers = containers;
  }

  /** Any request but ReadBlock. The checksums of a writer in this process need no check. */
  async answer(request: DatanodeRequest, isLocal = false): Promise<DatanodeResponse> {
    switch (request.command) {
      case Command.GetBlock:
        return { result: Result.SUCCESS, block: (await this.#find(request)).block };
      case Command.GetCommittedBlockLength:
        return { result: Result.SUCCESS, committed: await this.#settled(request, false) };
      case Command.FinalizeBlock:
        return { result: Result.SUCCESS, block: await this.#settled(request, true) };
      case Command.GetSmallFile:
        return this.#smallFile(request);
      case Command.ReadChunk:
        return this.#chunk(request);
      case Command.ListBlock:
        return this.#list(request);
      case Command.ListContainer: {
        const shards = this.#containers.shards.of(request.containerId);
        const described = shards.flatMap(({ id, row }) => (row.shard ? { id, ...row.shard } : []));
        return { result: Result.SUCCESS, shards: described };
      }
      default: {
        const isPiece = request.data !== undefined || request.whole !== undefined;
        if (request.command === Command.WriteChunk && isPiece) {
          await this.#coding.writes.write(request, isLocal);
          return { result: Result.SUCCESS };
        }
        const name = commandName(request.command);
        throw new StoreError('NotSupported', `the command ${name} is not supported on this port`);
      }
    }
  }

  /** The responses to ReadBlock. */
  async *slices(request: DatanodeRequest): AsyncGenerator<DatanodeResponse, void> {
    const { block, read } = await this.#find(request);
    const { offset, length, limit } = request;
    if (offset >= block.length) throw outOfRange(request, block);
    const end = length === 0 ? block.length : offset + length;
    const size = limit === 0 ? SLICE_BYTES : Math.min(limit, 4 * SLICE_BYTES);
    for (const chunk of slicesOf(block, offset, end, size)) {
      yield { result: Result.SUCCESS, chunk, data: await read(chunk) };
    }
  }

  /** See `LocalBlocks.place`. The request is a ReadBlock of at least one byte. */
  async place(request: DatanodeRequest): Promise<BlockPlace | undefined> {
    if (this.#isDecoded(request)) return undefined;
    const { container, block } = await this.#findStored(request);
    const { disk } = container;
    if (request.offset >= block.length) throw outOfRange(request, block);
    if (disk?.isPrompt !== true) return undefined;
    const slices: PlacedSlice[] = [];
    for (const slice of slicesOf(block, request.offset, request.offset + request.length)) {
      if (slice.checksumType === ChecksumType.NONE) return undefined;
      if (slices.push(toPlacedSlice(slice)) === MAX_PLACED_SLICES) break;
    }
    const [path, offset] = filePlaceOf(container, block);
    const { diskTimeoutMs } = this.#environment.settings;
    return { disk: disk.path, diskTimeoutMs, path, offset, slices };
  }

  /** What a read of a whole block would ask of this datanode: a replica, or data pieces. */
  partsOf(block: BlockRef): StoredRef[] {
    const { containerId, localId } = block;
    const container = this.#containers.get(containerId);
    if (container?.isReplica === true && container.row.shard === undefined) return [block];
    return this.#containers.shards.of(containerId).flatMap(({ id, row: { shard } }) => {
      if (shard === undefined) return [];
      const piece = pieceAt(shard, localId, id - shard.firstId);
      const hasData = piece < shard.k && pieceBytesOf(shard, block.length, piece) > 0;
      return hasData ? pieceRefOf(shard, block, piece) : [];
    });
  }

  /** A block with every write that was acknowledged (spec: O-61a). */
  async #settled(request: DatanodeRequest, isFinal: boolean): Promise<ReadableBlock['block']> {
    if (!this.#containers.decodes(request.containerId)) {
      const { state, pipelineId = '' } = this.#container(request).row;
      const isCurrent =
        state === 'closed' ||
        (state === 'open' && (await this.#pipelines.settle(pipelineId, request, isFinal)));
      if (!isCurrent) {
        const why = `this ${state} replica may lack the last writes of ${nameOf(request)}`;
        throw new StoreError('Unavailable', why);
      }
    }
    return (await this.#find(request)).block;
  }

  async #find(request: DatanodeRequest): Promise<ReadableBlock> {
    if (this.#isDecoded(request)) return this.#coding.decoded.find(request);
    const { container, block } = await this.#findStored(request);
    return { block, read: (slice) => readSlice(this.#environment, container, block, slice) };
  }

  #isDecoded({ containerId, shardPlace }: DatanodeRequest): boolean {
    return shardPlace === 0 && this.#containers.decodes(containerId);
  }

  async #findStored(request: DatanodeRequest): Promise<{ container: Container; block: Block }> {
    const container = this.#container(request);
    const find = () => this.#findLoaded(container, request);
    const found = await container.withBlocks([request.localId], find);
    if (!needsTrailer(container, found.block, request)) return found;
    return { container, block: await detailed(this.#environment, container, found.block) };
  }

  #assertCurrent(container: Container, request: DatanodeRequest): void {
    if (this.#container(request) === container) return;
    throw new StoreError('Unavailable', `container ${container.id} was replaced: read it again`);
  }

  #findLoaded(container: Container, request: DatanodeRequest) {
    const { containerId, shardPlace } = request;
    this.#assertCurrent(container, request);
    const { shard } = container.row;
    if (shardPlace !== 0 && shardPlace !== (shard && placeOf(shard, containerId))) {
      const what = `container ${containerId} is not the shard that the reader assumes`;
      throw new StoreError('NoSuchBlock', `${what}, but another from before a restore`);
    }
    const block = this.#block(container, request);
    checkWholeLength(request, block);
    if (container.disk?.isPrompt === false && this.#containers.shards.canSpare(container)) {
      throw new StoreError('Unavailable', `the disk of the shard ${containerId} is slow`);
    }
    return { container, block };
  }

  #container({ containerId }: DatanodeRequest): Container {
    const container = this.#containers.get(containerId);
    if (container?.isReplica === true) return container;
    const details = { result: Result.CONTAINER_NOT_FOUND };
    throw new StoreError('NoSuchBlock', `container ${containerId} is not here`, { details });
  }

  #block(container: Container, request: DatanodeRequest): Block {
    const block = findCommitted(container, request.localId, request.commitSequenceId);
    if (block !== undefined) {
      const { digest } = request;
      if (digest === 0 || digest === (block.whole?.digest ?? digestOf(block.chunks))) return block;
      const text = `${nameOf(request)} has other bytes here than those that its key committed`;
      throw new StoreError('Corrupt', text);
    }
    if (container.row.commitSequenceId >= request.commitSequenceId) {
      throw new StoreError('NoSuchBlock', `${nameOf(request)} is not here`);
    }
    const text = `this replica has not reached the commit of ${nameOf(request)}`;
    throw new StoreError('NoSuchBlock', text, { details: { result: Result.UNKNOWN_BCSID } });
  }

  /** Of a block that has grown beyond a small one, the start. */
  async #smallFile(request: DatanodeRequest): Promise<DatanodeResponse> {
    const found = await this.#find(request);
    const { block } = found;
    const [only] = block.chunks;
    if (only !== undefined && only.length === block.length && only.length <= SMALL_BLOCK_BYTES) {
      return { result: Result.SUCCESS, chunk: only, data: await found.read(only) };
    }
    const data = await readRange(found.read, block, 0, Math.min(block.length, SMALL_BLOCK_BYTES));
    return { result: Result.SUCCESS, chunk: chunkOf(0, data), data };
  }

  async #chunk(request: DatanodeRequest): Promise<DatanodeResponse> {
    const { chunk, localId, commitSequenceId: index } = request;
    if (chunk === undefined || chunk.length < 1 || chunk.length > MAX_CHUNK_BYTES) {
      throw new StoreError('InvalidArgument', `ReadChunk reads 1 to ${MAX_CHUNK_BYTES} bytes`);
    }
    if (request.isUncommitted) {
      const container = this.#container(request);
      const data = await readLogged(this.#environment, container, { localId, index, chunk });
      if (data !== undefined) return { result: Result.SUCCESS, chunk, data };
      throw new StoreError('NoSuchBlock', `these bytes of ${nameOf(request)} are not here`);
    }
    const found = await this.#find(request);
    const end = chunk.offset + chunk.length;
    if (end > found.block.length) throw outOfRange(request, found.block);
    const data = await readRange(found.read, found.block, chunk.offset, end, MAX_CHUNK_BYTES);
    return { result: Result.SUCCESS, chunk, data };
  }

  async #list(request: DatanodeRequest): Promise<DatanodeResponse> {
    const container = this.#container(request);
    const before = container.row;
    const limit = Math.min(request.limit, MAX_PAGE_BLOCKS);
    const blocks: BlockData[] = [];
    let checksumBytes = 0;
    let verifiedBytes = 0;
    let trailers = 0;
    // An open descriptor would hide that its file is gone.
    if (request.verify) this.#environment.files.forgetDirectory(container.directory);
    for await (const row of limit > 0 ? container.blocks(request.localId) : []) {
      const isRowEnough = request.isBrief && !request.verify;
      const block = isRowEnough ? row : await this.#listed(container, row, request.verify);
      if (block === undefined) continue;
      blocks.push(block);
      if (!isRowEnough && lacksWriterChecksums(container, row)) trailers++;
      if (trailers >= MAX_PAGE_TRAILERS) break;
      checksumBytes += [...block.chunks, ...(block.whole?.chunks ?? [])].reduce(addChecksums, 0);
      if (request.verify) verifiedBytes += row.length;
      if (blocks.length >= limit || checksumBytes >= MAX_PAGE_CHECKSUM_BYTES) break;
      if (verifiedBytes >= MAX_PAGE_VERIFIED_BYTES) break;
    }
    if (verifiedBytes >= STEP_BYTES || (request.isBrief && blocks.length >= STEP_BLOCKS)) {
      await this.#environment.scheduler.untilWindow('routine', this.#environment.signal);
    }
    // The rows of a container that is being deleted would look like a short list.
    this.#assertCurrent(container, request);
    const { state, commitSequenceId } = before;
    // A repair may have gone back in the deletions, and added a block that is listed here.
    const deletionSequence = Math.min(before.deletionSequence, container.row.deletionSequence);
    const page = { blocks, isClosed: state === 'closed', commitSequenceId, deletionSequence };
    return { result: Result.SUCCESS, page };
  }

  /** A block as a page has it. Undefined if it was deleted meanwhile. */
  async #listed(container: Container, row: Block, verify: boolean): Promise<BlockData | undefined> {
    const environment = this.#environment;
    let { whole } = row;
    try {
      if (lacksWriterChecksums(container, row)) {
        whole = (await detailed(environment, container, row)).whole;
      }
    } catch (error) {
      if (isStoreError(error, 'NoSuchBlock')) return undefined;
      throw error;
    }
    const failure = verify ? await verifyBlock(environment, container, row) : undefined;
    if (failure?.reason === 'NoSuchBlock') return undefined;
    return { ...row, whole, corruption: failure?.message };
  }
}

function needsTrailer(container: Container, block: Block, request: DatanodeRequest): boolean {
  const { command, chunk } = request;
  if (command === Command.GetBlock) return lacksWriterChecksums(container, block);
  const { offset, length } = command === Command.ReadChunk && chunk ? chunk : request;
  return isTooCoarse(container, block, offset, length === 0 ? block.length : offset + length);
}

/** A piece is never taken for a block, nor for a piece of a block that is cut in another way. */
function checkWholeLength(request: DatanodeRequest, { whole }: Block): void {
  const [assumed, actual] = [request.whole?.length, whole?.length];
  if (assumed === actual || request.command === Command.GetBlock) return;
  if (assumed === undefined || actual === undefined || actual < assumed) {
    throw new StoreError('NoSuchBlock', `${nameOf(request)} is not here in this form`);
  }
  const details = { wholeLength: actual };
  throw new StoreError('InvalidRange', `${nameOf(request)} has ${actual} bytes`, { details });
}

function addChecksums(sum: number, chunk: Chunk): number {
  return sum + CHUNK_INFO_BYTES + chunk.checksums.length;
}

function outOfRange(request: DatanodeRequest, { length }: ReadableBlock['block']): StoreError {
  return new StoreError('InvalidRange', `${nameOf(request)} has only ${length} bytes here`);
}
