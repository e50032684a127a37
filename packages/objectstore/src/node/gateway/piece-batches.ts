/**
 * Sends the small pieces of a gateway thread to the datanode on the main thread. The pieces that
 * come for one shard in one turn of the event loop share a call, and then an append to its pack.
 * Each shard has a call of its own, so a slow drive holds up no piece of another drive.
 */
import type { Runtime } from 'kontiki';
import { loanOf, MessagePool } from 'kontiki/internal';
import { loopSize } from '../../common/loop-size.js';
import { crc32c } from '../../model/crc.js';
import { type ErrorRecord, fromErrorRecord, StoreError } from '../../model/errors.js';
import { encodeRequest } from '../../proto/datanode-request.js';
import type { DatanodeRequest } from '../../proto/datanode-types.js';
import type { Channel } from '../../rpc/channel.js';
import type { DatanodeApi } from './protocol.js';

const MAX_BATCH_PIECES = loopSize(128, 2);
/** A batch takes no further piece once it has this many bytes. */
const FULL_BATCH_BYTES = 2 * 1024 * 1024;
/** Buffers have few sizes, so that batches of different lengths share them. */
const MIN_BUFFER_BYTES = 64 * 1024;
const NO_BYTES = new Uint8Array(0);

export interface PieceBatchesOptions {
  readonly channel: Pick<Channel<unknown, Pick<DatanodeApi, 'writePieces'>>, 'call' | 'flush'>;
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly timeoutMs: number;
}

interface Batch {
  /** The head and the bytes of each piece. */
  readonly parts: Uint8Array[];
  readonly ends: number[];
  readonly writers: { resolve(): void; reject(error: unknown): void }[];
}

export const notStoredInTime = (timeoutMs: number): StoreError =>
  new StoreError(
    'Unavailable',
    `this node's datanode has not stored a piece within ${timeoutMs} ms`,
  );

export class PieceBatches {
  readonly #options: PieceBatchesOptions;
  /** The main thread writes from these buffers, so it allocates and frees none for a piece. */
  readonly #buffers: MessagePool;
  /** By shard. */
  readonly #waiting = new Map<number, Batch>();
  #isDue = false;

  constructor(options: PieceBatchesOptions) {
    this.#options = options;
    this.#buffers = MessagePool.sharedPages(options.runtime.timers);
  }

  /** Resolves when the piece is durable. Its bytes are in use until the promise settles. */
  write(request: DatanodeRequest): Promise<void> {
    return new Promise((resolve, reject) => {
      const { containerId, data = NO_BYTES } = request;
      const batch = this.#waiting.get(containerId) ?? { parts: [], ends: [], writers: [] };
      const head = encodeRequest(request);
      const end = (batch.ends.at(-1) ?? 0) + head.length + data.length;
      batch.parts.push(head, data);
      batch.writers.push({ resolve, reject });
      if (batch.ends.push(end) < MAX_BATCH_PIECES && end < FULL_BATCH_BYTES) {
        this.#waiting.set(containerId, batch);
        this.#sendSoon();
      } else {
        this.#waiting.delete(containerId);
        this.#send(batch);
      }
    });
  }

  #sendSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#options.runtime.timers.defer(() => {
      this.#isDue = false;
      for (const batch of this.#waiting.values()) this.#send(batch);
      this.#waiting.clear();
      this.#options.channel.flush();
    });
  }

  #send({ parts, ends, writers }: Batch): void {
    const { channel, runtime, timeoutMs } = this.#options;
    const attached = this.#join(parts, ends.at(-1) ?? 0);
    const dataCrcs = ends.map((_, n) => crc32c(parts[2 * n + 1] as Uint8Array));
    const failAll = (error: unknown): void => {
      timer.cancel();
      for (const { reject } of writers) reject(error);
    };
    const timer = runtime.timers.schedule(timeoutMs, () => failAll(notStoredInTime(timeoutMs)));
    channel.call('writePieces', { attached, ends, dataCrcs }).then(({ failures }) => {
      timer.cancel();
      // After a failure a write may still read the buffer, which is then left to the collector.
      if (failures.every((failure) => failure === null)) loanOf(attached)?.release();
      for (const [n, { resolve, reject }] of writers.entries()) {
        const failure = failures[n] as ErrorRecord | null;
        if (failure === null) resolve();
        else reject(fromErrorRecord(failure));
      }
    }, failAll);
  }

  #join(parts: readonly Uint8Array[], length: number): Uint8Array {
    const capacity = Math.max(MIN_BUFFER_BYTES, 2 ** Math.ceil(Math.log2(length)));
    const { buffer } = this.#buffers.lend(capacity) ?? new Uint8Array(length);
    const all = Buffer.from(buffer, 0, length);
    let at = 0;
    for (const part of parts) {
      // Into shared memory, `set` goes byte by byte unless both sides are aligned.
      if (part.length > 0) all.fill(part, at, at + part.length);
      at += part.length;
    }
    return all;
  }
}
