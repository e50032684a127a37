import { hash } from 'node:crypto';

const BLOCK_BYTES = 64;
const DIGEST_BYTES = 32;

function padded(key: Uint8Array, pad: number, length: number): Buffer {
  const bytes = Buffer.alloc(length, pad);
  for (const [at, byte] of key.entries()) bytes[at] = byte ^ pad;
  return bytes;
}

/**
 * HMAC-SHA256 (RFC 2104) with a key that signs many short texts. `createHmac` would build a native
 * object for each text, which costs more than the two hashes.
 */
export class HmacKey {
  readonly #innerPad: Buffer;
  /** The outer pad, followed by room for the inner digest. */
  readonly #outer: Buffer;

  constructor(given: Uint8Array) {
    const key = given.length > BLOCK_BYTES ? hash('sha256', given, 'buffer') : given;
    this.#innerPad = padded(key, 0x36, BLOCK_BYTES);
    this.#outer = padded(key, 0x5c, BLOCK_BYTES + DIGEST_BYTES);
  }

  /** The HMAC of the text's UTF-8, in hex. */
  sign(text: string): string {
    const inner = Buffer.allocUnsafe(BLOCK_BYTES + Buffer.byteLength(text));
    inner.set(this.#innerPad);
    inner.write(text, BLOCK_BYTES);
    this.#outer.write(hash('sha256', inner, 'binary'), BLOCK_BYTES, 'binary');
    return hash('sha256', this.#outer);
  }
}
