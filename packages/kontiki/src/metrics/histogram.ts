import { BUCKET_COUNT, bucketIndex, bucketLowerBound, bucketMiddle } from './buckets.js';

/** An immutable snapshot of a histogram. Values are in the histogram's unit. */
export interface HistogramSnapshot {
  readonly count: number;
  readonly sum: number;
  /** 0 when nothing was recorded. */
  readonly max: number;
  readonly mean: number;
  /** The value at `quantile` (0 to 1), accurate to within 1/32. */
  percentile(quantile: number): number;
  /** The non-empty buckets in ascending order, each with its exclusive upper bound and count. */
  buckets(): { readonly upperBound: number; readonly count: number }[];
  /**
   * The number of values below each bound. Bounds must ascend. Counts are exact at bucket
   * boundaries, such as powers of two times the resolution.
   */
  countsBelow(bounds: readonly number[]): number[];
}

/** Buckets are allocated lazily in rows, because a histogram's values tend to cluster. */
const ROW_BITS = 4;
const ROW_MASK = (1 << ROW_BITS) - 1;

/** Allocated at the first value: on a server with many groups, most histograms stay empty. */
interface Recorded {
  readonly rows: (number[] | undefined)[];
  total: number;
  sum: number;
  largest: number;
}

/**
 * Counts values in fixed buckets whose width grows with the value, so that recording takes a few
 * instructions and bounded memory. `resolution` is the width of the finest bucket; values above
 * 2^32 times that go to the last bucket (their sum and maximum stay exact).
 */
export class Histogram {
  /** The factor that scales values to integers. */
  readonly #scale: number;
  #recorded: Recorded | undefined;

  constructor(resolution = 1) {
    this.#scale = 1 / resolution;
  }

  get count(): number {
    return this.#recorded?.total ?? 0;
  }

  get sum(): number {
    return this.#recorded?.sum ?? 0;
  }

  /** Records a value `times` times; negative values and NaN count as 0. */
  record(value: number, times = 1): void {
    const positive = Number.isNaN(value) ? 0 : Math.max(value, 0);
    this.#recorded ??= { rows: [], total: 0, sum: 0, largest: 0 };
    const recorded = this.#recorded;
    const index = bucketIndex(positive * this.#scale);
    const row = recorded.rows[index >> ROW_BITS] ?? addRow(recorded.rows, index >> ROW_BITS);
    row[index & ROW_MASK] = (row[index & ROW_MASK] ?? 0) + times;
    recorded.total += times;
    recorded.sum += positive * times;
    if (positive > recorded.largest) recorded.largest = positive;
  }

  /** Like `HistogramSnapshot.countsBelow`, without taking a snapshot. */
  countsBelow(bounds: readonly number[]): number[] {
    const rows = this.#recorded?.rows ?? [];
    return countsBelow(
      (index) => rows[index >> ROW_BITS]?.[index & ROW_MASK] ?? 0,
      bounds,
      1 / this.#scale,
    );
  }

  snapshot(): HistogramSnapshot {
    const { total, sum, largest } = this.#recorded ?? { total: 0, sum: 0, largest: 0 };
    const counts = total === 0 ? new Float64Array(0) : allCounts(this.#recorded?.rows ?? []);
    const resolution = 1 / this.#scale;
    return {
      count: total,
      sum,
      max: largest,
      mean: total === 0 ? 0 : sum / total,
      percentile: (quantile) => Math.min(findValue(counts, total, quantile) * resolution, largest),
      buckets: () => filledBuckets(counts, resolution),
      countsBelow: (bounds) => countsBelow((index) => counts[index] ?? 0, bounds, resolution),
    };
  }
}

function addRow(rows: (number[] | undefined)[], at: number): number[] {
  while (rows.length < at) rows.push(undefined);
  const row = new Array<number>(ROW_MASK + 1).fill(0);
  rows[at] = row;
  return row;
}

function allCounts(rows: readonly (readonly number[] | undefined)[]): Float64Array {
  const counts = new Float64Array(BUCKET_COUNT);
  rows.forEach((row, i) => {
    if (row !== undefined) counts.set(row, i << ROW_BITS);
  });
  return counts;
}

function findValue(counts: Float64Array, total: number, quantile: number): number {
  if (total === 0) return 0;
  const rank = Math.max(1, Math.ceil(Math.min(1, Math.max(0, quantile)) * total));
  let seen = 0;
  for (let i = 0; i < counts.length; i++) {
    seen += counts[i] ?? 0;
    if (seen >= rank) return i === BUCKET_COUNT - 1 ? Number.MAX_VALUE : bucketMiddle(i);
  }
  return Number.MAX_VALUE;
}

function countsBelow(
  countAt: (index: number) => number,
  bounds: readonly number[],
  resolution: number,
): number[] {
  let seen = 0;
  let at = 0;
  return bounds.map((bound) => {
    const end = bucketIndex(Math.round(bound / resolution));
    for (; at < end; at++) seen += countAt(at);
    return seen;
  });
}

function filledBuckets(
  counts: Float64Array,
  resolution: number,
): { upperBound: number; count: number }[] {
  const filled: { upperBound: number; count: number }[] = [];
  counts.forEach((count, i) => {
    if (count === 0) return;
    const isLast = i === BUCKET_COUNT - 1;
    const upperBound = isLast ? Number.POSITIVE_INFINITY : bucketLowerBound(i + 1) * resolution;
    filled.push({ upperBound, count });
  });
  return filled;
}
