/**
 * The encryption of the admin API's bodies that hold secrets, under the caller's secret key.
 *
 * A payload is a salt of 32 bytes, one byte for the suite, a nonce of 8 bytes, and segments of
 * 16 KiB with a tag each. Segment `n`, from 1, has the nonce followed by `n`. Its associated data
 * are a byte that marks the last segment, and the tag of an empty segment 0.
 */
import { type CipherGCMTypes, createCipheriv, createDecipheriv, pbkdf2 } from 'node:crypto';
import { promisify } from 'node:util';
import type { Random } from '../../model/sealing.js';
import { deriveArgon2Key } from './argon2.js';

const SALT_BYTES = 32;
const NONCE_BYTES = 8;
const HEAD_BYTES = SALT_BYTES + 1 + NONCE_BYTES;
const SEGMENT_BYTES = 16 * 1024;
const TAG_BYTES = 16;

const derivePbkdf2Key = (password: string, salt: Uint8Array): Promise<Uint8Array> =>
  promisify(pbkdf2)(password, salt, 8192, 32, 'sha256');

/** By the byte that names it. Clients that are built for FIPS use the last. */
const SUITES = [
  { algorithm: 'aes-256-gcm', derive: deriveArgon2Key },
  { algorithm: 'chacha20-poly1305', derive: deriveArgon2Key },
  { algorithm: 'aes-256-gcm', derive: derivePbkdf2Key },
] as const;

/** Encrypts and decrypts under one password. A reply uses the key of its request again. */
export class PayloadCipher {
  readonly #password: string;
  #derived: { readonly saltAndSuite: Buffer; readonly key: Uint8Array } | undefined;

  constructor(password: string) {
    this.#password = password;
  }

  /** Undefined if the bytes are not a whole payload under this password. */
  async decrypt(payload: Buffer): Promise<Buffer | undefined> {
    const suite = SUITES[payload[SALT_BYTES] ?? -1];
    if (suite === undefined || payload.length < HEAD_BYTES + TAG_BYTES) return undefined;
    const key = await suite.derive(this.#password, payload.subarray(0, SALT_BYTES));
    const head = payload.subarray(0, HEAD_BYTES);
    const plain = openSegments(head, key, payload.subarray(HEAD_BYTES));
    if (plain === undefined) return undefined;
    this.#derived = { saltAndSuite: Buffer.from(head.subarray(0, SALT_BYTES + 1)), key };
    return plain;
  }

  async encrypt(plain: Buffer, random: Random): Promise<Buffer> {
    if (this.#derived === undefined) {
      const salt = random.bytes(SALT_BYTES);
      const key = await SUITES[0].derive(this.#password, salt);
      this.#derived = { saltAndSuite: Buffer.concat([salt, Buffer.of(0)]), key };
    }
    const { saltAndSuite, key } = this.#derived;
    const head = Buffer.concat([saltAndSuite, random.bytes(NONCE_BYTES)]);
    const parts: Buffer[] = [head];
    for (const { algorithm, nonce, associated, bytes } of segmentsOf(
      head,
      key,
      plain,
      SEGMENT_BYTES,
    )) {
      const cipher = createCipheriv(algorithm, key, nonce, { authTagLength: TAG_BYTES });
      parts.push(cipher.setAAD(associated).update(bytes), cipher.final(), cipher.getAuthTag());
    }
    return Buffer.concat(parts);
  }
}

/** Undefined if the password is wrong. MinIO has also stored its configuration in this form. */
export function decryptPayload(payload: Buffer, password: string): Promise<Buffer | undefined> {
  return new PayloadCipher(password).decrypt(payload);
}

/** `head` ends with the suite and the nonce. Undefined if a tag does not fit. */
export function openSegments(head: Buffer, key: Uint8Array, sealed: Buffer): Buffer | undefined {
  const parts: Buffer[] = [];
  for (const segment of segmentsOf(head, key, sealed, SEGMENT_BYTES + TAG_BYTES)) {
    const { algorithm, nonce, associated, bytes } = segment;
    if (bytes.length < TAG_BYTES) return undefined;
    const decipher = createDecipheriv(algorithm, key, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(associated).setAuthTag(bytes.subarray(-TAG_BYTES));
    parts.push(decipher.update(bytes.subarray(0, -TAG_BYTES)));
    try {
      decipher.final();
    } catch {
      // The tag does not fit, which is the result.
      return undefined;
    }
  }
  return Buffer.concat(parts);
}

function* segmentsOf(head: Buffer, key: Uint8Array, all: Buffer, size: number) {
  // Both algorithms have the interface of GCM.
  const algorithm = SUITES[head.at(-NONCE_BYTES - 1) ?? 0]?.algorithm as CipherGCMTypes;
  const nonceOf = (number: number): Buffer => {
    const nonce = Buffer.concat([head.subarray(-NONCE_BYTES), Buffer.alloc(4)]);
    nonce.writeUInt32LE(number, NONCE_BYTES);
    return nonce;
  };
  const first = createCipheriv(algorithm, key, nonceOf(0), { authTagLength: TAG_BYTES });
  first.final();
  const count = Math.max(1, Math.ceil(all.length / size));
  for (let number = 1; number <= count; number++) {
    yield {
      algorithm,
      nonce: nonceOf(number),
      associated: Buffer.concat([Buffer.of(number === count ? 0x80 : 0), first.getAuthTag()]),
      bytes: all.subarray((number - 1) * size, number * size),
    };
  }
}
