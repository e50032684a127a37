/**
 * Decides why the store lacks one of MinIO's versions. Only one that is known to be left out may be
 * restored, and only one that is known to have been imported counts as deleted by a client.
 *
 * An import records a gap for each version that it leaves out. Release 0.3.0 did not, but its rules
 * are known: it left out all that is encrypted or compressed, and what failed its MD5 when read by
 * the labels of the shards. It also counted the versions with unreadable bytes, and named the keys
 * of the first hundred. All this holds only if the drives have what the import has read, which the
 * caller checks by the bucket's fingerprint.
 */
import { createHash } from 'node:crypto';
import type { ImportGap, ImportRecord } from '../../rpc/om/imports.js';
import { isEncoded } from '../decode/plain-version.js';
import { type SourceVersion, UNKNOWN_ID } from '../drives/source.js';
import { millisecondsOf } from '../drives/values.js';
import { CERTAIN_MD5 } from '../proof.js';
import { isItemized } from '../records.js';
import { asUnreadable } from '../report.js';

export type Absence = 'left-out' | 'deleted' | 'written-later' | 'unknown';

export interface AbsentVersion {
  readonly version: SourceVersion;
  readonly isDescribed: boolean;
  readonly gap: ImportGap | undefined;
  /** Its bucket and key, as the record names them. */
  readonly subject: string;
  /** How many versions of its key are no delete markers. */
  readonly objectsOfKey: number;
}

export async function judgeAbsence(absent: AbsentVersion, record: ImportRecord): Promise<Absence> {
  const { version, gap, subject } = absent;
  if (version.versionId === UNKNOWN_ID) return 'left-out';
  if (millisecondsOf(version.modifiedNs) > record.finishedMs) return 'written-later';
  if (gap !== undefined) return gap === 'open' ? 'left-out' : 'deleted';
  if (isItemized(record)) return 'deleted';
  if (!absent.isDescribed || isEncoded(version)) return 'left-out';
  const { count = 0, names = [] } = record.lost ?? {};
  const mentions = names.filter((name) => name === subject).length;
  if (version.isMarker || (mentions === 0 && count === names.length)) return 'deleted';
  if (mentions === absent.objectsOfKey) return 'left-out';
  return (await failsByLabels(version).catch(asUnreadable)) === true ? 'left-out' : 'unknown';
}

async function failsByLabels({ readByLabels, parts, metadata }: SourceVersion): Promise<boolean> {
  const etag = metadata.get('etag') ?? '';
  const [part, second] = parts;
  if (!readByLabels || !part || second || !CERTAIN_MD5.test(etag)) return false;
  const md5 = createHash('md5');
  for await (const chunk of readByLabels(part)) md5.update(chunk);
  return md5.digest('hex') !== etag;
}
