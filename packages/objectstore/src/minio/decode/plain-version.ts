/** Turns a version that MinIO has compressed, encrypted or both into the one that it serves. */
import { createHmac } from 'node:crypto';
import posix from 'node:path/posix';
import type { MasterKey } from '../../model/master-keys.js';
import type { SourcePart, SourceVersion } from '../drives/source.js';
import { fieldsOf, integerOf, parseJson } from '../drives/values.js';
import { COPY_IT, orUnreadable, unreadable } from '../report.js';
import { decrypt, decryptedSize, decryptValue } from './dare.js';
import { base64Of, openDataKey } from './data-keys.js';
import { decompress } from './s2.js';

const INTERNAL = 'x-minio-internal-';
const SSE = `${INTERNAL}server-side-encryption-`;
const OF_ENCRYPTION = /^x-minio-internal-(server-side-encryption|encrypted)/;
const COMPRESSION = `${INTERNAL}compression`;
const CHECKSUM_OF_NO_KIND = '\0';
const SEAL_ALGORITHM = 'DAREv2-HMAC-SHA256';

export interface ObjectName {
  readonly bucket: string;
  readonly key: string;
}

const isEncrypted = ({ metadata }: SourceVersion): boolean =>
  [...metadata.keys()].some((name) => OF_ENCRYPTION.test(name));

export const isEncoded = (version: SourceVersion): boolean =>
  !version.isMarker && (isEncrypted(version) || version.metadata.has(COMPRESSION));

/** Throws `unreadable` if the keys do not suffice. */
export function plainVersion(
  name: ObjectName,
  stored: SourceVersion,
  keys: readonly MasterKey[],
): SourceVersion {
  if (stored.problem !== undefined || !isEncoded(stored)) return stored;
  if (sizeOf(stored.parts) !== stored.size) {
    throw unreadable(`its parts do not add up to its size. ${COPY_IT}`);
  }
  const version = isEncrypted(stored) ? decrypted(stored, objectKeyOf(name, stored, keys)) : stored;
  return version.metadata.has(COMPRESSION) ? decompressed(version) : version;
}

const sizeOf = (parts: readonly SourcePart[]): number =>
  parts.reduce((sum, { size }) => sum + size, 0);

const derive = (key: Buffer, purpose: string | Buffer): Buffer =>
  createHmac('sha256', key).update(purpose).digest();

/** The master key seals a data key, and that seals the object's key. Both are tied to its name. */
function objectKeyOf(
  { bucket, key }: ObjectName,
  { metadata }: SourceVersion,
  keys: readonly MasterKey[],
): Buffer {
  if (metadata.has(`${SSE}sealed-key`)) {
    throw unreadable(`it is encrypted with a client's key. ${COPY_IT} and its key in --enc-c`);
  }
  const field = (name: string): Buffer => base64Of(metadata.get(SSE + name));
  const kind = metadata.has(`${SSE}kms-sealed-key`) ? 'kms' : 's3';
  const sealed = field(`${kind}-sealed-key`);
  if (metadata.get(`${SSE}seal-algorithm`) !== SEAL_ALGORITHM || sealed.length !== 64) {
    throw unreadable(`it is encrypted in a way that this release does not know. ${COPY_IT}`);
  }
  const path = posix.join(bucket, key, '.');
  const given = kind === 'kms' && field('context').length > 0 ? parseJson(field('context')) : {};
  const context = { [bucket]: path, ...fieldsOf(given ?? {}, 'its encryption context') };
  const dataKey = openDataKey(field('s3-kms-sealed-key'), context, keys);
  const purpose = Buffer.from(`SSE-${kind.toUpperCase()}${SEAL_ALGORITHM}${path}`);
  return decryptValue(derive(dataKey, Buffer.concat([field('iv'), purpose])), sealed);
}

function decrypted(stored: SourceVersion, key: Buffer): SourceVersion {
  const metadata = new Map([...stored.metadata].filter(([name]) => !OF_ENCRYPTION.test(name)));
  const unseal = (name: string, purpose: string, encoding: BufferEncoding): string => {
    const sealed = Buffer.from(metadata.get(name) ?? '', encoding);
    return decryptValue(derive(key, purpose), sealed).toString(encoding);
  };
  const isKms = stored.metadata.has(`${SSE}kms-sealed-key`);
  const etag = metadata.get('etag') ?? '';
  const plainEtag = /^[0-9a-f]{96}$/.test(etag) ? unseal('etag', 'SSE-etag', 'hex') : undefined;
  // With SSE-KMS, clients see the end of the sealed ETag.
  if (plainEtag !== undefined) metadata.set('etag', isKms ? etag.slice(-32) : plainEtag);
  // A copy keeps the checksum of its source, which is not under this key. It is named as dropped.
  const checksum = orUnreadable(() => unseal(`${INTERNAL}crc`, 'object-checksum', 'latin1'));
  metadata.set(`${INTERNAL}crc`, checksum instanceof Error ? CHECKSUM_OF_NO_KIND : checksum);
  const keyOf = ({ number }: SourcePart): Buffer => {
    if (!stored.metadata.has(`${INTERNAL}encrypted-multipart`)) return key;
    return derive(key, Buffer.of(number & 0xff, number >> 8, 0, 0));
  };
  const keyName = stored.metadata.get(`${SSE}s3-kms-key-id`)?.replace(/^arn:aws:kms:/, '');
  return {
    ...decoded(
      stored,
      ({ size }) => decryptedSize(size),
      (part) => decrypt(keyOf(part), stored.read(part)),
    ),
    metadata,
    plainEtag,
    encryption: isKms ? { kms: { keyId: `arn:aws:kms:${keyName}` } } : {},
    hasChecksums: true,
    // Each package is authenticated with its object, its part and its position.
    isProvedByDrives: async () => true,
  };
}

function decompressed(stored: SourceVersion): SourceVersion {
  const metadata = new Map(stored.metadata);
  if (!/^(klauspost\/compress\/s2|golang\/snappy\/LZ77)$/.test(metadata.get(COMPRESSION) ?? '')) {
    throw unreadable(`it is compressed in a way that this release does not know. ${COPY_IT}`);
  }
  metadata.delete(COMPRESSION);
  const whole = stored.parts.length === 1 ? metadata.get(`${INTERNAL}actual-size`) : undefined;
  const plainSize = (part: SourcePart): number => Number(whole ?? part.plainSize);
  return { ...decoded(stored, plainSize, (part) => decompress(stored.read(part))), metadata };
}

/** Both functions get the parts of `stored`. */
function decoded(
  stored: SourceVersion,
  plainSize: (part: SourcePart) => number,
  read: SourceVersion['read'],
): SourceVersion {
  const parts = stored.parts.map((part) => ({
    ...part,
    size: integerOf(plainSize(part), 'the plain size of a part'),
  }));
  return {
    ...stored,
    parts,
    size: sizeOf(parts),
    async *read(part) {
      let left = part.size;
      for await (const chunk of read(stored.parts[parts.indexOf(part)] as SourcePart)) {
        left -= chunk.length;
        if (left < 0) break;
        yield chunk;
      }
      if (left !== 0) throw unreadable(`its part ${part.number} has another size. ${COPY_IT}`);
    },
  };
}
