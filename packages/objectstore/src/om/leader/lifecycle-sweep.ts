/** Finds what lifecycle rules have made due, a page at a time, and logs its expiry. */
import { loopSize } from '../../common/loop-size.js';
import { numberKey, textOfKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { isStoreError } from '../../model/errors.js';
import { uploadExpirationOf } from '../../model/lifecycle.js';
import { type DueVersion, expirationOfVersion, isDue } from '../methods/internal.js';
import { type Named, type VersionPosition, versionSource } from '../state/sources.js';
import { BUCKETS, type Bucket, type KeyRow, UPLOADS } from '../state/tables.js';
import type { UploadName } from '../state/uploads.js';
import { isFrozen, type Maintenance } from './maintenance.js';

const BUCKETS_PER_PAGE = loopSize(100, 2);

export async function sweepLifecycle(work: Maintenance): Promise<void> {
  for (let from = ''; !work.signal.aborted && !isFrozen(work); ) {
    const page = await work.read((reader) => reader.scan(BUCKETS, { from }).take(BUCKETS_PER_PAGE));
    for (const [rowKey, bucket] of page) {
      from = `${rowKey}\0`;
      const rules = bucket.lifecycle?.filter((rule) => rule.isEnabled) ?? [];
      try {
        if (rules.some((rule) => rule.expiration || rule.noncurrentExpiration)) {
          await sweepVersions(work, bucket);
        }
        if (rules.some((rule) => rule.abortUploadsAfterDays)) await sweepUploads(work, bucket);
      } catch (error) {
        // The bucket was deleted during its sweep, or must wait for its webhook, as `status` says.
        if (!isStoreError(error, 'NoSuchBucket', 'NoSuchVolume', 'LimitExceeded')) throw error;
      }
    }
    if (page.length < BUCKETS_PER_PAGE) return;
  }
}

async function sweepVersions(work: Maintenance, bucket: Bucket): Promise<void> {
  const { dayMs, maintenanceStepRows: limit } = work.settings;
  /** The version before, which may be on the previous page. */
  let previous: (VersionPosition & { ms: number }) | undefined;
  let newerVersions = 0;
  /** A newest delete marker that is due if no version follows it. */
  let marker: DueVersion | undefined;
  while (!work.signal.aborted) {
    const page = await work.read((reader) => readVersions(reader, bucket, previous, limit));
    const now = work.now();
    const due: DueVersion[] = [];
    for (const { name, row } of page) {
      const key = textOfKey(name);
      const noncurrency =
        previous?.key === key ? { sinceMs: previous.ms, newerVersions } : undefined;
      if (marker !== undefined && noncurrency === undefined) due.push(marker);
      marker = undefined;
      const version = { key, id: row.id, noncurrency };
      if (isDue(expirationOfVersion(bucket, version, row, dayMs), now)) {
        if (noncurrency === undefined && row.kind === 'marker') marker = version;
        else due.push(version);
      }
      if (noncurrency === undefined) newerVersions = 0;
      else if (row.kind !== 'marker') newerVersions++;
      previous = { key, id: row.id, ms: row.ms };
    }
    if (page.length < limit && marker !== undefined) due.push(marker);
    await expire(work, bucket, due, []);
    if (page.length < limit) return;
  }
}

async function readVersions(
  reader: Reader,
  bucket: Bucket,
  after: VersionPosition | undefined,
  limit: number,
): Promise<Named<KeyRow>[]> {
  const source = await versionSource(reader, bucket, '', after);
  const page: Named<KeyRow>[] = [];
  while (page.length < limit) {
    const entry = await source.next();
    if (entry === undefined) break;
    page.push(entry);
  }
  return page;
}

async function sweepUploads(work: Maintenance, bucket: Bucket): Promise<void> {
  const { dayMs, maintenanceStepRows: limit } = work.settings;
  const prefix = numberKey(bucket.id);
  for (let from = ''; !work.signal.aborted; ) {
    const page = await work.read((reader) => reader.scan(UPLOADS, { prefix, from }).take(limit));
    const due = page
      .filter(([, { info }]) =>
        isDue(uploadExpirationOf(bucket.lifecycle, info, dayMs), work.now()),
      )
      .map(([, { info }]) => ({ key: info.key, uploadId: info.uploadId }));
    await expire(work, bucket, [], due);
    if (page.length < limit) return;
    from = `${page.at(-1)?.[0]}\0`;
  }
}

async function expire(
  { om, settings: { dayMs }, counters, doubt }: Maintenance,
  { volume, name: bucket, id: bucketId }: Bucket,
  versions: readonly DueVersion[],
  uploads: readonly UploadName[],
): Promise<void> {
  if (versions.length + uploads.length === 0 || doubt() !== undefined) return;
  const args = { volume, bucket, bucketId, dayMs, versions, uploads };
  const expired = await om.call('applyLifecycle', args);
  counters.lifecycleVersions.increment(expired.versions);
  counters.lifecycleUploads.increment(expired.uploads);
}
