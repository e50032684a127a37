import { loanOf } from 'kontiki/internal';
import { type Chunk, sameChunk, sliceChunk } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import { assertMounted } from '../disk/disk-identity.js';
import type { Environment } from '../environment.js';
import type { Container } from './container.js';
import { type ReadFault, readChunkAt } from './open-block.js';
import { RECORD_HEADER_BYTES } from './pack-records.js';
import { type Block, createBlock, storedBytesOf } from './rows.js';
import { trailerSliceOf } from './trailers.js';

export const SLICE_BYTES = 1024 * 1024;

/** The ranges, of about `size` bytes and with their checksums, that cover a range of a block. */
export function* slicesOf(
  { chunks }: Pick<Block, 'chunks'>,
  start = 0,
  end = Number.POSITIVE_INFINITY,
  size = SLICE_BYTES,
): Generator<Chunk, void> {
  for (const chunk of chunks) {
    const chunkEnd = Math.min(end, chunk.offset + chunk.length);
    for (let at = Math.max(start, chunk.offset); at < chunkEnd; ) {
      const slice = sliceChunk(chunk, at, Math.min(chunkEnd, at + size));
      yield slice;
      at = slice.offset + slice.length;
    }
  }
}

/** The slices of all that a row relies on, from an offset of its block: its trailer comes last. */
export function* storedSlicesOf(block: Block, start = 0): Generator<Chunk, void> {
  yield* slicesOf(block, start);
  const trailer = trailerSliceOf(block);
  if (trailer !== undefined) yield trailer;
}

/**
 * A block as of the log entry `commitSequenceId` or later. A reader that names an entry proves that
 * it is committed, so a follower serves it even before it has heard so from its leader.
 */
export function findCommitted(
  container: Container,
  localId: number,
  commitSequenceId: number,
): Block | undefined {
  const found = container.find(localId);
  if (found === 'deleted') return undefined;
  if (found !== undefined && found.commitSequenceId >= commitSequenceId) return found;
  if (container.row.state !== 'open' || container.row.shard !== undefined) return undefined;
  const staged = container.packs.staged.get(commitSequenceId);
  if (staged?.localId === localId && staged.chunk !== undefined) {
    return createBlock(localId, commitSequenceId, [staged.chunk], staged.position);
  }
  const logged = container.openBlocks.get(localId)?.logged;
  if (logged?.index !== commitSequenceId || !logged.isHeld) return undefined;
  return createBlock(localId, commitSequenceId, logged.chunks);
}

type Folder = Pick<Container, 'directory'>;

/** The file that has the bytes of a block, and where they begin in it. */
export function placeOf(
  { directory }: Folder,
  { localId, record }: Pick<Block, 'localId' | 'record'>,
): readonly [path: string, offset: number] {
  if (record === undefined) return [`${directory}/${localId}.block`, 0];
  return [`${directory}/${record[0]}.pack`, record[1] + RECORD_HEADER_BYTES];
}

function readStored(
  environment: Environment,
  folder: Folder,
  block: Pick<Block, 'localId' | 'record'>,
  slice: Chunk,
): Promise<Buffer | ReadFault> {
  const [path, offset] = placeOf(folder, block);
  return readChunkAt(environment, path, offset + slice.offset, slice);
}

/**
 * One attempt to read a slice of a block. Undefined may also stand for an error that will pass, so
 * it is no reason to give bytes up.
 */
export async function trySlice(
  environment: Environment,
  folder: Folder,
  block: Pick<Block, 'localId' | 'record'>,
  slice: Chunk,
): Promise<Buffer | undefined> {
  const data = await readStored(environment, folder, block, slice);
  return Buffer.isBuffer(data) ? data : undefined;
}

/** Whether a block's file or record has its stored bytes, or these slices. This marks nothing. */
export async function hasChunks(
  environment: Environment,
  folder: Folder,
  block: Block,
  slices: Iterable<Chunk> = storedSlicesOf(block),
): Promise<boolean> {
  for (const slice of slices) {
    const data = await trySlice(environment, folder, block, slice);
    if (data === undefined) return false;
    loanOf(data)?.release();
  }
  return true;
}

/** Reads a block, or some slices of it. Resolves to what `readSlice` has thrown, if anything. */
export async function verifyBlock(
  environment: Environment,
  container: Container,
  block: Block,
  slices: Iterable<Chunk> | AsyncIterable<Chunk> = storedSlicesOf(block),
): Promise<StoreError | undefined> {
  try {
    for await (const slice of slices) {
      loanOf(await readSlice(environment, container, block, slice))?.release();
    }
    return undefined;
  } catch (error) {
    if (isStoreError(error, 'Corrupt', 'NoSuchBlock')) return error;
    throw error;
  }
}

/** Joins a range of a block from the whole slices that cover it, so that each byte is verified. */
export async function readRange(
  read: (slice: Chunk) => Promise<Uint8Array>,
  block: Pick<Block, 'chunks'>,
  start: number,
  end: number,
  size = SLICE_BYTES,
): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for (const slice of slicesOf(block, start, end, size)) {
    parts.push((await read(slice)).subarray(Math.max(0, start - slice.offset), end - slice.offset));
  }
  if (parts.length === 1) return parts[0] as Uint8Array;
  const joined = Buffer.concat(parts);
  for (const part of parts) loanOf(part)?.release();
  return joined;
}

/**
 * Reads and verifies a slice. Throws `NoSuchBlock`, or `Corrupt` and marks the container so. Only
 * a `Corrupt` with `details.isDamaged` proves that the bytes are gone from this container.
 */
export async function readSlice(
  environment: Environment,
  container: Container,
  block: Block,
  slice: Chunk,
): Promise<Buffer> {
  const { localId } = block;
  for (let tried = block, isRetry = false; ; isRetry = true) {
    const data = await readStored(environment, container, tried, slice);
    if (Buffer.isBuffer(data)) return data;
    const readError = await readErrorOf(environment, container, data);
    // It may have been compacted, repaired or deleted during the read.
    const name = nameOf({ containerId: container.id, localId });
    const current = await container.load(localId);
    const end = slice.offset + slice.length;
    if (!container.isReplica || typeof current !== 'object' || storedBytesOf(current) < end) {
      throw new StoreError('NoSuchBlock', `${name} is not here`);
    }
    if (isRetry && `${current.record}` === `${tried.record}`) {
      const range = `between ${slice.offset} and ${end}`;
      const isDamaged = readError === undefined;
      const why = isDamaged
        ? `${name} is missing or fails its checksum ${range}`
        : `${name} cannot be read ${range} on ${container.disk?.path}: ${readError}`;
      container.markCorrupt(why);
      throw new StoreError('Corrupt', why, { details: { isDamaged } });
    }
    tried = current;
  }
}

/** Undefined if the drive has shown that it lacks the bytes. An empty mount point shows nothing. */
async function readErrorOf({ fs }: Environment, { disk }: Container, fault: ReadFault) {
  if (fault === 'wrong') return undefined;
  if (fault !== 'missing') return messageOf(fault);
  if (disk === undefined) return 'its disk has failed';
  return await assertMounted(fs, disk).then(() => undefined, messageOf);
}

/** The bytes of a chunk that the log entry `index` names, applied or not, if they are here. */
export async function readLogged(
  environment: Environment,
  container: Container,
  { localId, index, chunk }: { localId: number; index: number; chunk: Chunk },
): Promise<Buffer | undefined> {
  if (!container.isReplica) return undefined;
  const staged = container.packs.staged.get(index);
  if (staged?.localId === localId) {
    const record = staged.position;
    const data = await trySlice(environment, container, { localId, record }, chunk);
    if (data !== undefined) return data;
  }
  const found = await container.load(localId);
  if (found === 'deleted') return undefined;
  if (found?.chunks.some((own) => sameChunk(own, chunk))) {
    return readSlice(environment, container, found, chunk).catch((error) => {
      if (error instanceof StoreError) return undefined;
      throw error;
    });
  }
  const open = container.openBlocks.get(localId);
  // A pending commit may be waiting for the very member that asks.
  if (open?.logged?.isHeld !== false) await open?.settled();
  return trySlice(environment, container, { localId, record: undefined }, chunk);
}
