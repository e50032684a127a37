/**
 * Sends the bytes of an object. A client that keeps up gets a stream that reads ahead. One that
 * does not, or for which no transfer is free, gets piece after piece, and holds only a slice while
 * it waits.
 */
import { loanOf } from 'kontiki/internal';
import type { ReadRange } from '../../client/encryption.js';
import { StoreError } from '../../model/errors.js';
import { type Call, TINY_BODY_BYTES } from '../call.js';

export interface Download {
  readonly start: number;
  readonly end: number;
  read(range: ReadRange): AsyncIterable<Uint8Array>;
  /**
   * Writes the head. It waits for the first bytes, so that a read that fails gets a real status.
   */
  begin(): void;
}

/** How long memory is kept for a client that takes nothing. */
const PATIENCE_MS = 1000;
const PIECE_PATIENCE_MS = 50;
const STREAM_SLICE_BYTES = 512 * 1024;
const SLICE_BYTES = 16 * 1024;
const [MIN_PIECE_BYTES, MAX_PIECE_BYTES] = [64 * 1024, 512 * 1024];
/** After this many whole pieces without a stall, a client may have a stream again. */
const FAST_PIECES = 32;

export async function sendContent(call: Call, download: Download): Promise<void> {
  const { exchange, services } = call;
  const { transfers, pieces } = services;
  const { end } = download;
  let { start } = download;
  let [pieceBytes, fastPieces] = [2 * MIN_PIECE_BYTES, FAST_PIECES];
  while (start < end) {
    const [from, isTiny] = [start, end - start <= TINY_BODY_BYTES];
    if (isTiny || (fastPieces >= FAST_PIECES && transfers.tryAcquire())) {
      const pace = { sliceBytes: STREAM_SLICE_BYTES, patienceMs: PATIENCE_MS };
      try {
        start = await send(call, download, { start, end }, pace);
        // Its last slice keeps a large buffer alive, so the transfer stays taken for it.
        if (!isTiny) await exchange.drained();
      } finally {
        if (!isTiny) transfers.release();
      }
      fastPieces = 0;
    } else {
      const range = { start, end: Math.min(end, start + pieceBytes) };
      const pace = { sliceBytes: SLICE_BYTES, patienceMs: fastPieces > 0 ? PIECE_PATIENCE_MS : 0 };
      start = await pieces.run(() => send(call, download, range, pace), exchange.status !== 0);
      fastPieces = start === range.end ? fastPieces + 1 : 0;
      pieceBytes = Math.min(MAX_PIECE_BYTES, Math.max(MIN_PIECE_BYTES, 2 * (start - from)));
    }
    if (start < end) await exchange.drained();
  }
  await exchange.end();
}

/** Returns where it has stopped: at the end of the range, or where the client did not keep up. */
async function send(
  { exchange }: Call,
  { read, begin, end: last }: Download,
  { start, end }: ReadRange,
  { sliceBytes, patienceMs }: { readonly sliceBytes: number; readonly patienceMs: number },
): Promise<number> {
  const signal = end - start > MAX_PIECE_BYTES ? exchange.signal : undefined;
  let position = start;
  for await (const bytes of read({ start, end, signal })) {
    if (exchange.status === 0) begin();
    const loan = loanOf(bytes);
    try {
      for (let offset = 0; offset < bytes.length; offset += sliceBytes) {
        const slice = bytes.subarray(offset, offset + sliceBytes);
        position += slice.length;
        if (position > end) throw offBy(position - end);
        // A slice that waits for the client would keep all of its buffer alive.
        const isCopied = sliceBytes === SLICE_BYTES;
        const held = isCopied ? undefined : loan?.retain();
        const isTaken = exchange.offer(isCopied ? Buffer.from(slice) : slice, () =>
          held?.release(),
        );
        if (isTaken || position === last) continue;
        if (!(await exchange.drainsWithin(patienceMs))) return position;
      }
    } finally {
      loan?.release();
    }
  }
  if (position < end) throw offBy(position - end);
  return position;
}

const offBy = (bytes: number): StoreError =>
  new StoreError('Internal', `a read was off by ${bytes} bytes`);
