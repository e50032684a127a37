/**
 * Sends the small pieces of a gateway thread to the datanode on the main thread. The pieces that
 * come for one shard in one turn of the event loop share a call, and then an append to its pack.
 * Each shard has a call of its own, so a slow drive holds up no piece of another drive.
 */
import type { Runtime } from 'kontiki';
import { loanOf, MessagePool } from 'kontiki/internal';
import { type ErrorRecord, fromErrorRecord, StoreError } from '../../model/errors.js';
import { encodeRequest } from '../../proto/datanode-request.js';
import type { DatanodeRequest } from '../../proto/datanode-types.js';
import type { Channel } from '../../rpc/channel.js';
import type { DatanodeApi } from './protocol.js';
import { joinInto, type RequestBatch, RequestBatches } from './request-batches.js';

/** Buffers have few sizes, so that batches of different lengths share them. */
const MIN_BUFFER_BYTES = 64 * 1024;
const NO_BYTES = new Uint8Array(0);

export interface PieceBatchesOptions {
  readonly channel: Pick<Channel<unknown, Pick<DatanodeApi, 'writePieces'>>, 'call' | 'flush'>;
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly timeoutMs: number;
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
  readonly #batches: RequestBatches<number, void>;

  constructor(options: PieceBatchesOptions) {
    this.#options = options;
    this.#buffers = MessagePool.sharedPages(options.runtime.timers);
    this.#batches = new RequestBatches(options, (batch) => this.#send(batch));
  }

  /** Resolves when the piece is durable. Its bytes are in use until the promise settles. */
  write(request: DatanodeRequest): Promise<void> {
    const { containerId, data = NO_BYTES } = request;
    return this.#batches.add(containerId, encodeRequest(request), data);
  }

  #send({ parts, ends, dataCrcs, writers }: RequestBatch<void>): void {
    const { channel, runtime, timeoutMs } = this.#options;
    const attached = this.#join(parts, ends.at(-1) ?? 0);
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
    joinInto(all, parts);
    return all;
  }
}
