/**
 * Collects the writes of a gateway thread to the datanode on the main thread. The writes that come
 * for one shard or pipeline in one turn of the event loop share a call, a buffer and a reply.
 */
import type { Runtime } from 'kontiki';
import { copyInto } from 'kontiki/internal';
import { loopSize } from '../../common/loop-size.js';
import { crc32c } from '../../model/crc.js';

const MAX_BATCH_REQUESTS = loopSize(128, 2);
/** A batch takes no further request once it has this many bytes. */
const FULL_BATCH_BYTES = 2 * 1024 * 1024;

export interface RequestBatch<Result> {
  /** The bytes of all requests, one after the other. */
  readonly parts: Uint8Array[];
  /** The offset at which each request ends. */
  readonly ends: number[];
  /** See `DatanodeRequest.dataCrc`. */
  readonly dataCrcs: number[];
  readonly writers: { resolve(result: Result): void; reject(error: unknown): void }[];
}

export interface RequestBatchesOptions {
  readonly channel: { flush(): void };
  readonly runtime: Pick<Runtime, 'timers'>;
}

export class RequestBatches<Key, Result> {
  readonly #options: RequestBatchesOptions;
  readonly #send: (batch: RequestBatch<Result>, key: Key) => void;
  readonly #waiting = new Map<Key, RequestBatch<Result>>();
  #isDue = false;

  /** `send` makes the call, and settles each writer of the batch. */
  constructor(
    options: RequestBatchesOptions,
    send: (batch: RequestBatch<Result>, key: Key) => void,
  ) {
    this.#options = options;
    this.#send = send;
  }

  /** A request is `head` and then `data`. Both are in use until the promise settles. */
  add(key: Key, head: Uint8Array, data: Uint8Array): Promise<Result> {
    return new Promise((resolve, reject) => {
      const batch = this.#waiting.get(key) ?? { parts: [], ends: [], dataCrcs: [], writers: [] };
      const end = (batch.ends.at(-1) ?? 0) + head.length + data.length;
      batch.parts.push(head, data);
      batch.dataCrcs.push(crc32c(data));
      batch.writers.push({ resolve, reject });
      if (batch.ends.push(end) < MAX_BATCH_REQUESTS && end < FULL_BATCH_BYTES) {
        this.#waiting.set(key, batch);
        this.#sendSoon();
      } else {
        this.#waiting.delete(key);
        this.#send(batch, key);
      }
    });
  }

  #sendSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#options.runtime.timers.defer(() => {
      this.#isDue = false;
      for (const [key, batch] of this.#waiting) this.#send(batch, key);
      this.#waiting.clear();
      this.#options.channel.flush();
    });
  }
}

/** Fills the start of `target` with the parts. */
export function joinInto(target: Uint8Array, parts: readonly Uint8Array[]): void {
  let at = 0;
  for (const part of parts) {
    copyInto(target, at, part);
    at += part.length;
  }
}
