/**
 * Carries the large batches of requests of a gateway thread to a pipeline in shared memory, which
 * is used again. A new buffer for each would make the main thread mark its whole heap for every
 * 8 MB.
 */
import type { Runtime, Timer } from 'kontiki';
import { Loan, loanOf, MessagePool } from 'kontiki/internal';
import { loopSize } from '../../common/loop-size.js';
import { JOINED_BYTES } from '../../rpc/channel.js';
import { joinInto } from './request-batches.js';

const MIN_LENT_BYTES = loopSize(JOINED_BYTES, 1024);
/** After a failure, Raft may never release a request. Its buffer is then left to the collector. */
export const LOAN_MS = 60_000;

export interface Frame {
  readonly attached: Uint8Array;
  /** Set if the main thread must say when it no longer uses the bytes. */
  readonly loanId?: number | undefined;
}

/** The side of the gateway thread. */
export class LentFrames {
  readonly #timers: Runtime['timers'];
  readonly #buffers: MessagePool;
  readonly #lent = new Map<number, { readonly bytes: Uint8Array; readonly timer: Timer }>();
  #lastId = 0;

  constructor(timers: Runtime['timers']) {
    this.#timers = timers;
    this.#buffers = MessagePool.sharedPages(timers);
  }

  /** Copies the parts into one frame. */
  frameOf(parts: readonly Uint8Array[]): Frame {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    const bytes = length > MIN_LENT_BYTES ? this.#buffers.lend(length) : undefined;
    if (bytes === undefined) return { attached: Buffer.concat(parts, length) };
    joinInto(bytes, parts);
    const loanId = ++this.#lastId;
    const timer = this.#timers.schedule(LOAN_MS, () => this.#lent.delete(loanId), true);
    this.#lent.set(loanId, { bytes, timer });
    return { attached: bytes, loanId };
  }

  takeBack(loanId: number): void {
    const lent = this.#lent.get(loanId);
    this.#lent.delete(loanId);
    lent?.timer.cancel();
    loanOf(lent?.bytes)?.release();
  }
}

/**
 * The side of the main thread. The log may keep the bytes beyond the reply, for a slow follower, so
 * they go back only after the last release. The caller holds one reference of the returned loan.
 */
export function borrow(
  { attached, loanId }: Frame,
  giveBack: (loanId: number) => void,
): Loan | undefined {
  if (loanId === undefined) return undefined;
  Loan.start(attached.buffer, () => giveBack(loanId));
  return loanOf(attached);
}
