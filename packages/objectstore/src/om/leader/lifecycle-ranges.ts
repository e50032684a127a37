/**
 * Which keys a lifecycle sweep must read (spec: O-144). Pure.
 *
 * It reads only the prefixes of the rules. It divides a large one into ranges, and remembers for
 * each when something in it can first be due: a version that it has seen, or one that is written
 * later. That only saves reads. What expires is decided from the rows, each time.
 */

import { textKey, textOfKey } from '../../db/keys.js';
import type { LifecycleRule } from '../../model/namespace.js';
import { type DueVersion, expirationOfVersion } from '../methods/internal.js';
import type { Named, VersionPosition } from '../state/sources.js';
import type { Bucket, KeyRange, KeyRow } from '../state/tables.js';

/** The least number of versions in a range that is not the last of its run. */
const RANGE_ROWS = 1000;
const OUTLINE_RANGES = 256;
/** A rename, an import or a restore brings old versions, which wait for at most so long. */
const MAX_UNREAD_DAYS = 7;

const nextMidnight = (timeMs: number, dayMs: number): number =>
  (Math.floor(timeMs / dayMs) + 1) * dayMs;

/** How many whole days a change takes to make anything due under a rule. */
function quietDaysOf({ filter, expiration, noncurrentExpiration: older }: LifecycleRule): number {
  const isAtOnce =
    filter.tags?.length || older?.newerVersions || (expiration && expiration.days === undefined);
  if (isAtOnce) return 0;
  return Math.min(MAX_UNREAD_DAYS, ...[expiration?.days ?? [], older?.days ?? []].flat());
}

/** The prefixes that cover the rules for versions, as bytes, each with its quiet days. */
export function prefixesOf(rules: readonly LifecycleRule[]): Map<string, number> {
  const sorted = rules
    .filter((rule) => rule.isEnabled && (rule.expiration || rule.noncurrentExpiration))
    .map((rule) => [textKey(rule.filter.prefix ?? ''), quietDaysOf(rule)] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const prefixes = new Map<string, number>();
  let outer: string | undefined;
  for (const [prefix, days] of sorted) {
    if (outer === undefined || !prefix.startsWith(outer)) outer = prefix;
    prefixes.set(outer, Math.min(days, prefixes.get(outer) ?? days));
  }
  return prefixes;
}

/** One that was read in the future was read by a wrong clock. */
export const mustRead = ({ readMs, dueMs }: KeyRange, nowMs: number): boolean =>
  nowMs >= dueMs || nowMs < readMs;

/** Few ranges, which have no key read later than these would. */
export function outlineOf(ranges: readonly KeyRange[]): KeyRange[] {
  const starts = [...ranges.keys()].filter((n) => ranges[n]?.dueMs !== ranges[n - 1]?.dueMs);
  const step = Math.ceil(starts.length / OUTLINE_RANGES);
  const kept = starts.filter((_, n) => n % step === 0);
  return kept.map((start, n) =>
    ranges.slice(start, kept[n + 1]).reduce((a, b) => ({
      after: a.after,
      readMs: Math.max(a.readMs, b.readMs),
      dueMs: Math.min(a.dueMs, b.dueMs),
    })),
  );
}

/** Ranges that follow each other, within one prefix of a bucket. */
export interface Run {
  readonly bucket: Bucket;
  readonly prefix: string;
  readonly quietDays: number;
  /** The last name before it, and its own last name. */
  readonly after: string | undefined;
  readonly last: string | undefined;
}

/** Goes through the versions of a run in their order, and divides it into new ranges. */
export class RunJudge {
  readonly ranges: KeyRange[] = [];
  /** The last version, which may be on the previous page. */
  position: (VersionPosition & { readonly ms: number }) | undefined;
  readonly #run: Run;
  readonly #dayMs: number;
  readonly #startMs: number;
  #rows = 0;
  #newerVersions = 0;
  /** A newest delete marker, which expires only if no version follows it. */
  #marker: readonly [DueVersion, dueMs: number] | undefined;

  constructor(run: Run, dayMs: number, startMs: number) {
    this.#run = run;
    this.#dayMs = dayMs;
    this.#startMs = startMs;
    if (run.after !== undefined) this.position = { key: textOfKey(run.after), id: 0, ms: 0 };
    this.#beginRange(run.after);
  }

  /** Returns the versions that are due. */
  take(page: readonly Named<KeyRow>[], nowMs: number, isLast: boolean): DueVersion[] {
    const dayMs = this.#dayMs;
    const due: DueVersion[] = [];
    const note = (version: DueVersion, dueMs: number): void => {
      const range = this.ranges.at(-1) as KeyRange;
      if (dueMs <= nowMs) due.push(version);
      // An expiry may be refused for a lock, or make another version due.
      range.dueMs = Math.min(range.dueMs, dueMs <= nowMs ? nextMidnight(nowMs, dayMs) : dueMs);
    };
    for (const { name, row } of page) {
      const key = textOfKey(name);
      const { position: previous } = this;
      const newerVersions = this.#newerVersions;
      const noncurrency =
        previous?.key === key ? { sinceMs: previous.ms, newerVersions } : undefined;
      if (this.#marker !== undefined && noncurrency === undefined) note(...this.#marker);
      this.#marker = undefined;
      if (previous && noncurrency === undefined && this.#rows >= RANGE_ROWS) {
        this.#beginRange(textKey(previous.key));
      }
      const version = { key, id: row.id, noncurrency };
      const { dueMs } = expirationOfVersion(this.#run.bucket, version, row, dayMs) ?? {};
      if (dueMs !== undefined) {
        if (noncurrency === undefined && row.kind === 'marker') this.#marker = [version, dueMs];
        else note(version, dueMs);
      }
      if (noncurrency === undefined) this.#newerVersions = 0;
      else if (row.kind !== 'marker') this.#newerVersions++;
      this.position = { key, id: row.id, ms: row.ms };
      this.#rows++;
    }
    if (isLast && this.#marker !== undefined) note(...this.#marker);
    return due;
  }

  #beginRange(after: string | undefined): void {
    const [readMs, dayMs] = [this.#startMs, this.#dayMs];
    const dueMs = nextMidnight(readMs, dayMs) + Math.max(0, this.#run.quietDays - 1) * dayMs;
    this.ranges.push({ after, readMs, dueMs });
    this.#rows = 0;
  }
}
