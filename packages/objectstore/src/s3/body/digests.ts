import { createHash, hash } from 'node:crypto';
import { createRequire } from 'node:module';
import type { IHasher } from 'hash-wasm';
import { crc32, crc32c } from '../../model/crc.js';
import type { ChecksumAlgorithm } from '../../model/namespace.js';

export type DigestName = ChecksumAlgorithm;
/** The big-endian value of each digest that was asked for. */
export type Digests = Partial<Record<DigestName, Buffer>>;

export interface Digester {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

const CRYPTO_NAMES = { MD5: 'md5', SHA1: 'sha1', SHA256: 'sha256', SHA512: 'sha512' } as const;

/** Each has a file of its own in `hash-wasm`, which is a small part of the whole package. */
const IN_WASM = {
  CRC64NVME: ['crc64', 'createCRC64', '9a6c9329ac4bc9b5'],
  XXHASH64: ['xxhash64', 'createXXHash64'],
  XXHASH3: ['xxhash3', 'createXXHash3'],
  XXHASH128: ['xxhash128', 'createXXHash128'],
} as const;

type WasmName = keyof typeof IN_WASM;

const isInWasm = (name: DigestName): name is WasmName => name in IN_WASM;

function createHasher(name: WasmName): Promise<IHasher> {
  const [file, create, ...args] = IN_WASM[name];
  return createRequire(import.meta.url)(`hash-wasm/dist/${file}.umd.min.js`)[create](...args);
}

function bigEndian(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

export async function createDigester(name: DigestName): Promise<Digester> {
  if (isInWasm(name)) {
    const hasher = (await createHasher(name)).init();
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

const sharedHashers: Partial<Record<WasmName, IHasher>> = {};

/** Hashes a small body on this thread. */
export async function digestsOf(names: readonly DigestName[], bytes: Uint8Array): Promise<Digests> {
  const digests: Digests = {};
  for (const name of names) {
    if (isInWasm(name)) {
      sharedHashers[name] ??= await createHasher(name);
      digests[name] = Buffer.from(sharedHashers[name].init().update(bytes).digest('hex'), 'hex');
    } else if (name === 'CRC32' || name === 'CRC32C') {
      digests[name] = bigEndian(name === 'CRC32' ? crc32(bytes) : crc32c(bytes));
    } else {
      // By way of hex, which needs no ArrayBuffer of its own.
      digests[name] = Buffer.from(hash(CRYPTO_NAMES[name], bytes), 'hex');
    }
  }
  return digests;
}
