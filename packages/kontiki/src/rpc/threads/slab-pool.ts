import { type Loan, loanOf } from '../../common/loans.js';
import type { Timers } from '../../common/runtime.js';
import { copyInto } from '../../runtime/copy-into.js';
import { allocateShared } from '../../runtime/page-aligned.js';
import { BufferPool, roundedCapacity } from '../buffer-pool.js';

export interface Lease {
  readonly id: number;
  readonly memory: SharedArrayBuffer;
  /** Where the bytes begin in it. */
  readonly offset: number;
}

/** Shared memory that other threads read from, with its number of readers. */
interface Slab extends Lease {
  users: number;
  /** Another copy of `source` is not needed while this one is in use. */
  source: Uint8Array | undefined;
  /** Of memory that is not the pool's. */
  readonly loan: Loan | undefined;
}

/** The maximum total size of the free slabs that are kept for reuse. */
const KEPT_BYTES = 32 * 1_024 * 1_024;
/** The same with timers, which free the slabs that stay unused. */
const SWEPT_BYTES = 128 * 1_024 * 1_024;
const SLAB_BYTES_MIN = 16 * 1_024;

/**
 * Holds payloads on their way to event-loop threads. The log and the state machine keep their
 * buffers, so these cannot be transferred; a buffer is copied once for all peers that get it at the
 * same time. V8 ignores shared memory when it schedules garbage collection, so slabs are
 * reference-counted here and reused as soon as they are written.
 */
export class SlabPool {
  readonly #inUse = new Map<number, Slab>();
  readonly #bySource = new WeakMap<ArrayBufferLike, Slab>();
  readonly #buffers: BufferPool;
  #nextId = 1;

  constructor(timers?: Timers) {
    this.#buffers = new BufferPool({
      capacityFor: (length) => roundedCapacity(Math.max(length, SLAB_BYTES_MIN)),
      allocate: allocateShared,
      idleBytesMax: timers === undefined ? KEPT_BYTES : SWEPT_BYTES,
      ...(timers && { timers }),
    });
  }

  /** The number of slabs that threads read from. */
  get inUse(): number {
    return this.#inUse.size;
  }

  /** A slab with `bytes`, for one more reader. Lent shared memory is retained and not copied. */
  lease(bytes: Uint8Array): Lease {
    const { buffer, byteOffset: offset } = bytes;
    const loan = loanOf(bytes);
    if (loan !== undefined && buffer instanceof SharedArrayBuffer) {
      const id = this.#nextId++;
      const slab = { id, memory: buffer, offset, users: 1, source: undefined, loan: loan.retain() };
      this.#inUse.set(id, slab);
      return slab;
    }
    const same = this.#bySource.get(bytes.buffer);
    if (same !== undefined && isSame(same, bytes)) {
      same.users++;
      return same;
    }
    const copy = this.#buffers.take(bytes.length);
    copyInto(copy, 0, bytes);
    const memory = copy.buffer as SharedArrayBuffer;
    const slab = {
      id: this.#nextId++,
      memory,
      offset: 0,
      users: 1,
      source: bytes,
      loan: undefined,
    };
    this.#inUse.set(slab.id, slab);
    this.#bySource.set(bytes.buffer, slab);
    return slab;
  }

  /** Releases one reader's lease. */
  release(id: number): void {
    const slab = this.#inUse.get(id);
    if (slab === undefined) return;
    slab.users--;
    if (slab.users > 0) return;
    this.#inUse.delete(id);
    slab.source = undefined;
    const { memory, loan } = slab;
    if (loan === undefined) this.#buffers.give(new Uint8Array(memory, 0, memory.byteLength));
    else loan.release();
  }
}

function isSame(slab: Slab, bytes: Uint8Array): boolean {
  const { source } = slab;
  return (
    // The slab may be released by now.
    source?.buffer === bytes.buffer &&
    source.byteOffset === bytes.byteOffset &&
    source.length === bytes.length
  );
}
