/** What a pipeline's leader checks before it logs a write. */
import { StateMachineException } from 'kontiki';
import { MAX_BLOCK_BYTES, MAX_PACKED_BYTES } from '../../model/blocks.js';
import {
  ChecksumType,
  type Chunk,
  checksumBytesOf,
  chunksAgree,
  lengthOf,
  sameChunk,
} from '../../model/checksums.js';
import {
  CONTAINER_NOT_OPEN_CLASS,
  Command,
  commandName,
  type DatanodeRequest,
  MAX_CHUNK_BYTES,
} from '../../proto/datanode-types.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';

/** Smaller ranges would let the checksums of a block outgrow a message. */
const MIN_BYTES_PER_CHECKSUM = 1024;

/**
 * Each PutBlock lists all chunks of its block, so the work for a block grows with the square of its
 * syncs. A writer of this many small chunks is sent to another block (spec: O-67).
 */
export const MAX_SMALL_CHUNKS = 512;
const SMALL_CHUNK_BYTES = 64 * 1024;

/** Refuses a request that is wrong. */
export function refusal(why: string, javaClass = 'java.io.IOException'): StateMachineException {
  return new StateMachineException(undefined, javaClass, why, { leaderShouldStepDown: false });
}

/** Refuses a write, and makes its client take a block in another container. */
export function notOpen(why: string): StateMachineException {
  return refusal(why, CONTAINER_NOT_OPEN_CLASS);
}

export function checkIds(request: DatanodeRequest): void {
  if (request.containerId < 1 || request.localId < 1) throw refusal('ids start at 1');
}

function checkChunk(chunk: Chunk): void {
  if (chunk.length < 1 || chunk.length > MAX_CHUNK_BYTES) {
    throw refusal(`a chunk has 1 to ${MAX_CHUNK_BYTES} bytes, not ${chunk.length}`);
  }
  if (chunk.offset + chunk.length > MAX_BLOCK_BYTES) {
    throw refusal(`a block has at most ${MAX_BLOCK_BYTES} bytes`);
  }
  if (chunk.checksumType !== ChecksumType.NONE && chunk.bytesPerChecksum < MIN_BYTES_PER_CHECKSUM) {
    throw refusal(`a checksum covers at least ${MIN_BYTES_PER_CHECKSUM} bytes`);
  }
  if (chunk.checksums.length !== checksumBytesOf(chunk)) {
    throw refusal('a chunk has the wrong number of checksums');
  }
}

/** The checks that need neither state nor the bytes. */
export function checkWrite(request: DatanodeRequest): void {
  const { command, chunk, chunks, unsupported } = request;
  const isCommit = command === Command.PutBlock;
  if (!isCommit && command !== Command.WriteChunk && command !== Command.PutSmallFile) {
    throw refusal(`the command ${commandName(command)} is not supported through Raft`);
  }
  if (unsupported !== undefined) throw refusal(`${unsupported} is not supported`);
  checkIds(request);
  let end = 0;
  for (const listed of chunks) {
    checkChunk(listed);
    if (listed.offset !== end) throw refusal('the chunks of a block must follow each other from 0');
    end += listed.length;
  }
  if (isCommit) return;
  if (chunk === undefined) throw refusal('the request has no chunk');
  checkChunk(chunk);
  if (command === Command.PutSmallFile && chunk.length > MAX_PACKED_BYTES) {
    throw refusal(`PutSmallFile takes at most ${MAX_PACKED_BYTES} bytes: use WriteChunk`);
  }
}

export function checkMatch(request: DatanodeRequest, isMatch: boolean): void {
  if (isMatch) return;
  throw refusal(`a chunk of ${nameOf(request)} does not match its length or checksums`);
}

/** The container for a new write, created if need be. Throws if it takes none. */
export function writableContainer(
  containers: ContainerSet,
  pipelineId: string,
  { command, containerId }: DatanodeRequest,
): Container {
  const known = containers.get(containerId);
  if (known !== undefined) {
    const { state, pipelineId: owner } = known.row;
    if (state !== 'open' || known.isClosing) throw notOpen(`container ${containerId} is closed`);
    if (owner !== pipelineId) throw notOpen(`container ${containerId} is on another pipeline`);
    if (known.row.isUnsynced) throw notOpen(`an fsync has failed in container ${containerId}`);
  }
  const disk = known === undefined ? containers.chooseDisk() : known.disk;
  // A commit needs no space.
  if (disk === undefined || (disk.freeBytes === 0 && command !== Command.PutBlock)) {
    throw notOpen(`the disk of container ${containerId} is full or has failed`);
  }
  return known ?? containers.ofPipeline(containerId, pipelineId);
}

/** The chunks of a block that are committed or logged to be, which nothing may change. */
function promisedChunks(container: Container, request: DatanodeRequest): readonly Chunk[] {
  const found = container.find(request.localId);
  if (found === 'deleted') throw notOpen(`${nameOf(request)} is deleted`);
  const open = container.openBlocks.get(request.localId);
  const proposed = container.proposed.get(request.localId);
  const isSmall = proposed !== undefined || found?.record !== undefined;
  const isOtherKind =
    request.command === Command.PutSmallFile
      ? !isSmall && (found !== undefined || open !== undefined)
      : isSmall;
  if (isOtherKind) throw conflict(request);
  if (proposed !== undefined) return [proposed];
  const [committed, logged] = [found?.chunks ?? [], open?.logged?.chunks ?? []];
  return logged.length > committed.length ? logged : committed;
}

function conflict(request: DatanodeRequest): StateMachineException {
  return notOpen(`${nameOf(request)} already has other bytes`);
}

/** The chunks of a PutBlock that the leader does not know to hold. */
export function unknownChunks(container: Container, request: DatanodeRequest): Chunk[] {
  const promised = promisedChunks(container, request);
  if (!chunksAgree(promised, request.chunks)) throw conflict(request);
  const open = container.openBlocks.get(request.localId);
  return request.chunks.slice(promised.length).filter((chunk) => open?.holds(chunk) !== true);
}

/** The last check, in log order. It notes the write, for the checks of those after it. */
export function admit(container: Container, request: DatanodeRequest): void {
  const { command, localId, chunks } = request;
  if (container.finalizing.has(localId) || container.row.finalizedIds?.includes(localId)) {
    throw notOpen(`${nameOf(request)} is finalized, because the lease of its file was recovered`);
  }
  if (command === Command.PutBlock) {
    if (unknownChunks(container, request).length > 0) {
      throw notOpen(`the leader lacks bytes of ${nameOf(request)}, or they fail their checksums`);
    }
    const open = container.openBlock(localId);
    if (chunks.length < (open.logged?.chunks.length ?? 0)) return;
    open.logged = { index: Number.POSITIVE_INFINITY, chunks, isHeld: false };
    return;
  }
  const chunk = request.chunk as Chunk;
  const promised = promisedChunks(container, request);
  if (command === Command.PutSmallFile) {
    if (!chunksAgree(promised, chunks)) throw conflict(request);
    container.proposed.set(localId, chunk);
    return;
  }
  if (promised.some((own) => sameChunk(own, chunk))) return;
  if (promised.length >= MAX_SMALL_CHUNKS && chunk.offset < promised.length * SMALL_CHUNK_BYTES) {
    throw notOpen(`${nameOf(request)} has ${promised.length} small chunks: take another block`);
  }
  const open = container.openBlock(localId);
  const isNew = chunk.offset >= Math.max(lengthOf(promised), open.heldEnd);
  if (!isNew && (chunk.offset < lengthOf(promised) || !open.holds(chunk))) throw conflict(request);
  open.claim(chunk);
}
