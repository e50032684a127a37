/** Encodes a block as it is written, and sends each piece to its shard (spec: O-52). */
import type { MessagePool } from 'kontiki/internal';
import { loanOf } from 'kontiki/internal';
import { type BlockId, type BlockRef, CHUNK_BYTES, type NodeRef } from '../../model/blocks.js';
import { type Chunk, chunkOf, digestOf, RunningChecksums } from '../../model/checksums.js';
import { computePieces } from '../../model/codec/reed-solomon.js';
import {
  CODED_COMMIT,
  cellBytesOf,
  indexesOf,
  keepsChunks,
  type Layout,
  pieceBytesOf,
  shardIndexOf,
  type WholeBlock,
} from '../../model/pieces.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import type { ReadSource } from './read-connections.js';

export interface CodedWrite {
  readonly block: BlockId;
  readonly layout: Layout;
  /** The holder of each shard. */
  readonly members: readonly NodeRef[];
  readonly data: readonly Uint8Array[];
  readonly signal: AbortSignal | undefined;
  readonly buffers: Pick<MessagePool, 'lend'>;
  connect(node: NodeRef): ReadSource;
}

/**
 * The part of each piece that one request carries. Encoding it stops the process for 1 ms or so.
 */
const SEGMENT_BYTES = 2 * 1024 * 1024;

/** Resolves when all pieces and their rows are durable, and never with fewer. */
export async function writeCoded(write: CodedWrite): Promise<BlockRef> {
  const { block, layout, data } = write;
  const checksums = new RunningChecksums();
  for (const part of data) checksums.add(part);
  const { length } = checksums;
  const chunks: Chunk[] = [];
  for (let at = 0; at < length; at += CHUNK_BYTES) {
    chunks.push(checksums.chunk(at, Math.min(CHUNK_BYTES, length - at)) as Chunk);
  }
  const whole = { length, digest: digestOf(chunks), chunks };
  const senders = indexesOf(layout).map((piece) => new PieceSender(write, piece, whole));
  const longest = pieceBytesOf(layout, length, 0);
  // The next segment is encoded while the last one is written.
  let sending: Promise<unknown> = Promise.resolve();
  for (let offset = 0; offset === 0 || offset < longest; offset += SEGMENT_BYTES) {
    const segments = encodeSegment(write, checksums, offset);
    await sending;
    sending = sendAll(senders, segments);
  }
  await sending;
  const { containerId, localId } = block;
  return { containerId, localId, length, commitSequenceId: CODED_COMMIT, digest: whole.digest };
}

interface Segment {
  readonly bytes: Uint8Array;
  /** Undefined if there are no bytes. */
  readonly chunk: Chunk | undefined;
}

async function sendAll(senders: readonly PieceSender[], segments: readonly Segment[]) {
  const sent = senders.map((sender, piece) => sender.send(segments[piece] as Segment));
  for (const result of await Promise.allSettled(sent)) {
    if (result.status === 'rejected') throw result.reason;
  }
  // After a failure a connection may still refer to them, so they are left to the collector.
  for (const bytes of new Set(segments.map((one) => one.bytes))) loanOf(bytes)?.release();
}

/** The range of each piece that begins at `offset`. */
function encodeSegment(write: CodedWrite, checksums: RunningChecksums, offset: number): Segment[] {
  const { layout, data, buffers } = write;
  const cell = cellBytesOf(layout, checksums.length);
  const allocate = (size: number): Uint8Array => buffers.lend(size) ?? Buffer.allocUnsafe(size);
  const segments: Segment[] = [];
  for (let piece = 0; piece < layout.k; piece++) {
    const left = pieceBytesOf(layout, checksums.length, piece) - offset;
    const size = Math.max(0, Math.min(SEGMENT_BYTES, left));
    // Cells are multiples of what a checksum covers, so the block's checksums serve its pieces.
    const chunk = size === 0 ? undefined : checksums.chunk(piece * cell + offset, size);
    const bytes = copyRange(data, piece * cell + offset, allocate(size));
    segments.push({ bytes, chunk: chunk && { ...chunk, offset } });
  }
  const first = segments[0] as Segment;
  const wanted = indexesOf(layout).slice(layout.k);
  const size = first.bytes.length;
  if (layout.k === 1 || size === 0) return [...segments, ...wanted.map(() => first)];
  const known = new Map(segments.map(({ bytes }, piece) => [piece, bytes]));
  const into = wanted.map(() => allocate(size));
  const parity = computePieces(layout, known, wanted, size, into);
  return [...segments, ...parity.map((bytes) => ({ bytes, chunk: chunkOf(offset, bytes) }))];
}

function copyRange(parts: readonly Uint8Array[], start: number, target: Uint8Array): Uint8Array {
  const buffer = Buffer.from(target.buffer, target.byteOffset, target.length);
  let [skip, filled] = [start, 0];
  for (const part of parts) {
    if (filled === target.length) break;
    const taken = part.subarray(Math.min(skip, part.length), skip + target.length - filled);
    skip = Math.max(0, skip - part.length);
    // From shared memory, `copy` and `set` go byte by byte unless both sides are aligned.
    if (taken.length > 0) buffer.fill(taken, filled, filled + taken.length);
    filled += taken.length;
  }
  return target;
}

/** Sends the segments of one piece in order. The last request commits the piece. */
class PieceSender {
  readonly #write: CodedWrite;
  readonly #piece: number;
  readonly #whole: WholeBlock;
  readonly #chunks: Chunk[] = [];
  #isCommitted = false;

  constructor(write: CodedWrite, piece: number, whole: WholeBlock) {
    this.#write = write;
    this.#piece = piece;
    this.#whole = keepsChunks(write.layout, piece) ? whole : { ...whole, chunks: undefined };
  }

  async send({ bytes, chunk }: Segment): Promise<void> {
    if (this.#isCommitted) return;
    const { block, layout, members, connect, signal } = this.#write;
    const index = shardIndexOf(layout, block.localId, this.#piece);
    const request = createRequest(Command.WriteChunk, layout.firstId + index, block.localId);
    if (chunk !== undefined) {
      this.#chunks.push(chunk);
      request.chunk = chunk;
      request.data = bytes;
    }
    const end = chunk === undefined ? 0 : chunk.offset + chunk.length;
    if (end === pieceBytesOf(layout, this.#whole.length, this.#piece)) {
      this.#isCommitted = true;
      request.whole = this.#whole;
      request.chunks = this.#chunks;
    }
    await connect(members[index] as NodeRef).call(request, signal);
  }
}
