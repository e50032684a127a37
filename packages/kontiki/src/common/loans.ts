/**
 * Reference counts for receive buffers that are reused. Whoever needs lent bytes beyond the current
 * call retains their loan, and releases it when done. A buffer is reused only after every reference
 * was released, so an error path may skip the release: the garbage collector then frees the buffer.
 */

const loans = new WeakMap<ArrayBufferLike, Loan>();
/** Most threads never lend, and reading an array's `buffer` is a call into the runtime. */
let hasLent = false;

/** One use of a buffer. It starts with one reference, that of the message's receiver. */
export class Loan {
  #references = 1;
  #offeredReferences = 0;
  #giveBack: (() => void) | undefined;

  private constructor(giveBack: () => void) {
    this.#giveBack = giveBack;
  }

  /** `giveBack` is called when the last reference is released. @internal */
  static start(buffer: ArrayBufferLike, giveBack: () => void): void {
    hasLent = true;
    loans.set(buffer, new Loan(giveBack));
  }

  /** Adds a reference, or takes one that `handOver` has offered. */
  retain(): this {
    if (this.#offeredReferences > 0) this.#offeredReferences--;
    else this.#references++;
    return this;
  }

  /**
   * Passes the caller's reference to the next caller of `retain`. A function that returns lent
   * bytes uses this where its caller cannot know whether the bytes come with a reference.
   *
   * @internal
   */
  handOver(): void {
    this.#offeredReferences++;
  }

  /** Drops a reference. After the last one, no view of the buffer may be used. */
  release(): void {
    if (--this.#references > 0) return;
    const giveBack = this.#giveBack;
    this.#giveBack = undefined;
    giveBack?.();
  }
}

/** The loan of the buffer that `bytes` are a view of; undefined for ordinary memory. */
export function loanOf(bytes: Uint8Array | undefined): Loan | undefined {
  return bytes === undefined || !hasLent ? undefined : loans.get(bytes.buffer);
}

/** `bytes`, with a new reference to their loan if they are lent. */
export function retained(bytes: Uint8Array): Uint8Array {
  loanOf(bytes)?.retain();
  return bytes;
}

/** `bytes`, or a copy if they are lent. */
export function lastingBytes<T extends Uint8Array | undefined>(bytes: T): T | Uint8Array {
  return bytes === undefined || loanOf(bytes) === undefined ? bytes : new Uint8Array(bytes);
}
