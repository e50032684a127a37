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
  readonly #make: (bytes: Uint8Array) => T;

  constructor(make: (bytes: Uint8Array) => T) {
    this.#make = make;
  }

  /** The id for the 16 bytes at `start`, which are copied on a cache miss. */
  of(bytes: Uint8Array, start = 0): T {
    const place = (bytes[start + ID_BYTES - 1] ?? 0) % PLACES;
    const known = this.#ids[place];
    if (known !== undefined && equalAt(bytes, start, known.bytes)) return known;
    // The `slice` of a Buffer would not copy.
    const id = this.#make(new Uint8Array(bytes.subarray(start, start + ID_BYTES)));
    this.#ids[place] = id;
    return id;
  }
}
