import { loanOf } from 'kontiki/internal';

export interface Source<Bytes extends Uint8Array = Uint8Array> {
  /** The next bytes, or undefined at the end. */
  read(): Promise<Bytes | undefined>;
  /** The same as `flowOf`, without a promise for each chunk. */
  flow?(take: (bytes: Bytes) => boolean): Promise<boolean>;
}

/**
 * Passes bytes to `take` until that returns false, and resolves to true, or until the source ends,
 * and resolves to false. The bytes are valid only during the call of `take`.
 */
export function flowOf<Bytes extends Uint8Array>(
  source: Source<Bytes>,
  take: (bytes: Bytes) => boolean,
): Promise<boolean> {
  return source.flow?.(take) ?? flowByReads(source, take);
}

async function flowByReads<Bytes extends Uint8Array>(
  source: Source<Bytes>,
  take: (bytes: Bytes) => boolean,
): Promise<boolean> {
  for (let bytes = await source.read(); bytes !== undefined; bytes = await source.read()) {
    const wantsMore = take(bytes);
    loanOf(bytes)?.release();
    if (!wantsMore) return true;
  }
  return false;
}
