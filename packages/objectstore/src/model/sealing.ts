/** Encrypts short secrets, such as the key of an object, with AES-256-GCM. */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import type { Runtime } from 'kontiki';
import { NONCE_BYTES, TAG_BYTES } from './segments.js';

export const CIPHER = 'aes-256-gcm';
export const KEY_BYTES = 32;

export type Random = Pick<Runtime['random'], 'bytes'>;

/** `purpose` is authenticated, so that a secret of one kind never opens as another. */
export function seal(key: Uint8Array, purpose: string, plain: Uint8Array, random: Random): string {
  const nonce = random.bytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key, nonce).setAAD(Buffer.from(purpose));
  const sealed = [nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat(sealed).toString('base64');
}

export function unseal(key: Uint8Array, purpose: string, sealed: string): Buffer | undefined {
  return openSealed(key, Buffer.from(purpose), Buffer.from(sealed, 'base64'));
}

/**
 * Opens a nonce, a ciphertext and a tag. Undefined if the key is another, or a byte has changed.
 */
export function openSealed(key: Uint8Array, context: Uint8Array, bytes: Uint8Array) {
  if (bytes.length < NONCE_BYTES + TAG_BYTES) return undefined;
  const decipher = createDecipheriv(CIPHER, key, bytes.subarray(0, NONCE_BYTES));
  decipher.setAAD(context).setAuthTag(bytes.subarray(-TAG_BYTES));
  const plain = decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES));
  try {
    decipher.final();
  } catch {
    // This is how Node reports a wrong tag.
    return undefined;
  }
  return plain;
}
