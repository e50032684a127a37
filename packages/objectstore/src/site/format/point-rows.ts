/** Reads the rows of a point in the order of their keys, within a bounded memory. */
import { loopSize } from '../../common/loop-size.js';
import { endOfPrefix } from '../../db/keys.js';
import type { PointHeader, Row, RowsFile } from './contents.js';
import type { Copy } from './copy.js';
import type { Point } from './names.js';

/** The changed rows that one pass over the later points keeps. More take further passes. */
const CHANGES_AT_ONCE = loopSize(100_000, 20);
const READS_AT_ONCE = 8;

/** Yields the results in order, and begins up to `count` of them ahead. */
export async function* ahead<Item, Result>(
  items: Iterable<Item>,
  count: number,
  begin: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const running: Promise<Result>[] = [];
  try {
    for (const item of items) {
      const result = begin(item);
      // Its failure is thrown when its turn comes.
      result.catch(() => undefined);
      if (running.push(result) === count) yield await (running.shift() as Promise<Result>);
    }
    while (running.length > 0) yield await (running.shift() as Promise<Result>);
  } finally {
    await Promise.allSettled(running);
  }
}

/** For each key that any of these sorted streams has: the entry of each stream, if it has one. */
export async function* byKey<Entry extends Row>(
  streams: readonly AsyncIterable<Entry>[],
): AsyncGenerator<readonly [key: string, entries: (Entry | undefined)[]]> {
  const iterators = streams.map((stream) => stream[Symbol.asyncIterator]());
  const heads: (Entry | undefined)[] = [];
  try {
    for (const iterator of iterators) heads.push((await iterator.next()).value);
    for (;;) {
      let key: string | undefined;
      for (const head of heads) if (head && (key === undefined || head[0] < key)) key = head[0];
      if (key === undefined) return;
      yield [key, heads.map((head) => (head?.[0] === key ? head : undefined))];
      for (const [at, iterator] of iterators.entries()) {
        if (heads[at]?.[0] === key) heads[at] = (await iterator.next()).value;
      }
    }
  } finally {
    await Promise.all(iterators.map((iterator) => iterator.return?.()));
  }
}

/** The keys that begin with one of some prefixes, of which none begins with another. */
class Selection {
  readonly #prefixes: readonly string[];

  constructor(prefixes: readonly string[]) {
    this.#prefixes = prefixes.toSorted();
  }

  /** Whether it has any key from `first` to `last`. */
  meets(first: string, last: string): boolean {
    let [low, high] = [0, this.#prefixes.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#prefixes[middle] as string) <= last) low = middle + 1;
      else high = middle;
    }
    const prefix = this.#prefixes[low - 1];
    return prefix !== undefined && endOfPrefix(prefix) > first;
  }
}

export class PointRows {
  /** That of the last point. */
  readonly header: PointHeader;
  /** Whether the chain begins with a base, so that its rows are all rows of the last point. */
  readonly isWhole: boolean;
  readonly #copy: Copy;
  readonly #base: readonly RowsFile[];
  /** The files of the later points, oldest first. */
  readonly #later: readonly RowsFile[];

  private constructor(copy: Copy, isWhole: boolean, files: RowsFile[][], header: PointHeader) {
    this.header = header;
    this.isWhole = isWhole;
    this.#copy = copy;
    this.#base = isWhole ? (files[0] ?? []) : [];
    this.#later = files.slice(isWhole ? 1 : 0).flat();
  }

  /** `chain` has at least one point. */
  static async open(copy: Copy, chain: readonly Point[]): Promise<PointRows> {
    const files: RowsFile[][] = [];
    let last: PointHeader | undefined;
    for await (last of ahead(chain, READS_AT_ONCE, (point) => copy.readPoint(point))) {
      files.push([...last.files]);
    }
    return new PointRows(copy, chain[0]?.parent === 0, files, last as PointHeader);
  }

  /** The rows whose keys have one of these prefixes. Only a chain without a base has deletions. */
  async *scan(prefixes: readonly string[] = ['']): AsyncGenerator<Row> {
    const selection = new Selection(prefixes);
    const files = this.#base.filter(([, first, last]) => selection.meets(first, last));
    const streams = [this.#read(files, selection, 2), this.#changes(selection)];
    for await (const [, [inBase, changed]] of byKey(streams)) {
      const row = (changed ?? inBase) as Row;
      if (row[1] !== undefined || !this.isWhole) yield row;
    }
  }

  async *#read(files: Iterable<RowsFile>, selection: Selection, count: number) {
    const read = ([id]: RowsFile) => this.#copy.readJson<Row[]>(`rows/${id}`);
    for await (const rows of ahead(files, count, read)) {
      for (const row of rows) if (selection.meets(row[0], row[0])) yield row;
    }
  }

  /** The last change of each row. A pass keeps the lowest keys, and the next one resumes there. */
  async *#changes(selection: Selection): AsyncGenerator<Row> {
    for (let from: string | undefined = ''; from !== undefined; ) {
      const start: string = from;
      const changes = new Map<string, Row>();
      let end: string | undefined;
      const later = this.#later;
      const wanted = function* () {
        for (const file of later) {
          const [, first, last] = file;
          if (last < start || (end !== undefined && first >= end)) continue;
          if (selection.meets(first, last)) yield file;
        }
      };
      for await (const row of this.#read(wanted(), selection, READS_AT_ONCE)) {
        if (row[0] < start || (end !== undefined && row[0] >= end)) continue;
        if (changes.set(row[0], row).size <= CHANGES_AT_ONCE) continue;
        const excess = [...changes.keys()].sort().slice(Math.floor(CHANGES_AT_ONCE * 0.75));
        for (const key of excess) changes.delete(key);
        [end] = excess;
      }
      for (const key of [...changes.keys()].sort()) yield changes.get(key) as Row;
      from = end;
    }
  }
}
