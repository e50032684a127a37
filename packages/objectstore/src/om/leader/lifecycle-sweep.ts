/** Finds what lifecycle rules have made due, a page at a time, and logs its expiry. */

import { loopSize } from '../../common/loop-size.js';
import type { Task } from '../../common/scheduler.js';
import { numberKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { isStoreError } from '../../model/errors.js';
import { uploadExpirationOf } from '../../model/lifecycle.js';
import { type DueVersion, isDue } from '../methods/internal.js';
import { type Named, type VersionPosition, versionSource } from '../state/sources.js';
import { BUCKETS, type Bucket, type KeyRow, UPLOADS } from '../state/tables.js';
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
    const buckets = await bucketsWithRules(work);
    const ids = new Set(buckets.map(({ id }) => id));
    for (const id of this.#known.keys()) if (!ids.has(id)) this.#known.delete(id);
    await this.#task.each(isHeld(work) ? [] : buckets, async (bucket) => {
      try {
        await this.#sweepVersions(bucket);
        if (bucket.lifecycle?.some((rule) => rule.isEnabled && rule.abortUploadsAfterDays)) {
          await sweepUploads(work, bucket);
        }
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
}

const isHeld = (work: Maintenance): boolean => isFrozen(work) || work.doubt() !== undefined;

async function bucketsWithRules(work: Maintenance): Promise<Bucket[]> {
  const buckets: Bucket[] = [];
  for (let from = ''; ; ) {
    const page = await work.read((reader) => reader.scan(BUCKETS, { from }).take(BUCKETS_PER_PAGE));
    for (const [rowKey, bucket] of page) {
      from = `${rowKey}\0`;
      if (bucket.lifecycle?.some((rule) => rule.isEnabled)) buckets.push(bucket);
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
