/**
 * Encrypts a file in the segments of `model/segments.ts`, with AES-256-GCM. Each file has its own
 * key, which is derived from the copy key and the file's name. So a file opens only under its own
 * name, and a segment only at its own place (spec: O-208).
 */
import { createCipheriv, createHmac } from 'node:crypto';
import type { Runtime } from 'kontiki';
import { freeBytes } from '../../common/free-bytes.js';
import { pacer } from '../../common/time.js';
import { withNextStep } from '../../model/errors.js';
import { CIPHER, KEY_BYTES, openSealed } from '../../model/sealing.js';
import { NONCE_BYTES, plainSizeOf, SEGMENT_BYTES, storedSizeOf } from '../../model/segments.js';

export const STORED_SEGMENT_BYTES = storedSizeOf(SEGMENT_BYTES);

export function parseCopyKey(text: string): Buffer {
  const key = Buffer.from(text, 'base64');
  if (key.length === KEY_BYTES && key.toString('base64') === text) return key;
  const next =
    'Give the file that `site set` has created. `openssl rand -base64 32` makes a new key';
  throw withNextStep('InvalidArgument', 'the copy key is not 32 bytes in base64', next);
}

export const deriveKey = (copyKey: Buffer, copyId: string, name: string): Buffer =>
  createHmac('sha256', copyKey).update(`kontiki site 1\n${copyId}\n${name}`).digest();

function indexBytes(index: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(index);
  return bytes;
}

export async function sealFile(key: Buffer, plain: Buffer, runtime: Runtime): Promise<Buffer> {
  const sealed = Buffer.allocUnsafe(storedSizeOf(plain.length));
  const prefix = runtime.random.bytes(NONCE_BYTES - 4);
  const pause = pacer(runtime);
  for (let index = 0, at = 0; at < sealed.length; index++) {
    const place = indexBytes(index);
    const nonce = Buffer.concat([prefix, place]);
    const cipher = createCipheriv(CIPHER, key, nonce).setAAD(place);
    const text = cipher.update(plain.subarray(index * SEGMENT_BYTES, (index + 1) * SEGMENT_BYTES));
    for (const part of [nonce, text, cipher.final(), cipher.getAuthTag()])
      at += part.copy(sealed, at);
    freeBytes(text);
    await pause();
  }
  return sealed;
}

/** Opens consecutive segments. Undefined if one of them is not authentic. */
export async function openSegments(
  key: Buffer,
  [sealed, firstIndex]: readonly [Buffer, number],
  runtime: Runtime,
): Promise<Buffer | undefined> {
  const plain = Buffer.allocUnsafe(Math.max(0, plainSizeOf(sealed.length)));
  const pause = pacer(runtime);
  for (let index = 0; index * STORED_SEGMENT_BYTES < sealed.length; index++) {
    const segment = sealed.subarray(
      index * STORED_SEGMENT_BYTES,
      (index + 1) * STORED_SEGMENT_BYTES,
    );
    const text = openSealed(key, indexBytes(firstIndex + index), segment);
    if (text === undefined) return undefined;
    text.copy(plain, index * SEGMENT_BYTES);
    freeBytes(text);
    await pause();
  }
  return plain;
}
