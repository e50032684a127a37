import { copyInto } from '../../runtime/copy-into.js';
import { BufferPool, roundedCapacity } from '../buffer-pool.js';

/** Shared memory that other threads read from, with its number of readers. */
interface Slab {
  readonly id: number;
  readonly memory: SharedArrayBuffer;
  users: number;
  /** Another copy of `source` is not needed while this one is in use. */
  source: Uint8Array | undefined;
}

/** The maximum total size of the free slabs that are kept for reuse. */
const KEPT_BYTES = 32 * 1_024 * 1_024;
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
  readonly #buffers = new BufferPool({
    capacityFor: (length) => roundedCapacity(Math.max(length, SLAB_BYTES_MIN)),
    allocate: (capacity) => new Uint8Array(new SharedArrayBuffer(capacity)),
    idleBytesMax: KEPT_BYTES,
  });
  #nextId = 1;

  /** The number of slabs that threads read from. */
  get inUse(): number {
    return this.#inUse.size;
  }

  /** A slab that begins with `bytes`, for one more reader. */
  lease(bytes: Uint8Array): { readonly id: number; readonly memory: SharedArrayBuffer } {
    const same = this.#bySource.get(bytes.buffer);
    if (same !== undefined && isSame(same, bytes)) {
      same.users++;
      return same;
    }
    const copy = this.#buffers.take(bytes.length);
    copyInto(copy, 0, bytes);
    const memory = copy.buffer as SharedArrayBuffer;
    const slab = { id: this.#nextId++, memory, users: 1, source: bytes };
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
    this.#buffers.give(new Uint8Array(slab.memory));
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
