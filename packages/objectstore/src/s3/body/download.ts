/**
 * Sends the bytes of an object. A client that keeps up gets a stream that reads ahead. One that
 * does not, or for which no transfer is free, gets range after range, and holds only a slice while
 * it waits.
 */
import { loanOf } from 'kontiki/internal';
import type { ReadRange } from '../../client/data/encryption.js';
import { StoreError } from '../../model/errors.js';
import { type Call, type Services, TINY_BODY_BYTES } from '../call.js';
import { PARTS_OF_PLACE } from '../tally.js';

export interface Download {
  readonly start: number;
  readonly end: number;
  read(range: ReadRange): AsyncIterable<Uint8Array>;
  /** Is called before each read. It rejects if the right to the bytes has been withdrawn. */
  confirm?(): Promise<void> | undefined;
  /**
   * Writes the head. It waits for the first bytes, so that a read that fails gets a real status.
   */
  begin(): void;
}

interface Pace {
  readonly sliceBytes: number;
  /** How long memory is kept for a client that takes nothing. */
  readonly patienceMs: number;
}

const STREAM_PACE: Pace = { sliceBytes: 1024 * 1024, patienceMs: 1000 };
/**
 * A stream holds at least two slices. A shorter download takes only its share of a transfer,
 * rounded up to 128 KiB, since a read begins and ends with whole checksums and encrypted segments.
 */
const TRANSFER_BYTES = 2 * STREAM_PACE.sliceBytes;
const RANGE_PATIENCE_MS = 50;
const SLICE_BYTES = 16 * 1024;
export const MIN_RANGE_BYTES = 64 * 1024;
const MAX_RANGE_BYTES = 512 * 1024;
/** After this many whole ranges without a stall, a client may have a stream again. */
export const FAST_RANGES = 32;
/** A client for which one write has waited this long is slow, until it earns a stream again. */
export const SLOW_MS = 200;

export async function sendContent(call: Call, download: Download): Promise<undefined> {
  const { exchange, services } = call;
  const { transfers, slowDownloads, settings, runtime } = services;
  const { end } = download;
  let { start } = download;
  if (start === end) download.begin();
  // A download that stalls keeps its transfer for a while, so some are left for uploads.
  const mostStreams = Math.ceil(settings.maxTransfers / 2);
  let rangeBytes = 2 * MIN_RANGE_BYTES;
  // Among many slow clients, the next is probably slow too, and would waste what is read ahead.
  let fastRanges = slowDownloads.size < mostStreams ? FAST_RANGES : 1;
  try {
    while (start < end) {
      const from = start;
      const isTiny = end - start <= TINY_BODY_BYTES;
      if (fastRanges >= FAST_RANGES) slowDownloads.delete(call);
      const share = shareOf(end - start);
      if (isTiny || (fastRanges >= FAST_RANGES && transfers.tryAcquire(mostStreams, share))) {
        start = await (isTiny ? send : stream)(call, download, { start, end }, STREAM_PACE);
        if (start < end) slowDownloads.add(call);
        fastRanges = 0;
      } else {
        const range = { start, end: Math.min(end, start + rangeBytes) };
        const isSlow = slowDownloads.has(call);
        if (isSlow) await services.slowWrites.pass();
        const patienceMs = fastRanges > 0 ? RANGE_PATIENCE_MS : 0;
        const work = () => send(call, download, range, { sliceBytes: SLICE_BYTES, patienceMs });
        start = await services[isSlow ? 'slowRanges' : 'ranges'].run(work, exchange.status !== 0);
        fastRanges = start === range.end ? fastRanges + 1 : 0;
        rangeBytes = Math.min(MAX_RANGE_BYTES, Math.max(MIN_RANGE_BYTES, 2 * (start - from)));
      }
      if (start === end) break;
      const sinceMs = runtime.clock.nowMs();
      await exchange.drained();
      if (runtime.clock.nowMs() - sinceMs > SLOW_MS) slowDownloads.add(call);
    }
  } finally {
    slowDownloads.delete(call);
  }
  await exchange.end();
}

const shareOf = (bytes: number): number =>
  Math.min(1, Math.ceil((bytes / TRANSFER_BYTES) * PARTS_OF_PLACE) / PARTS_OF_PLACE);

/** The caller has taken the range's share of a transfer, which this releases. */
async function stream(
  call: Call,
  download: Download,
  range: ReadRange,
  pace: Pace,
): Promise<number> {
  try {
    const position = await send(call, download, range, pace);
    // Its last slice keeps a large buffer alive, so the transfer stays taken for it.
    if (!call.exchange.flush()) await call.exchange.drained();
    return position;
  } finally {
    call.services.transfers.release(shareOf(range.end - range.start));
  }
}

/** Returns where it has stopped: at the end of the range, or where the client did not keep up. */
async function send(
  { exchange, services }: Call,
  { read, confirm, begin, end: last }: Download,
  { start, end }: ReadRange,
  { sliceBytes, patienceMs }: Pace,
): Promise<number> {
  // A signal costs more than it can save of a read that is a single slice.
  const signal = end - start > STREAM_PACE.sliceBytes ? exchange.signal : undefined;
  let position = start;
  let confirming = confirm?.();
  if (confirming !== undefined) await confirming;
  for await (const bytes of read({ start, end, signal, buffers: services.slices })) {
    if (exchange.status === 0) begin();
    const loan = loanOf(bytes);
    try {
      for (let offset = 0; offset < bytes.length; offset += sliceBytes) {
        const slice =
          bytes.length > sliceBytes ? bytes.subarray(offset, offset + sliceBytes) : bytes;
        position += slice.length;
        if (position > end) throw offBy(position - end);
        // A slice that waits for the client would keep all of its buffer alive.
        const sent = sliceBytes === SLICE_BYTES ? copyOf(slice, services.slices) : slice;
        const held = sent === slice ? loan?.retain() : loanOf(sent);
        const isTaken = exchange.offer(sent, () => held?.release());
        if (isTaken || position === last) continue;
        if (!(await exchange.drainsWithin(patienceMs))) return position;
      }
    } finally {
      loan?.release();
    }
    confirming = position < end ? confirm?.() : undefined;
    if (confirming !== undefined) await confirming;
  }
  if (position < end) throw offBy(position - end);
  return position;
}

function copyOf(slice: Uint8Array, pool: Services['slices']): Uint8Array {
  const copy = pool.lend(SLICE_BYTES) ?? new Uint8Array(SLICE_BYTES);
  copy.set(slice);
  return copy.subarray(0, slice.length);
}

const offBy = (bytes: number): StoreError =>
  new StoreError('Internal', `a read was off by ${bytes} bytes`);
