/**
 * A *trailer* follows the bytes of a piece in its file or its pack, and has all its checksums
 * (spec: O-50c). It is a record of `pack-records.ts` with the local id 0. In place of a log index
 * its header has the block's local id, and in place of a term a tag of the shard. Its bytes are the
 * piece's full row as JSON, without a location, and then the length of the whole trailer (u32).
 *
 * The row in the index keeps one CRC for each MiB of the piece, and one of the trailer. So it still
 * verifies every stored byte by itself, and a read of whole slices needs no trailer and no seek to
 * one. A piece and its shard decide each byte of the trailer, so any copy of it fits the row.
 *
 * The row of a small block or an empty piece names no trailer. Such a piece has one only to stand
 * in for its row until that is durable (spec: O-52), and compaction drops it.
 */

import * as v from 'valibot';
import type { Database } from '../../db/database.js';
import { levelOf } from '../../db/levels.js';
import type { Reader } from '../../db/types.js';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import {
  ChecksumType,
  type Chunk,
  checksumBytesOf,
  RunningChecksums,
} from '../../model/checksums.js';
import { crc32, crc32c } from '../../model/crc.js';
import { joinChecksums } from '../../model/joined-checksums.js';
import { placeOf } from '../../model/pieces.js';
import { headerOf, RECORD_HEADER_BYTES, TRAILER_ID } from './pack-records.js';
import { type Block, type ContainerRow, createPiece, fromBlockRow, toBlockRow } from './rows.js';

export const TRAILER_LEVEL = 4;
const BYTES_PER_ROW_CHECKSUM = 1024 * 1024;
export const LENGTH_BYTES = 4;
/** Far above any trailer. Bytes that only look like one may claim any length. */
export const MAX_TRAILER_BYTES = 32 * 1024 * 1024;

interface Shard {
  readonly id: number;
  readonly row: Pick<ContainerRow, 'shard' | 'origin'>;
}

const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const CHUNKS = v.array(v.strictTuple([COUNT, v.enum(ChecksumType), COUNT, v.string()]));
const FULL_ROW = v.pipe(
  v.string(),
  v.parseJson(),
  v.strictTuple([COUNT, CHUNKS, v.null(), v.strictTuple([COUNT, COUNT, CHUNKS])]),
);

/** Tells a shard from one of another history that has the same id. */
const tagOf = ({ id, row: { shard, origin } }: Shard): number =>
  crc32c(`${id} ${shard && placeOf(shard, id)} ${origin}`);

/** A piece's checksums as one chunk. Undefined if it has none, or they are not of our own kind. */
function oneChunkOf({ chunks, length }: Block): Chunk | undefined {
  const running = new RunningChecksums();
  const isOwnKind = length > 0 && chunks.every((chunk) => running.append(chunk));
  return isOwnKind ? running.chunk(0, length) : undefined;
}

/**
 * The checksums that the row of a piece leaves to a trailer. Those of a small block take little
 * more room than a reference would, and cost no seek where they are.
 */
const detachableOf = (piece: Block): Chunk | undefined =>
  (piece.whole?.length ?? 0) > SMALL_BLOCK_BYTES ? oneChunkOf(piece) : undefined;

/** Earlier releases cannot read a trailer, so none is written until the upgrade is final. */
export const mayWriteTrailers = (index: Pick<Reader, 'get'>): boolean =>
  levelOf(index) >= TRAILER_LEVEL;

/** The trailer of a block that is about to be stored, if one makes its row smaller. */
export function trailerFor(index: Database, shard: Shard, block: Block): Buffer | undefined {
  const isWanted = mayWriteTrailers(index) && detachableOf(block) !== undefined;
  return isWanted ? encodeTrailer(shard, block) : undefined;
}

export function encodeTrailer(shard: Shard, piece: Block): Buffer {
  const { localId, whole } = piece;
  const chunk = detachableOf(piece);
  const full = createPiece(localId, chunk ? [chunk] : piece.chunks, whole);
  const text = JSON.stringify(toBlockRow(full));
  const trailer = Buffer.allocUnsafe(RECORD_HEADER_BYTES + text.length + LENGTH_BYTES);
  const content = trailer.subarray(RECORD_HEADER_BYTES);
  content.write(text, 'latin1');
  content.writeUInt32BE(trailer.length, text.length);
  headerOf(TRAILER_ID, content, { term: tagOf(shard), index: localId }).copy(trailer);
  return trailer;
}

/** The piece with all its checksums. The caller has verified the bytes. */
export function decodeTrailer(localId: number, trailer: Buffer): Block | undefined {
  const text = trailer.toString('latin1', RECORD_HEADER_BYTES, trailer.length - LENGTH_BYTES);
  const parsed = v.safeParse(FULL_ROW, text);
  return parsed.success ? fromBlockRow(localId, parsed.output) : undefined;
}

/** The same for bytes that no row vouches for. They must be just what this shard would write. */
export function verifyTrailer(shard: Shard, localId: number, bytes: Buffer): Block | undefined {
  const piece = decodeTrailer(localId, bytes);
  if (!piece?.chunks.every((one) => one.checksums.length === checksumBytesOf(one)))
    return undefined;
  return encodeTrailer(shard, piece).equals(bytes) ? piece : undefined;
}

/** What the index keeps of a piece that was stored with this trailer, or without one. */
export function indexed(piece: Block, trailer: Uint8Array | undefined): Block {
  const chunk = trailer && detachableOf(piece);
  if (trailer === undefined || chunk === undefined) return piece;
  return Object.assign({}, piece, {
    chunks: [joinChecksums(chunk, BYTES_PER_ROW_CHECKSUM)],
    whole: piece.whole && { ...piece.whole, chunks: undefined },
    trailer: [trailer.length, crc32(trailer)] as const,
  });
}

/** The trailer as a range beyond the end of its piece, which is read and verified like a chunk. */
export function trailerSliceOf({ length: offset, trailer }: Block): Chunk | undefined {
  if (trailer === undefined) return undefined;
  const [length, crc] = trailer;
  const checksums = Buffer.allocUnsafe(4);
  checksums.writeUInt32BE(crc);
  return { offset, length, checksumType: ChecksumType.CRC32, bytesPerChecksum: length, checksums };
}
