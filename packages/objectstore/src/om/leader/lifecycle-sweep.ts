/** Finds what lifecycle rules have made due, and abandoned uploads, and logs their expiry. */

import { loopSize } from '../../common/loop-size.js';
import type { Task } from '../../common/scheduler.js';
import { numberKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import type { Reader } from '../../db/types.js';
import { isStoreError } from '../../model/errors.js';
import type { DueVersion } from '../methods/internal.js';
import { countersOf } from '../state/counters.js';
import { type Named, type VersionPosition, versionSource } from '../state/sources.js';
import { BUCKETS, type Bucket, type KeyRange, type KeyRow, UPLOADS } from '../state/tables.js';
import { ABANDONED_UPLOADS_LEVEL, judgeUpload } from '../state/upload-expiry.js';
import type { UploadName } from '../state/uploads.js';
import { versionIdOf } from '../state/versions.js';
import { mustRead, prefixesOf, type Run, RunJudge } from './lifecycle-ranges.js';
import { auditExpiry, isFrozen, type Maintenance } from './maintenance.js';
import { SweptRanges } from './swept-ranges.js';

const BUCKETS_PER_PAGE = loopSize(100, 2);
/** An entry is applied in one turn of the event loop. */
const VERSIONS_PER_ENTRY = loopSize(200, 2);
/** A long run stores its position after so many pages. */
const PAGES_PER_NOTE = 200;

const UNREAD: KeyRange = { after: undefined, readMs: 0, dueMs: 0 };

/** That of one leadership. */
export class LifecycleSweep {
  readonly #work: Maintenance;
  readonly #task: Task;
  readonly #swept: SweptRanges;

  constructor(work: Maintenance, task: Task) {
    this.#work = work;
    this.#task = task;
    this.#swept = new SweptRanges(work);
  }

  async run(): Promise<void> {
    const work = this.#work;
    const mayBeAbandoned =
      abandonedMsOf(work) !== undefined && work.read(countersOf).multipartUploads > 0;
    const buckets = await bucketsWhere(work, (bucket) => mayBeAbandoned || hasRules(bucket));
    await this.#swept.keepOnly(buckets);
    await this.#task.each(isHeld(work) ? [] : buckets, async (bucket) => {
      try {
        for (const [prefix, quietDays] of prefixesOf(bucket.lifecycle ?? [])) {
          await this.#sweepPrefix(bucket, prefix, quietDays);
        }
        const rule = bucket.lifecycle?.find((one) => one.isEnabled && one.abortUploadsAfterDays);
        if (mayBeAbandoned || rule !== undefined) await this.#sweepUploads(bucket);
      } catch (error) {
        // The bucket was deleted during its sweep, or must wait for its webhook, as `status` says.
        if (!isStoreError(error, 'NoSuchBucket', 'NoSuchVolume', 'LimitExceeded')) throw error;
      }
    });
  }

  async #sweepPrefix(bucket: Bucket, prefix: string, quietDays: number): Promise<void> {
    const ranges = [...(this.#swept.get(bucket, prefix) ?? [UNREAD])];
    const nowMs = this.#work.now();
    const isDue = (n: number): boolean => n in ranges && mustRead(ranges[n] as KeyRange, nowMs);
    let hasRead = false;
    for (let at = 0; at < ranges.length && !isHeld(this.#work); at++) {
      let end = at;
      while (isDue(end)) end++;
      if (end === at) continue;
      const bounds = { after: ranges[at]?.after, last: ranges[end]?.after };
      const found = await this.#sweepRun({ bucket, prefix, quietDays, ...bounds });
      const isCut = found.at(-1)?.dueMs === UNREAD.dueMs;
      ranges.splice(at, end - at, ...found);
      at += found.length - (isCut ? 2 : 1);
      hasRead = true;
      if (isCut) await this.#swept.set(bucket, prefix, ranges);
    }
    if (hasRead) await this.#swept.set(bucket, prefix, ranges);
  }

  /** Expires what is due, and returns the ranges that replace the run. The last may be unread. */
  async #sweepRun(run: Run): Promise<KeyRange[]> {
    const work = this.#work;
    const { dayMs, maintenanceStepRows: limit } = work.settings;
    const judge = new RunJudge(run, dayMs, work.now());
    const { ranges } = judge;
    for (let pages = 0; ; pages++) {
      if (isHeld(work) || (pages >= PAGES_PER_NOTE && ranges.length > 1)) {
        return ranges.with(-1, { ...UNREAD, after: ranges.at(-1)?.after });
      }
      work.signal.throwIfAborted();
      const page = await work.read((reader) => readVersions(reader, run, judge.position, limit));
      const due = judge.take(page, work.now(), page.length < limit);
      for (let at = 0; at < due.length; at += VERSIONS_PER_ENTRY) {
        await expire(work, run.bucket, due.slice(at, at + VERSIONS_PER_ENTRY), [], page);
      }
      if (ranges.length > 1 || run.after) await this.#task.step('routine', work.signal);
      if (page.length < limit) return ranges;
    }
  }

  async #sweepUploads(bucket: Bucket): Promise<void> {
    const work = this.#work;
    for (let from = ''; !isHeld(work); ) {
      const { due, next } = await work.read((reader) => readUploads(reader, work, bucket, from));
      await expire(work, bucket, [], due);
      if (next === undefined) return;
      from = next;
      await this.#task.step('routine', work.signal);
    }
  }
}

const isHeld = (work: Maintenance): boolean => isFrozen(work) || work.doubt() !== undefined;

const hasRules = ({ lifecycle = [] }: Bucket): boolean => lifecycle.some((rule) => rule.isEnabled);

function abandonedMsOf({ settings, read }: Maintenance): number | undefined {
  return (read(levelOf) >= ABANDONED_UPLOADS_LEVEL && settings.abandonedUploadMs) || undefined;
}

async function bucketsWhere(
  work: Maintenance,
  isWanted: (bucket: Bucket) => boolean,
): Promise<Bucket[]> {
  const buckets: Bucket[] = [];
  for (let from = ''; ; ) {
    const page = await work.read((reader) => reader.scan(BUCKETS, { from }).take(BUCKETS_PER_PAGE));
    for (const [rowKey, bucket] of page) {
      from = `${rowKey}\0`;
      if (isWanted(bucket)) buckets.push(bucket);
    }
    if (page.length < BUCKETS_PER_PAGE) return buckets;
  }
}

async function readVersions(
  reader: Reader,
  { bucket, prefix, last }: Run,
  after: VersionPosition | undefined,
  limit: number,
): Promise<Named<KeyRow>[]> {
  const source = await versionSource(reader, bucket, prefix, after);
  const page: Named<KeyRow>[] = [];
  while (page.length < limit) {
    const entry = await source.next();
    if (entry === undefined || (last !== undefined && entry.name > last)) break;
    page.push(entry);
  }
  return page;
}

/** The due uploads among the rows of one step, and where the next step begins. */
async function readUploads(
  reader: Reader,
  work: Maintenance,
  bucket: Bucket,
  from: string,
): Promise<{ due: UploadName[]; next?: string }> {
  const { dayMs, maintenanceStepRows } = work.settings;
  const clock = { timeMs: work.now(), dayMs, abandonedMs: abandonedMsOf(work) };
  const cursor = reader.scan(UPLOADS, { prefix: numberKey(bucket.id), from });
  const due: UploadName[] = [];
  let budget = maintenanceStepRows;
  for (let entry = await cursor.next(); entry !== undefined; entry = await cursor.next()) {
    const [rowKey, upload] = entry;
    if (budget <= 0) return { due, next: rowKey };
    const { isDue, rows } = await judgeUpload(reader, bucket, upload, clock);
    if (isDue) due.push({ key: upload.info.key, uploadId: upload.info.uploadId });
    budget -= rows;
  }
  return { due };
}

async function expire(
  work: Maintenance,
  { volume, name: bucket, id: bucketId }: Bucket,
  versions: readonly DueVersion[],
  uploads: readonly UploadName[],
  page: readonly Named<KeyRow>[] = [],
): Promise<void> {
  const { om, settings, counters, doubt } = work;
  if (versions.length + uploads.length === 0 || doubt() !== undefined) return;
  const times = { dayMs: settings.dayMs, abandonedMs: abandonedMsOf(work) };
  const args = { volume, bucket, bucketId, ...times, versions, uploads };
  const expired = await om.call('applyLifecycle', args);
  counters.lifecycleVersions.increment(expired.versions);
  counters.lifecycleUploads.increment(expired.uploads);
  if (work.audit === undefined || expired.versions + expired.uploads === 0) return;
  const rows = new Map(page.map(({ row }) => [row.id, row]));
  const objects = versions.map(({ key, id, noncurrency }) => {
    const row = rows.get(id);
    // The expiry of a current version names none, like a deletion that leaves a marker.
    const isRemoved = row !== undefined && (noncurrency !== undefined || row.kind === 'marker');
    return { objectName: key, versionId: isRemoved ? versionIdOf(row) : undefined };
  });
  auditExpiry(work, args, {
    name: versions.length > 0 ? 'ILMExpiry' : 'AbortMultipartUpload',
    objects: [...objects, ...uploads.map(({ key }) => ({ objectName: key }))].filter(
      (_, at) => !expired.spared?.includes(at),
    ),
  });
}
