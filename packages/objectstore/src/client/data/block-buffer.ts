import type { Loan } from 'kontiki';
import { loanOf } from 'kontiki/internal';

const SMALL_CHUNK_BYTES = 16 * 1024;
const MAX_SMALL_CHUNKS = 64;

/** Collects the chunks of one block. Only runs of small chunks are copied, into fewer objects. */
export class BlockBuffer {
  readonly chunks: Uint8Array[] = [];
  length = 0;
  readonly #loans: Loan[] = [];
  #smallChunks = 0;

  add(chunk: Uint8Array): void {
    const loan = loanOf(chunk);
    if (loan !== undefined) this.#loans.push(loan.retain());
    this.chunks.push(chunk);
    this.length += chunk.length;
    this.#smallChunks = chunk.length < SMALL_CHUNK_BYTES ? this.#smallChunks + 1 : 0;
    if (this.#smallChunks < MAX_SMALL_CHUNKS) return;
    const joined = Buffer.concat(this.chunks.splice(-MAX_SMALL_CHUNKS));
    this.chunks.push(joined);
    this.#smallChunks = joined.length < SMALL_CHUNK_BYTES ? 1 : 0;
  }

  /** The chunks are no longer needed. */
  release(): void {
    for (const loan of this.#loans.splice(0)) loan.release();
  }
}
