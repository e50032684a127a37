import { copyInto } from '../../runtime/copy-into.js';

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

/**
 * Holds payloads on their way to event-loop threads. The log and the state machine keep their
 * buffers, so these cannot be transferred; a buffer is copied once for all peers that get it at the
 * same time. V8 ignores shared memory when it schedules garbage collection, so slabs are
 * reference-counted here and reused as soon as they are written.
 */
export class SlabPool {
  readonly #inUse = new Map<number, Slab>();
  readonly #bySource = new WeakMap<ArrayBufferLike, Slab>();
  readonly #free: Slab[] = [];
  #freeBytes = 0;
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
    const slab = this.#take(capacityFor(bytes.length));
    copyInto(new Uint8Array(slab.memory), 0, bytes);
    slab.users = 1;
    slab.source = bytes;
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
    const size = slab.memory.byteLength;
    if (this.#freeBytes + size > KEPT_BYTES) return;
    this.#free.push(slab);
    this.#freeBytes += size;
  }

  #take(capacity: number): Slab {
    const index = this.#free.findLastIndex((slab) => slab.memory.byteLength === capacity);
    const [slab] = index < 0 ? [] : this.#free.splice(index, 1);
    if (slab !== undefined) {
      this.#freeBytes -= capacity;
      return slab;
    }
    const memory = new SharedArrayBuffer(capacity);
    return { id: this.#nextId++, memory, users: 0, source: undefined };
  }
}

function isSame(slab: Slab, bytes: Uint8Array): boolean {
  const { source } = slab;
  return (
    // The slab may hold something else by now.
    source?.buffer === bytes.buffer &&
    source.byteOffset === bytes.byteOffset &&
    source.length === bytes.length
  );
}

/** Rounds up in steps of an eighth to a quarter of the size, so that slabs can be reused. */
function capacityFor(length: number): number {
  const step = Math.max(16_384, 2 ** (Math.floor(Math.log2(Math.max(length, 1))) - 2));
  return Math.ceil(length / step) * step;
}
