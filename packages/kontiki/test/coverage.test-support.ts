import { type Profiler, Session } from 'node:inspector';

/** Positions [from, to) in a script. */
type Range = readonly [from: number, to: number];

function lengthOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, [from, to]) => sum + to - from, 0);
}

/** The intersection of two ascending lists of non-overlapping ranges. */
export function intersectionOf(a: readonly Range[], b: readonly Range[]): Range[] {
  const common: Range[] = [];
  for (let i = 0, j = 0; i < a.length && j < b.length; ) {
    const [aFrom, aTo] = a[i] as Range;
    const [bFrom, bTo] = b[j] as Range;
    const from = Math.max(aFrom, bFrom);
    const to = Math.min(aTo, bTo);
    if (from < to) common.push([from, to]);
    if (aTo < bTo) i++;
    else j++;
  }
  return common;
}

/** The parts of a function that did not run: ranges are nested, the innermost counts. */
export function notRun(ranges: readonly Profiler.CoverageRange[]): Range[] {
  const without: Range[] = [];
  const walk = (at: number): number => {
    const range = ranges[at] as Profiler.CoverageRange;
    let next = at + 1;
    let from = range.startOffset;
    for (;;) {
      const inner = ranges[next];
      const isInside = inner !== undefined && inner.startOffset < range.endOffset;
      const to = isInside ? inner.startOffset : range.endOffset;
      if (range.count === 0 && from < to) without.push([from, to]);
      if (!isInside) return next;
      from = inner.endOffset;
      next = walk(next);
    }
  };
  if (ranges.length > 0) walk(0);
  return without.sort(([a], [b]) => a - b);
}

/** Tracks V8's block coverage. Reading the counts takes milliseconds, so inputs run in batches. */
export class Coverage {
  readonly #session = new Session();
  readonly #isOurs: (url: string) => boolean;
  /** The ranges that never ran, for each function that did. */
  readonly #missing = new Map<string, readonly Range[]>();

  constructor(isOurs: (url: string) => boolean) {
    this.#isOurs = isOurs;
    this.#session.connect();
    this.#session.post('Profiler.enable');
    this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  }

  /** Functions that ran so far. */
  get functions(): number {
    return this.#missing.size;
  }

  /** Whether new code has run since the last call. With `keep`, records that code as covered. */
  take(keep: boolean): boolean {
    let hasNew = false;
    for (const { url, functions } of this.#counts()) {
      if (!this.#isOurs(url)) continue;
      for (const { ranges } of functions) {
        const [whole] = ranges;
        if (whole === undefined || whole.count === 0) continue;
        const key = `${url}:${whole.startOffset}:${whole.endOffset}`;
        const before = this.#missing.get(key);
        const missing = notRun(ranges);
        const both = before === undefined ? missing : intersectionOf(before, missing);
        if (before !== undefined && lengthOf(both) === lengthOf(before)) continue;
        hasNew = true;
        if (keep) this.#missing.set(key, both);
      }
    }
    return hasNew;
  }

  close(): void {
    this.#session.disconnect();
  }

  #counts(): readonly Profiler.ScriptCoverage[] {
    let result: readonly Profiler.ScriptCoverage[] = [];
    // The callback is called before `post` returns.
    this.#session.post('Profiler.takePreciseCoverage', (error, taken) => {
      if (error !== null) throw error;
      result = taken.result;
    });
    return result;
  }
}
