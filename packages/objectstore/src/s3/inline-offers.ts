/** Decides which tiny uploads offer their bytes in the commit of their key (spec: O-34). */
import type { Clock } from 'kontiki';
import type { ByteSource } from '../client/data/data-access.js';
import { isStoreError } from '../model/errors.js';
import { inlineOf } from '../model/inline.js';
import type { WrittenData } from '../rpc/api/om-api.js';
import type { SharedCount, Tally } from './tally.js';

/** After the OM has declined inline bytes, it is offered none for this long. */
const PAUSE_MS = 1000;
/**
 * With more tiny uploads at a time, their blocks share each round anyway, and that costs less CPU
 * than carrying the bytes through the OM's log as well. The uploads of all threads of a node count,
 * because its main thread bears that cost.
 */
const MAX_INLINE_WRITERS = 16;

/** The bytes of a tiny object, for the entry that commits its key. */
export async function inlineDataOf(source: ByteSource): Promise<WrittenData> {
  const parts: Uint8Array[] = [];
  if (source instanceof Uint8Array) parts.push(source);
  else for await (const part of source) parts.push(part);
  const bytes = Buffer.concat(parts);
  return { size: bytes.length, blocks: [], inline: inlineOf(bytes) };
}

export class InlineOffers {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #writers: SharedCount;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'nowMs'>, tally: Pick<Tally, 'count'>) {
    this.#clock = clock;
    this.#writers = tally.count('tinyUploads');
  }

  /**
   * Runs the upload of a tiny object, and tells it whether to offer its bytes inline. If the OM
   * declines them, that commit has had no effect (spec: O-38a), and the upload runs again.
   */
  async upload<Result>(write: (isInline: boolean) => Promise<Result>): Promise<Result> {
    const nowMs = this.#clock.nowMs();
    if (this.#writers.acquire() > MAX_INLINE_WRITERS) this.#pausedUntilMs = nowMs + PAUSE_MS;
    try {
      return await write(nowMs >= this.#pausedUntilMs);
    } catch (error) {
      if (!isStoreError(error) || error.details['needsBlock'] !== true) throw error;
      this.#pausedUntilMs = this.#clock.nowMs() + PAUSE_MS;
      return await write(false);
    } finally {
      this.#writers.release();
    }
  }
}
