/** Reads every byte of a version, from MinIO's drives or from the store, into a SHA-256. */
import { createHash } from 'node:crypto';
import { loanOf } from 'kontiki/internal';
import { dataKeyOf, readContent } from '../../client/data/encryption.js';
import { multipartEtag } from '../../model/multipart-checksums.js';
import type { FoundKey } from '../../rpc/api/om-api.js';
import type { Described } from '../object-fields.js';
import { proveBytes } from '../proof.js';
import { isInParts, type Target } from '../version-writer.js';

/** Throws `unreadable` unless the bytes are proved, as they are for an import. */
export async function digestOnDrives(described: Described, signal: AbortSignal): Promise<string> {
  const { version, fields } = described;
  const whole = createHash('sha256');
  const parts: { etag: string }[] = [];
  for (const part of version.parts) {
    const md5 = createHash('md5');
    for await (const chunk of version.read(part)) {
      signal.throwIfAborted();
      whole.update(chunk);
      md5.update(chunk);
    }
    parts.push({ etag: md5.digest('hex') });
  }
  const etag = isInParts(described) ? multipartEtag(parts) : parts[0]?.etag;
  await proveBytes(version, fields, etag ?? createHash('md5').digest('hex'), signal);
  return whole.digest('hex');
}

export async function digestInStore(
  { data }: Target,
  found: FoundKey,
  signal: AbortSignal,
): Promise<string> {
  const whole = createHash('sha256');
  const range = { start: 0, end: found.size, signal };
  for await (const chunk of readContent(data, found, dataKeyOf(found), range)) {
    whole.update(chunk);
    loanOf(chunk)?.release();
  }
  return whole.digest('hex');
}
