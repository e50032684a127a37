import { loanOf } from '../../common/loans.js';
import type { Timers } from '../../common/runtime.js';
import { addressOf } from '../../runtime/addresses.js';
import { copyInto } from '../../runtime/copy-into.js';
import { allocateShared } from '../../runtime/page-aligned.js';
import { BufferPool, roundedCapacity } from '../buffer-pool.js';

export interface Lease {
  readonly id: number;
  /** Shared memory, or the address of a buffer of this thread. */
  readonly memory: SharedArrayBuffer | bigint;
  /** Where the bytes begin in that memory. */
  readonly offset: number;
}

/** Memory that other threads read from, with its number of readers. */
interface Slab extends Lease {
  users: number;
  /**
   * The leased bytes, while the slab is in use. This reference keeps an address valid, and shows
   * that a copy need not be made again.
   */
  source: Uint8Array | undefined;
  /** Called when the last reader has finished. */
  readonly free: () => void;
}

/** The maximum total size of the free slabs that are kept for reuse. */
const KEPT_BYTES = 32 * 1_024 * 1_024;
/** The same with timers, which free the slabs that stay unused. */
const SWEPT_BYTES = 128 * 1_024 * 1_024;
const SLAB_BYTES_MIN = 16 * 1_024;

/**
 * Holds payloads on their way to event-loop threads. The log and the state machine keep their
 * buffers, so these cannot be transferred. Threads read the server's own buffers in place. Any
 * other buffer is copied once for all peers that get it at the same time. V8 ignores shared memory
 * when it schedules garbage collection, so slabs are reference-counted here and reused as soon as
 * they are written.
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

  /** A slab with `bytes`, for one more reader. */
  lease(bytes: Uint8Array): Lease {
    const { buffer, byteOffset } = bytes;
    const loan = loanOf(bytes);
    const memory = buffer instanceof SharedArrayBuffer ? loan && buffer : addressOf(buffer);
    if (memory !== undefined) {
      loan?.retain();
      return this.#add(bytes, memory, byteOffset, () => loan?.release());
    }
    const same = this.#bySource.get(buffer);
    if (same !== undefined && isSame(same, bytes)) {
      same.users++;
      return same;
    }
    const copy = this.#buffers.take(bytes.length);
    copyInto(copy, 0, bytes);
    const shared = copy.buffer as SharedArrayBuffer;
    const giveBack = (): void => this.#buffers.give(new Uint8Array(shared, 0, shared.byteLength));
    const slab = this.#add(bytes, shared, 0, giveBack);
    this.#bySource.set(buffer, slab);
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
    slab.free();
  }

  #add(source: Uint8Array, memory: Lease['memory'], offset: number, free: () => void): Slab {
    const slab = { id: this.#nextId++, memory, offset, users: 1, source, free };
    this.#inUse.set(slab.id, slab);
    return slab;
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
