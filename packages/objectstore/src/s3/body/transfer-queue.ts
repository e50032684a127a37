/** Lets the console's transfers take their turns with those of the gateway. */
import type { TransferQueue } from '../../client/data/data-access.js';
import { StoreError } from '../../model/errors.js';
import type { Services } from '../call.js';
import { S3Error } from '../errors.js';
import { FAST_RANGES, MIN_RANGE_BYTES, SLOW_MS } from './download.js';
import type { Source } from './flow.js';
import { type LargeUpload, writeLarge } from './transfer.js';

export type QueueServices = LargeUpload['services'] &
  Pick<Services, 'ranges' | 'slowRanges' | 'settings'>;

type Read = Parameters<TransferQueue['download']>[2];

/** What a download holds in memory with one of the `transfers`. */
const STREAM_BYTES = 4 * 1024 * 1024;

async function* chunksOf(source: Source): AsyncGenerator<Uint8Array> {
  for (let bytes = await source.read(); bytes !== undefined; bytes = await source.read()) {
    yield bytes;
  }
}

async function gather(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return all;
}

async function* download(services: QueueServices, first: number, last: number, read: Read) {
  const { transfers, settings, runtime } = services;
  // The kernel takes the first megabytes at once, also for a slow browser.
  let [fastRanges, isSlow] = [0, false];
  for (let start = first; start < last; ) {
    const hasPlace =
      fastRanges >= FAST_RANGES && transfers.tryAcquire(Math.ceil(settings.maxTransfers / 2));
    try {
      const bytes = hasPlace ? STREAM_BYTES : MIN_RANGE_BYTES;
      const end = Math.min(last, start + bytes);
      const fetch = () => gather(read(start, end));
      const queue = isSlow ? services.slowRanges : services.ranges;
      const chunks: Uint8Array[] = await (hasPlace ? fetch() : queue.run(fetch, true));
      const sinceMs = runtime.clock.nowMs();
      yield* chunks;
      isSlow = runtime.clock.nowMs() - sinceMs > (hasPlace ? 5 * SLOW_MS : SLOW_MS);
      fastRanges = isSlow ? 0 : fastRanges + 1;
      start = end;
    } finally {
      if (hasPlace) transfers.release();
    }
  }
}

export function transferQueueOf(services: QueueServices): TransferQueue {
  return {
    download: (start, end, read) => download(services, start, end, read),
    async upload(body, { signal, storedBytesOf }, write) {
      const chunks = body[Symbol.asyncIterator]();
      const payload = { length: undefined, read: async () => (await chunks.next()).value };
      const exchange = { signal, pauseBody: (turn: Promise<void>) => turn };
      try {
        return await writeLarge({ services, exchange }, payload, storedBytesOf, (source, how) =>
          write(chunksOf(source), how),
        );
      } catch (cause) {
        if (!(cause instanceof S3Error)) throw cause;
        throw new StoreError('Unavailable', cause.message, { cause });
      } finally {
        // After a failure a read may still wait for the browser, which must not delay the reply.
        chunks.return?.().catch(() => undefined);
      }
    },
  };
}
