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
import { BUCKETS, type Bucket, type KeyRow, UPLOADS } from '../state/tables.js';
import { ABANDONED_UPLOADS_LEVEL, judgeUpload } from '../state/upload-expiry.js';
import type { UploadName } from '../state/uploads.js';
import { type KeyRange, mustRead, prefixesOf, type Run, RunJudge } from './lifecycle-ranges.js';
import { isFrozen, type Maintenance } from './maintenance.js';

const BUCKETS_PER_PAGE = loopSize(100, 2);

/** The ranges of each prefix, for as long as the bucket has these rules. */
interface Known {
  readonly rules: string;
  readonly ranges: Map<string, KeyRange[]>;
}

const UNREAD: KeyRange = { after: undefined, readMs: 0, dueMs: 0 };

/** That of one leadership. */
export class LifecycleSweep {
  readonly #work: Maintenance;
  readonly #task: Task;
  /** By the id of the bucket. */
  readonly #known = new Map<number, Known>();

  constructor(work: Maintenance, task: Task) {
    this.#work = work;
    this.#task = task;
  }

  async run(): Promise<void> {
    const work = this.#work;
    const mayBeAbandoned =
      abandonedMsOf(work) !== undefined && work.read(countersOf).multipartUploads > 0;
    const buckets = await bucketsWhere(work, (bucket) => mayBeAbandoned || hasRules(bucket));
    const ids = new Set(buckets.map(({ id }) => id));
    for (const id of this.#known.keys()) if (!ids.has(id)) this.#known.delete(id);
    await this.#task.each(isHeld(work) ? [] : buckets, async (bucket) => {
      try {
        if (hasRules(bucket)) await this.#sweepVersions(bucket);
        const rule = bucket.lifecycle?.find((one) => one.isEnabled && one.abortUploadsAfterDays);
        if (mayBeAbandoned || rule !== undefined) await this.#sweepUploads(bucket);
      } catch (error) {
        // The bucket was deleted during its sweep, or must wait for its webhook, as `status` says.
        if (!isStoreError(error, 'NoSuchBucket', 'NoSuchVolume', 'LimitExceeded')) throw error;
      }
    });
  }

  async #sweepVersions(bucket: Bucket): Promise<void> {
    const rules = JSON.stringify(bucket.lifecycle);
    const before = this.#known.get(bucket.id);
    const known: Known = before?.rules === rules ? before : { rules, ranges: new Map() };
    this.#known.set(bucket.id, known);
    for (const [prefix, quietDays] of prefixesOf(bucket.lifecycle ?? [])) {
      const ranges = known.ranges.get(prefix) ?? [UNREAD];
      const nowMs = this.#work.now();
      const parts: KeyRange[][] = [];
      let first: KeyRange | undefined;
      for (const range of [...ranges, undefined]) {
        if (range !== undefined && mustRead(range, nowMs)) {
          first ??= range;
          continue;
        }
        const run = first && { bucket, prefix, quietDays, after: first.after, last: range?.after };
        if (run !== undefined) parts.push(await this.#sweepRun(run));
        if (range !== undefined) parts.push([range]);
        first = undefined;
      }
      const found = parts.flat();
      // A small prefix is read at each sweep.
      known.ranges.set(prefix, found.length > 1 ? found : [UNREAD]);
    }
  }

  /** Expires what is due, and returns the ranges that replace the run. */
  async #sweepRun(run: Run): Promise<KeyRange[]> {
    const work = this.#work;
    const { dayMs, maintenanceStepRows: limit } = work.settings;
    const judge = new RunJudge(run, dayMs, work.now());
    for (;;) {
      if (isHeld(work)) return [{ ...UNREAD, after: run.after }];
      work.signal.throwIfAborted();
      const page = await work.read((reader) => readVersions(reader, run, judge.position, limit));
      await expire(work, run.bucket, judge.take(page, work.now(), page.length < limit), []);
      if (judge.ranges.length > 1 || run.after) await this.#task.step('routine', work.signal);
      if (page.length < limit) return judge.ranges;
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
): Promise<void> {
  const { om, settings, counters, doubt } = work;
  if (versions.length + uploads.length === 0 || doubt() !== undefined) return;
  const times = { dayMs: settings.dayMs, abandonedMs: abandonedMsOf(work) };
  const args = { volume, bucket, bucketId, ...times, versions, uploads };
  const expired = await om.call('applyLifecycle', args);
  counters.lifecycleVersions.increment(expired.versions);
  counters.lifecycleUploads.increment(expired.uploads);
}
