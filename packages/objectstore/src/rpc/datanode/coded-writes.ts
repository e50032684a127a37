/** Encodes a block as it is written, and sends each piece to its shard (spec: O-52). */
import type { MessagePool } from 'kontiki/internal';
import { loanOf } from 'kontiki/internal';
import { type BlockId, type BlockRef, CHUNK_BYTES, type NodeRef } from '../../model/blocks.js';
import { type Chunk, chunkOf, digestOf, lengthOf } from '../../model/checksums.js';
import { computePieces } from '../../model/codec/reed-solomon.js';
import {
  CODED_COMMIT,
  cellBytesOf,
  indexesOf,
  keepsChunks,
  pieceBytesOf,
  type ShardSet,
  shardIndexOf,
  type WholeBlock,
} from '../../model/pieces.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import type { ArrivingBlock } from './arriving-block.js';
import type { ReadSource } from './read-connections.js';
import type { ShardWatch } from './shard-watch.js';

export interface CodedWrite {
  readonly block: BlockId;
  readonly layout: ShardSet;
  /** The holder of each shard. */
  readonly members: readonly NodeRef[];
  readonly data: ArrivingBlock;
  readonly signal: AbortSignal | undefined;
  readonly buffers: Pick<MessagePool, 'lend'>;
  readonly watch?: ShardWatch | undefined;
  connect(node: NodeRef): Pick<ReadSource, 'call'>;
}

/**
 * The part of each piece that one request carries. Encoding it stops the process for 1 ms or so.
 */
const SEGMENT_BYTES = 2 * 1024 * 1024;

/**
 * Resolves when all pieces are durable (spec: O-52), and never with fewer. Segments are written
 * while later bytes arrive, but no piece is committed before the source has ended.
 */
export async function writeCoded(write: CodedWrite): Promise<BlockRef> {
  const { block, layout, data } = write;
  const { length } = data;
  let described: WholeBlock | undefined;
  const whole = (): WholeBlock => {
    described ??= describe(data);
    return described;
  };
  const senders = indexesOf(layout).map((piece) => new PieceSender(write, piece, whole));
  let sending: Promise<unknown> = Promise.resolve();
  // The next segments are prepared while the last ones are written.
  const send = async (to: readonly PieceSender[], segments: readonly Segment[]): Promise<void> => {
    await sending;
    write.watch?.check();
    sending = sendAll(to, segments);
    // Its failure is thrown by the next wait for it, unless the source fails first.
    sending.catch(() => undefined);
  };
  const cell = cellBytesOf(layout, length);
  const lastStart = (layout.k - 1) * cell;
  // Parity needs the last data piece. Until that begins to arrive, the others go ahead alone.
  for (const [piece, sender] of senders.slice(0, layout.k - 1).entries()) {
    const end = pieceBytesOf(layout, length, piece);
    for (let offset = 0; offset + SEGMENT_BYTES < end; offset += SEGMENT_BYTES) {
      await data.until(piece * cell + offset + SEGMENT_BYTES);
      if (data.has(lastStart + SEGMENT_BYTES)) break;
      await send([sender], [dataSegment(write, piece, offset)]);
    }
  }
  const longest = pieceBytesOf(layout, length, 0);
  for (let offset = 0; offset === 0 || offset < longest; offset += SEGMENT_BYTES) {
    await data.until(lastStart + offset + SEGMENT_BYTES);
    await send(senders, encodeSegment(write, offset));
  }
  await sending;
  const { containerId, localId } = block;
  return { containerId, localId, length, commitSequenceId: CODED_COMMIT, digest: whole().digest };
}

function describe({ length, checksums }: ArrivingBlock): WholeBlock {
  const chunks: Chunk[] = [];
  for (let at = 0; at < length; at += CHUNK_BYTES) {
    chunks.push(checksums.chunk(at, Math.min(CHUNK_BYTES, length - at)) as Chunk);
  }
  return { length, digest: digestOf(chunks), chunks };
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
  // After a failure a connection may still refer to them, so the buffers are released only after a
  // success, and are otherwise left to the garbage collector.
  for (const bytes of new Set(segments.map((one) => one.bytes))) loanOf(bytes)?.release();
}

const allocate = ({ buffers }: CodedWrite, size: number): Uint8Array =>
  buffers.lend(size) ?? Buffer.allocUnsafe(size);

function dataSegment(write: CodedWrite, piece: number, offset: number): Segment {
  const { layout, data } = write;
  const start = piece * cellBytesOf(layout, data.length) + offset;
  const left = pieceBytesOf(layout, data.length, piece) - offset;
  const size = Math.max(0, Math.min(SEGMENT_BYTES, left));
  // Cells are multiples of what a checksum covers, so the block's checksums serve its pieces.
  const chunk = size === 0 ? undefined : data.checksums.chunk(start, size);
  const bytes = data.borrow(start, size) ?? data.copy(start, allocate(write, size));
  return { bytes, chunk: chunk && { ...chunk, offset } };
}

/** The range of each piece that begins at `offset`. */
function encodeSegment(write: CodedWrite, offset: number): Segment[] {
  const { layout } = write;
  const segments = Array.from({ length: layout.k }, (_, n) => dataSegment(write, n, offset));
  const first = segments[0] as Segment;
  const wanted = indexesOf(layout).slice(layout.k);
  const size = first.bytes.length;
  if (layout.k === 1 || size === 0) return [...segments, ...wanted.map(() => first)];
  const known = new Map(segments.map(({ bytes }, piece) => [piece, bytes]));
  const into = wanted.map(() => allocate(write, size));
  const parity = computePieces(layout, known, wanted, size, into);
  return [...segments, ...parity.map((bytes) => ({ bytes, chunk: chunkOf(offset, bytes) }))];
}

/** Sends the segments of one piece in order. The last request commits the piece. */
class PieceSender {
  readonly #write: CodedWrite;
  readonly #piece: number;
  readonly #whole: () => WholeBlock;
  readonly #chunks: Chunk[] = [];
  #isCommitted = false;

  constructor(write: CodedWrite, piece: number, whole: () => WholeBlock) {
    this.#write = write;
    this.#piece = piece;
    this.#whole = whole;
  }

  /** Skips a segment that was already sent ahead of the parity. */
  async send({ bytes, chunk }: Segment): Promise<void> {
    if (this.#isCommitted || (chunk !== undefined && chunk.offset < lengthOf(this.#chunks))) return;
    const { block, layout, data, members, connect, watch, signal } = this.#write;
    const index = shardIndexOf(layout, block.localId, this.#piece);
    const request = createRequest(Command.WriteChunk, layout.firstId + index, block.localId);
    if (chunk !== undefined) {
      this.#chunks.push(chunk);
      request.chunk = chunk;
      request.data = bytes;
    }
    const end = chunk === undefined ? 0 : chunk.offset + chunk.length;
    if (end === pieceBytesOf(layout, data.length, this.#piece)) {
      const whole = this.#whole();
      this.#isCommitted = true;
      request.whole = keepsChunks(layout, this.#piece) ? whole : { ...whole, chunks: undefined };
      request.chunks = this.#chunks;
    }
    const node = members[index] as NodeRef;
    const reply = connect(node).call(request, signal);
    await (watch?.time(node, bytes.length, reply) ?? reply);
  }
}
