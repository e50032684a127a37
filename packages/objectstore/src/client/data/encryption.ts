/** Encrypts and decrypts the bytes of objects, in the segments of `model/segments.ts`. */
import { type CipherGCM, createCipheriv } from 'node:crypto';
import { loanOf } from 'kontiki/internal';
import { freeBytes } from '../../common/free-bytes.js';
import { StoreError } from '../../model/errors.js';
import { CIPHER, KEY_BYTES, openSealed, type Random } from '../../model/sealing.js';
import {
  NONCE_BYTES,
  SEGMENT_BYTES,
  type Segment,
  segmentsOf,
  storedRangeOf,
} from '../../model/segments.js';
import type { FoundKey } from '../../rpc/api/om-api.js';
import type { Cipher } from '../../rpc/api/protection-api.js';
import { END, type Next } from '../../rpc/datanode/read-loop.js';
import type { ByteSource, DataAccess } from './data-access.js';
import { type Lender, SLAB_BYTES, Slabs } from './slabs.js';

export interface Encryption {
  readonly dataKey: Uint8Array;
  /** 0 for an object without parts. */
  readonly partNumber: number;
}

/** A new key for an object that the store encrypts. */
export function newStoreCipher(random: Random): { cipher: Cipher; dataKey: Buffer } {
  const dataKey = Buffer.from(random.bytes(KEY_BYTES));
  return { cipher: { kind: 'store', key: dataKey.toString('base64') }, dataKey };
}

/** The key of an object's bytes, for a client that has no key of its own. */
export function dataKeyOf({ cipher, key }: Pick<FoundKey, 'cipher' | 'key'>): Buffer | undefined {
  if (cipher?.kind !== 'customer') return cipher && Buffer.from(cipher.key, 'base64');
  const what = `${JSON.stringify(key)} is encrypted with a client's key (SSE-C)`;
  throw new StoreError('NotSupported', `${what}: read it with an S3 client that has that key`);
}

/** A segment opens only at its own place. */
function placeOf(partNumber: number, index: number): Buffer {
  const place = Buffer.alloc(8);
  place.writeUInt32BE(partNumber);
  place.writeUInt32BE(index, 4);
  return place;
}

/** Turns the plaintext of one part into its stored segments, slice by slice. */
class SegmentWriter {
  readonly #encryption: Encryption;
  /** A part can be uploaded again under the same key, so its nonces begin at random. */
  readonly #prefix: Uint8Array;
  #cipher: CipherGCM | undefined;
  #index = 0;
  #filled = 0;

  constructor(encryption: Encryption, random: Random) {
    this.#encryption = encryption;
    this.#prefix = random.bytes(NONCE_BYTES - 4);
  }

  /** The nonces, ciphertexts and tags that these bytes add, in buffers that nothing else has. */
  add(plain: Uint8Array): Uint8Array[] {
    const { dataKey, partNumber } = this.#encryption;
    const stored: Uint8Array[] = [];
    for (let offset = 0; offset < plain.length; ) {
      if (this.#cipher === undefined) {
        const place = placeOf(partNumber, this.#index++);
        const nonce = Buffer.concat([this.#prefix, place.subarray(4)]);
        this.#cipher = createCipheriv(CIPHER, dataKey, nonce).setAAD(place);
        stored.push(nonce);
      }
      const slice = plain.subarray(offset, offset + SEGMENT_BYTES - this.#filled);
      offset += slice.length;
      this.#filled += slice.length;
      stored.push(this.#cipher.update(slice));
      if (this.#filled === SEGMENT_BYTES) stored.push(...this.endSegment());
    }
    return stored;
  }

  /** The tag of the current segment, if one is open. */
  endSegment(): Uint8Array[] {
    const cipher = this.#cipher;
    [this.#cipher, this.#filled] = [undefined, 0];
    cipher?.final();
    return cipher === undefined ? [] : [cipher.getAuthTag()];
  }
}

/** Where the stored bytes of an upload go. */
export interface EncryptedOutput {
  readonly buffers: Lender;
  /** The size of each buffer. Default: `SLAB_BYTES`. */
  readonly slabBytes?: number | undefined;
  /** The source may pause after each multiple of so many bytes, which is one of a segment. */
  readonly pausesEvery?: number | undefined;
}

/**
 * With `output`, it yields slabs that are lent until the next is asked for, and that are full
 * unless the source pauses or ends. Without it, it holds nothing back after a whole segment.
 */
export async function* encrypt(
  source: ByteSource,
  encryption: Encryption,
  random: Random,
  output?: EncryptedOutput,
): AsyncGenerator<Uint8Array> {
  const segments = new SegmentWriter(encryption, random);
  using slabs = output && new Slabs(output.buffers, output.slabBytes);
  const gather = (stored: Uint8Array[], isPause: boolean): Iterable<Uint8Array> => {
    if (slabs === undefined) return stored;
    for (const bytes of stored) {
      slabs.add(bytes);
      freeBytes(bytes);
    }
    if (isPause) slabs.endSlab();
    return slabs.lendEach();
  };
  let length = 0;
  for await (const chunk of source instanceof Uint8Array ? [source] : source) {
    if (!(chunk instanceof Uint8Array)) {
      throw new StoreError('InvalidArgument', `the body yielded a ${typeof chunk}: expected bytes`);
    }
    for (let offset = 0; offset < chunk.length; offset += SEGMENT_BYTES) {
      const plain = chunk.subarray(offset, offset + SEGMENT_BYTES);
      length += plain.length;
      const isPause = output?.pausesEvery !== undefined && length % output.pausesEvery === 0;
      for (const stored of gather(segments.add(plain), isPause)) yield stored;
    }
  }
  for (const stored of gather(segments.endSegment(), true)) yield stored;
}

export type Content = Pick<FoundKey, 'blocks' | 'size' | 'extent'> & {
  readonly parts?: readonly { readonly partNumber: number; readonly size: number }[] | undefined;
};

export interface ReadRange {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
  readonly signal?: AbortSignal | undefined;
  /** Lends the buffers of decrypted bytes, for a reader that releases their `loanOf`. */
  readonly buffers?: Lender | undefined;
}

/** Yields a range of an object, which must lie in what was selected. With a key, it decrypts. */
export function readContent(
  data: Pick<DataAccess, 'read'>,
  content: Content,
  dataKey: Uint8Array | undefined,
  range: ReadRange,
): AsyncIterable<Uint8Array> {
  const { start, end, signal } = range;
  if (start === end) return data.read([], { signal });
  if (dataKey !== undefined) return new Decryption(data, content, dataKey, range);
  const offset = content.extent?.blocksOffset ?? 0;
  return data.read(content.blocks, { start: start - offset, end: end - offset, signal });
}

/** Opens the segments of a range as their stored bytes arrive, in chunks of any size. */
class Decryption implements AsyncIterableIterator<Uint8Array, undefined> {
  readonly #dataKey: Uint8Array;
  readonly #range: ReadRange;
  readonly #stored: AsyncIterator<Uint8Array>;
  readonly #segments: ReturnType<typeof segmentsOf>;
  /** With them, what one chunk gives is joined, so that it can be sent in one write. */
  readonly #slabs: Slabs | undefined;
  readonly #plain: Uint8Array[] = [];
  /** The segment that comes next. */
  #segment: Segment | undefined;
  /** The start of that segment, if the last chunk has ended within it. */
  #gathered: Buffer | undefined;
  #filled = 0;

  constructor(
    data: Pick<DataAccess, 'read'>,
    { blocks, size, parts = [{ partNumber: 0, size }], extent }: Content,
    dataKey: Uint8Array,
    range: ReadRange,
  ) {
    const { start, end, signal, buffers } = range;
    const { blocksOffset = 0, partsOffset: offset = 0, partsStoredOffset = 0 } = extent ?? {};
    const run = { parts, offset, storedOffset: partsStoredOffset };
    const [from, to] = storedRangeOf(run, start, end);
    const stored = { start: from - blocksOffset, end: to - blocksOffset, signal };
    const isLarge = buffers !== undefined && end - start > SEGMENT_BYTES;
    this.#dataKey = dataKey;
    this.#range = range;
    this.#stored = data.read(blocks, stored)[Symbol.asyncIterator]();
    this.#segments = segmentsOf(run, start, end);
    this.#segment = this.#segments.next().value ?? undefined;
    this.#slabs = isLarge ? new Slabs(buffers, Math.min(SLAB_BYTES, end - start)) : undefined;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<Next> {
    try {
      for (;;) {
        const value = this.#slabs?.take() ?? this.#plain.shift();
        if (value !== undefined) return { done: false, value };
        const chunk = await this.#stored.next();
        if (chunk.done === true) break;
        this.#open(chunk.value);
        loanOf(chunk.value)?.release();
      }
      if (this.#segment !== undefined) throw notAuthentic(this.#segment.offset);
      return END;
    } catch (error) {
      await this.return();
      throw error;
    }
  }

  async return(): Promise<Next> {
    this.#segment = undefined;
    this.#plain.length = 0;
    this.#slabs?.[Symbol.dispose]();
    await this.#stored.return?.();
    return END;
  }

  #open(chunk: Uint8Array): void {
    const { start, end } = this.#range;
    for (let at = 0; this.#segment !== undefined && at < chunk.length; ) {
      const segment = this.#segment;
      const part = chunk.subarray(at, at + segment.storedSize - this.#filled);
      at += part.length;
      const bytes = part.length === segment.storedSize ? part : this.#gather(part, segment);
      if (bytes === undefined) break;
      const plain = openSealed(this.#dataKey, placeOf(segment.partNumber, segment.index), bytes);
      if (plain === undefined) throw notAuthentic(segment.offset);
      const wanted = plain.subarray(Math.max(0, start - segment.offset), end - segment.offset);
      if (this.#slabs === undefined) this.#plain.push(wanted);
      else {
        this.#slabs.add(wanted);
        freeBytes(plain);
      }
      this.#segment = this.#segments.next().value ?? undefined;
    }
    this.#slabs?.endSlab();
  }

  /** The segment, once it is complete. */
  #gather(part: Uint8Array, { storedSize }: Segment): Uint8Array | undefined {
    if (this.#gathered === undefined || this.#gathered.length < storedSize) {
      this.#gathered = Buffer.allocUnsafe(storedSize);
    }
    this.#gathered.set(part, this.#filled);
    this.#filled += part.length;
    if (this.#filled < storedSize) return undefined;
    this.#filled = 0;
    return this.#gathered.subarray(0, storedSize);
  }
}

function notAuthentic(offset: number): StoreError {
  const what = `the encrypted object fails its authentication at byte ${offset}`;
  return new StoreError('Corrupt', `${what}: upload it again, and find out who changed its blocks`);
}
