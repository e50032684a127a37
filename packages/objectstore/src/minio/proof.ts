/**
 * Decides whether the bytes that were read are those of a version (spec: O-100f).
 *
 * The usual proof is the ETag. With `--no-compat`, and in some old releases, MinIO makes ETags at
 * random, and such an ETag cannot be told from one that wrong bytes fail. So the version is read
 * again, and is proved by the checksum of its upload or, if it has none, by the drives.
 */
import { createHash } from 'node:crypto';
import { multipartEtag } from '../model/multipart-checksums.js';
import type { ObjectChecksum } from '../model/namespace.js';
import { createDigester } from '../s3/body/digests.js';
import type { SourceVersion } from './drives/source.js';
import type { ObjectFields } from './object-fields.js';
import { COPY_IT, unreadable } from './report.js';

/** MinIO's random ETags are UUIDs of version 4 or end with a count, so this is surely an MD5. */
export const CERTAIN_MD5 = /^(?!.{12}4.{3}[89ab])[0-9a-f]{32}$/;

/** Throws `unreadable` without a proof. `computedEtag` is that of the bytes that were read. */
export async function proveBytes(
  version: SourceVersion,
  { etag: shownEtag = '', checksum }: ObjectFields,
  computedEtag: string,
  signal: AbortSignal,
): Promise<void> {
  const etag = version.plainEtag ?? shownEtag;
  if (etag === computedEtag) return;
  const next = version.hasChecksums
    ? 'Restore it from a backup'
    : 'If the file was changed on purpose, store it with `put`';
  if (CERTAIN_MD5.test(etag) && version.parts.length <= 1) {
    throw unreadable(`its bytes do not have the MD5 that its ETag says. ${next}`);
  }
  if (checksum !== undefined) {
    const again = await readAgain(version, checksum, signal);
    // After a transient error the two reads use different shards, and the first one is stored.
    if (!again.etags.includes(computedEtag)) {
      throw unreadable(`two reads of it have given different bytes. ${COPY_IT}`);
    }
    if (again.checksum === checksum.value) return;
    throw unreadable(`its bytes fit neither its ETag nor its ${checksum.algorithm}. ${next}`);
  }
  if (await version.isProvedByDrives?.(signal)) return;
  throw unreadable(`its bytes do not fit its ETag, and nothing else proves them. ${COPY_IT}`);
}

/** The checksum of a version's bytes, and their ETags as an upload in parts and as a whole. */
async function readAgain(
  version: SourceVersion,
  { algorithm, type }: ObjectChecksum,
  signal: AbortSignal,
): Promise<{ checksum: string; etags: string[] }> {
  const parts: { etag: string }[] = [];
  const whole = await createDigester(algorithm);
  for (const part of version.parts) {
    const ofPart = type === 'COMPOSITE' ? await createDigester(algorithm) : undefined;
    const md5 = createHash('md5');
    for await (const chunk of version.read(part)) {
      signal.throwIfAborted();
      (ofPart ?? whole).update(chunk);
      md5.update(chunk);
    }
    parts.push({ etag: md5.digest('hex') });
    if (ofPart !== undefined) whole.update(ofPart.digest());
  }
  const value = Buffer.from(whole.digest()).toString('base64');
  const etags = [multipartEtag(parts)];
  if (parts.length <= 1) etags.push(parts[0]?.etag ?? createHash('md5').digest('hex'));
  return { checksum: type === 'COMPOSITE' ? `${value}-${parts.length}` : value, etags };
}
