import { createHash, hash } from 'node:crypto';
import { createRequire } from 'node:module';
import type { createCRC64, IHasher } from 'hash-wasm';
import { crc32, crc32c } from '../../model/crc.js';
import type { ChecksumAlgorithm } from '../../model/namespace.js';

export type DigestName = ChecksumAlgorithm | 'MD5';
/** The big-endian value of each digest that was asked for. */
export type Digests = Partial<Record<DigestName, Buffer>>;

export interface Digester {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

const CRC64NVME_POLYNOMIAL = '9a6c9329ac4bc9b5';
const CRYPTO_NAMES = { MD5: 'md5', SHA1: 'sha1', SHA256: 'sha256' } as const;

function createCrc64(): Promise<IHasher> {
  // This one algorithm is a twentieth of the whole package.
  const library: { createCRC64: typeof createCRC64 } = createRequire(import.meta.url)(
    'hash-wasm/dist/crc64.umd.min.js',
  );
  return library.createCRC64(CRC64NVME_POLYNOMIAL);
}

function bigEndian(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

export async function createDigester(name: DigestName): Promise<Digester> {
  if (name === 'CRC64NVME') {
    const hasher = (await createCrc64()).init();
    return { update: (bytes) => hasher.update(bytes), digest: () => hasher.digest('binary') };
  }
  if (name !== 'CRC32' && name !== 'CRC32C') return createHash(CRYPTO_NAMES[name]);
  const next = name === 'CRC32' ? crc32 : crc32c;
  let value = 0;
  return {
    update(bytes) {
      value = next(bytes, value);
    },
    digest: () => bigEndian(value),
  };
}

let sharedCrc64: IHasher | undefined;

/** Hashes a small body on this thread. */
export async function digestsOf(names: readonly DigestName[], bytes: Uint8Array): Promise<Digests> {
  const digests: Digests = {};
  for (const name of names) {
    if (name === 'CRC64NVME') {
      sharedCrc64 ??= await createCrc64();
      digests[name] = Buffer.from(sharedCrc64.init().update(bytes).digest('hex'), 'hex');
    } else if (name === 'CRC32' || name === 'CRC32C') {
      digests[name] = bigEndian(name === 'CRC32' ? crc32(bytes) : crc32c(bytes));
    } else {
      // By way of hex, which needs no ArrayBuffer of its own.
      digests[name] = Buffer.from(hash(CRYPTO_NAMES[name], bytes), 'hex');
    }
  }
  return digests;
}
