/** The rules for encrypted objects. */
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import type { KmsEncryption } from '../../model/namespace.js';
import { plainSizeOf, storedSizeOf } from '../../model/segments.js';
import type { Cipher } from '../../rpc/api/protection-api.js';
import type { Keyring } from './keyring.js';
import type { Bucket } from './tables.js';

type Rows = Pick<Reader, 'get'>;

/** The `conceal` of a command that brings the key of an object. */
export function concealCipher(keyring: Keyring) {
  return <Args extends { readonly cipher?: Cipher }>(args: Args, rows: Rows): Args => {
    if (args.cipher?.kind !== 'store') return args;
    const key = keyring.seal(rows, 'object', args.cipher.key);
    return { ...args, cipher: { ...args.cipher, key } };
  };
}

export function revealCipher(keyring: Keyring, rows: Rows, cipher: Cipher): Cipher {
  if (cipher.kind !== 'store') return cipher;
  return { ...cipher, key: keyring.unseal(rows, 'object', cipher.key) };
}

/** A copy shares the key of its source, whether it asks for SSE-KMS or, with null, for SSE-S3. */
export function cipherOfCopy(source: Cipher | undefined, kms: KmsEncryption | null | undefined) {
  if (source?.kind !== 'store' || kms === undefined) return source;
  return { kind: source.kind, key: source.key, ...(kms && { kms }) };
}

/** The size of an object or a part, from that of its blocks. */
export function sizeOf(storedSize: number, isEncrypted: boolean): number {
  if (!isEncrypted) return storedSize;
  const size = plainSizeOf(storedSize);
  if (storedSizeOf(size) === storedSize) return size;
  throw new StoreError('InvalidArgument', `no encrypted bytes have the size ${storedSize}`);
}

export function checkDefaultEncryption(bucket: Bucket, isEncrypted: boolean): void {
  if (isEncrypted || !bucket.isEncrypted) return;
  throw new StoreError(
    'NotSupported',
    `the bucket ${bucket.name} takes only encrypted objects: write again, with S3 or the current ` +
      "release of the store's own client",
    { details: { needsEncryption: true } },
  );
}

export function cannotDecrypt(what: string): StoreError {
  const next = "use S3, or the current release of the store's own client";
  return new StoreError(
    'NotSupported',
    `${what} is encrypted, which this client cannot do: ${next}`,
  );
}
