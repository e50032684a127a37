/** The entity tag and the checksum of a multipart upload, computed from those of its parts. */
import { createHash } from 'node:crypto';
import { crc32, crc32c } from './crc.js';
import type { ChecksumAlgorithm, ChecksumType, ObjectChecksum, PartInfo } from './namespace.js';

const FIRST_BYTES = { CRC32: 4, CRC32C: 4, CRC64NVME: 8, SHA1: 20, SHA256: 32 };
const LATER_BYTES = { SHA512: 64, MD5: 16, XXHASH64: 8, XXHASH3: 8, XXHASH128: 16 };

export const CHECKSUM_BYTES: Readonly<Record<ChecksumAlgorithm, number>> = {
  ...FIRST_BYTES,
  ...LATER_BYTES,
};
export const ALGORITHMS = Object.keys(CHECKSUM_BYTES) as readonly ChecksumAlgorithm[];

/** The level of the store from which its members know the algorithm. */
export const levelOfAlgorithm = (algorithm: ChecksumAlgorithm | undefined): number =>
  algorithm !== undefined && algorithm in LATER_BYTES ? 5 : 1;

/** These need WebAssembly, so a gateway combines them, and not the OM while it applies its log. */
export const isXxHash = (algorithm: ChecksumAlgorithm): boolean => algorithm.startsWith('XXHASH');

/** Reflected: the highest bit is the coefficient of x^0. */
const POLYNOMIALS: Partial<Record<ChecksumAlgorithm, bigint>> = {
  CRC32: 0xedb88320n,
  CRC32C: 0x82f63b78n,
  CRC64NVME: 0x9a6c9329ac4bc9b5n,
};

export function supportsType(algorithm: ChecksumAlgorithm, type: ChecksumType): boolean {
  return type === 'COMPOSITE' ? algorithm !== 'CRC64NVME' : algorithm in POLYNOMIALS;
}

export function defaultType(algorithm: ChecksumAlgorithm): ChecksumType {
  return algorithm === 'CRC64NVME' ? 'FULL_OBJECT' : 'COMPOSITE';
}

export function multipartEtag(parts: readonly Pick<PartInfo, 'etag'>[]): string {
  const hash = createHash('md5');
  for (const { etag } of parts) hash.update(etag, /^[0-9a-f]{32}$/i.test(etag) ? 'hex' : 'utf8');
  return `${hash.digest('hex')}-${parts.length}`;
}

/** Undefined for an xxHash, and if a part lacks this algorithm, which must support the type. */
export function multipartChecksum(
  algorithm: ChecksumAlgorithm,
  type: ChecksumType,
  parts: readonly PartInfo[],
): ObjectChecksum | undefined {
  if (isXxHash(algorithm)) return undefined;
  const partDigests: PartDigest[] = [];
  for (const { checksum, size } of parts) {
    if (checksum?.algorithm !== algorithm) return undefined;
    partDigests.push({ digest: Buffer.from(checksum.value, 'base64'), size });
  }
  const polynomial = POLYNOMIALS[algorithm];
  if (type === 'FULL_OBJECT' && polynomial !== undefined) {
    const value = combineCrcs(polynomial, CHECKSUM_BYTES[algorithm], partDigests).toString(
      'base64',
    );
    return { algorithm, type, value };
  }
  const digest = digestOf(algorithm, Buffer.concat(partDigests.map((part) => part.digest)));
  return { algorithm, type, value: `${digest.toString('base64')}-${parts.length}` };
}

interface PartDigest {
  readonly digest: Buffer;
  readonly size: number;
}

function digestOf(algorithm: ChecksumAlgorithm, bytes: Buffer): Buffer {
  if (!algorithm.startsWith('CRC')) return createHash(algorithm).update(bytes).digest();
  return bigEndian(BigInt(algorithm === 'CRC32' ? crc32(bytes) : crc32c(bytes)), 4);
}

/**
 * For a CRC whose start value equals its final XOR, crc(A B) = crc(A) * x^(8 * |B|) + crc(B), in
 * polynomials over GF(2) modulo the CRC's own.
 */
function combineCrcs(
  polynomial: bigint,
  bytes: number,
  partDigests: readonly PartDigest[],
): Buffer {
  const one = 1n << BigInt(8 * bytes - 1);
  const multiply = (a: bigint, b: bigint): bigint => {
    let product = 0n;
    for (let bit = one, term = b; bit > 0n; bit >>= 1n) {
      if (a & bit) product ^= term;
      term = term & 1n ? (term >> 1n) ^ polynomial : term >> 1n;
    }
    return product;
  };
  const shifts = new Map<number, bigint>();
  const shiftBy = (size: number): bigint => {
    if (size <= 1) return size === 0 ? one : one >> 8n;
    const known = shifts.get(size);
    if (known !== undefined) return known;
    const half = shiftBy(Math.floor(size / 2));
    const shift = multiply(multiply(half, half), shiftBy(size % 2));
    shifts.set(size, shift);
    return shift;
  };
  let crc = 0n;
  for (const { digest, size } of partDigests) {
    crc = multiply(crc, shiftBy(size)) ^ BigInt(`0x${digest.toString('hex')}`);
  }
  return bigEndian(crc, bytes);
}

function bigEndian(value: bigint, bytes: number): Buffer {
  return Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');
}
