/** Encrypts and decrypts the bytes of objects, in the segments of `model/segments.ts`. */
import { type CipherGCM, createCipheriv } from 'node:crypto';
import { loanOf } from 'kontiki/internal';
import { StoreError } from '../model/errors.js';
import { CIPHER, KEY_BYTES, openSealed, type Random } from '../model/sealing.js';
import { NONCE_BYTES, SEGMENT_BYTES, segmentsOf, storedRangeOf } from '../model/segments.js';
import type { FoundKey } from '../rpc/om-api.js';
import type { Cipher } from '../rpc/protection-api.js';
import type { ByteSource, DataAccess } from './data-access.js';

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

/** It holds nothing back while `source` waits at the end of a segment. */
export async function* encrypt(
  source: ByteSource,
  { dataKey, partNumber }: Encryption,
  random: Random,
): AsyncGenerator<Uint8Array> {
  // A part can be uploaded again under the same key, so its nonces begin at random.
  const prefix = random.bytes(NONCE_BYTES - 4);
  let cipher: CipherGCM | undefined;
  let [index, filled] = [0, 0];
  const finish = (current: CipherGCM): Buffer => {
    current.final();
    [cipher, filled] = [undefined, 0];
    return current.getAuthTag();
  };
  for await (const chunk of source instanceof Uint8Array ? [source] : source) {
    if (!(chunk instanceof Uint8Array)) {
      throw new StoreError('InvalidArgument', `the body yielded a ${typeof chunk}: expected bytes`);
    }
    for (let offset = 0; offset < chunk.length; ) {
      if (cipher === undefined) {
        const place = placeOf(partNumber, index++);
        const nonce = Buffer.concat([prefix, place.subarray(4)]);
        cipher = createCipheriv(CIPHER, dataKey, nonce).setAAD(place);
        yield nonce;
      }
      const piece = chunk.subarray(offset, offset + SEGMENT_BYTES - filled);
      offset += piece.length;
      filled += piece.length;
      yield cipher.update(piece);
      if (filled === SEGMENT_BYTES) yield finish(cipher);
    }
  }
  if (cipher !== undefined) yield finish(cipher);
}

export type Content = Pick<FoundKey, 'blocks' | 'size' | 'extent'> & {
  readonly parts?: readonly { readonly partNumber: number; readonly size: number }[] | undefined;
};

export interface ReadRange {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
  readonly signal?: AbortSignal | undefined;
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
  if (dataKey !== undefined) return decrypt(data, content, dataKey, range);
  const offset = content.extent?.blocksOffset ?? 0;
  return data.read(content.blocks, { start: start - offset, end: end - offset, signal });
}

async function* decrypt(
  data: Pick<DataAccess, 'read'>,
  { blocks, size, parts = [{ partNumber: 0, size }], extent }: Content,
  dataKey: Uint8Array,
  { start, end, signal }: ReadRange,
): AsyncGenerator<Uint8Array> {
  const { blocksOffset = 0, partsOffset: offset = 0, partsStoredOffset = 0 } = extent ?? {};
  const run = { parts, offset, storedOffset: partsStoredOffset };
  const [from, to] = storedRangeOf(run, start, end);
  const segments = segmentsOf(run, start, end);
  let { value: segment } = segments.next();
  let [gathered, filled] = [undefined as Buffer | undefined, 0];
  const stored = data.read(blocks, { start: from - blocksOffset, end: to - blocksOffset, signal });
  for await (const chunk of stored) {
    for (let at = 0; segment && at < chunk.length; ) {
      let bytes = chunk.subarray(at, at + segment.storedSize - filled);
      at += bytes.length;
      if (bytes.length < segment.storedSize) {
        gathered ??= Buffer.allocUnsafe(segment.storedSize);
        gathered.set(bytes, filled);
        filled += bytes.length;
        if (filled < segment.storedSize) break;
        [bytes, gathered, filled] = [gathered, undefined, 0];
      }
      const plain = openSealed(dataKey, placeOf(segment.partNumber, segment.index), bytes);
      if (plain === undefined) throw notAuthentic(segment.offset);
      yield plain.subarray(Math.max(0, start - segment.offset), end - segment.offset);
      segment = segments.next().value;
    }
    loanOf(chunk)?.release();
  }
  if (segment) throw notAuthentic(segment.offset);
}

function notAuthentic(offset: number): StoreError {
  const what = `the encrypted object fails its authentication at byte ${offset}`;
  return new StoreError('Corrupt', `${what}: upload it again, and find out who changed its blocks`);
}
