import { equalAt } from '../../common/bytes.js';

interface Id16 {
  readonly bytes: Uint8Array;
}

export const ID_BYTES = 16;
const PLACES = 64;

/**
 * A small cache of recently seen ids: a stream names the same client and group in every request,
 * and id objects are costly to create. New ids evict old ones.
 */
export class RecentIds<T extends Id16> {
  readonly #ids: (T | undefined)[] = new Array(PLACES).fill(undefined);
  /** For each id, the shared bytes that it was last found by. */
  readonly #sources: (Uint8Array | undefined)[] = new Array(PLACES).fill(undefined);
  readonly #make: (bytes: Uint8Array) => T;

  constructor(make: (bytes: Uint8Array) => T) {
    this.#make = make;
  }

  /** The id for the 16 bytes at `start`, which are copied on a cache miss. */
  of(bytes: Uint8Array, start = 0): T {
    const place = (bytes[start + ID_BYTES - 1] ?? 0) % PLACES;
    const known = this.#ids[place];
    if (known !== undefined) {
      if (this.#sources[place] === bytes) return known;
      if (equalAt(bytes, start, known.bytes)) {
        if (sharedIds.#ids[place]?.bytes === bytes) this.#sources[place] = bytes;
        return known;
      }
    }
    // The `slice` of a Buffer would not copy.
    const id = this.#make(new Uint8Array(bytes.subarray(start, start + ID_BYTES)));
    this.#ids[place] = id;
    this.#sources[place] = undefined;
    return id;
  }
}

/** The ids that decoded messages share. Their bytes never change, so identity implies equality. */
export const sharedIds: RecentIds<Id16> = new RecentIds((bytes) => ({ bytes }));
