/**
 * Rebuilds the state of one damaged database from its own files, and from other copies and backups
 * of it (spec: O-137). Each row is judged by itself, so damage costs only the rows that it has hit.
 *
 * A row is *proved* by a source of the same state, or by a record from any source that matches the
 * checksum in the witness. For example, a table has lost the rows `a`, `b` and `c`, and the witness
 * lists `a` and `b`. A backup has all three, but `b` has changed since. Then `a` is proved, `c`
 * stays deleted, and `b` is reported as outdated.
 */
import { witnessOf } from '../engine/level/witnessed-rows.js';
import type { StoredRow } from '../engine/types.js';
import { FLUSHES } from '../flushes.js';
import type { DamagedDatabase, Evidence, EvidenceRange } from './damaged-database.js';
import { END, lower } from './layers.js';

export interface Sources {
  /** The database whose state is rebuilt, and then the others that have exactly that state. */
  readonly same: readonly DamagedDatabase[];
  /** The databases of other times, in order of preference for a row that cannot be proved. */
  readonly others: readonly DamagedDatabase[];
  /** Records that a row may have, by key. Only a matching checksum makes use of one. */
  readonly guesses?: ReadonlyMap<string, readonly string[]>;
}

/**
 * - `missing`: the row existed, and no source has any version of it.
 * - `outdated`: only another version of the row was found, and is used.
 * - `unproved`: the best version is used, and nothing shows whether the row has changed since.
 */
export type Flaw = 'missing' | 'outdated' | 'unproved';

export interface Verdict {
  readonly record: string | undefined;
  readonly flaw?: Flaw;
}

export function judgeRow(
  same: readonly Evidence[],
  others: readonly Evidence[],
  guesses: readonly string[] = [],
): Verdict {
  const certain = same.find(({ isCertain }) => isCertain);
  if (certain !== undefined) return { record: certain.record };
  const all = [...same, ...others];
  const records = all.flatMap(({ record }) => record ?? []);
  const wanted = same.find(({ checksum }) => checksum !== undefined)?.checksum;
  if (wanted !== undefined) {
    const proved = [...records, ...guesses].find((record) => witnessOf(record) === wanted);
    if (proved !== undefined) return { record: proved };
    const record = others.find((one) => one.isCertain)?.record ?? records[0];
    return { record, flaw: record === undefined ? 'missing' : 'outdated' };
  }
  const best = same.find(({ isLikely }) => isLikely) ?? others.find((one) => one.isCertain);
  // A row that an earlier state lacks may have been written since, so it is kept.
  const own = same.find(({ record }) => record !== undefined)?.record;
  return { record: best === undefined ? records[0] : (best.record ?? own), flaw: 'unproved' };
}

export interface CombinedPage {
  /** By key, without the row that numbers the batches. It may be empty. */
  readonly rows: StoredRow[];
  readonly flaws: (readonly [key: string, flaw: Flaw])[];
  /** A range in which rows may be missing whose keys nothing lists. */
  readonly gap: readonly [from: string, end: string] | undefined;
}

export async function* combine(sources: Sources): AsyncGenerator<CombinedPage, void> {
  const { same, others, guesses } = sources;
  const [first, ...more] = [...same, ...others] as [DamagedDatabase, ...DamagedDatabase[]];
  for (let from = ''; from < END; ) {
    const ranges: EvidenceRange[] = [await first.read(from)];
    const [own] = ranges as [EvidenceRange];
    const found = own.before(own.end);
    const isDamaged = !own.isComplete || [...found.values()].some(({ isCertain }) => !isCertain);
    for (const source of isDamaged ? more : []) ranges.push(await source.read(from));
    const end = ranges.reduce((least, range) => lower(least, range.end), END);
    const lists = isDamaged ? ranges.map(({ before }) => before(end)) : [found];
    const isListed = ranges.slice(0, same.length).some(({ isComplete }) => isComplete);
    const page: CombinedPage = { rows: [], flaws: [], gap: isListed ? undefined : [from, end] };
    for (const key of [...new Set(lists.flatMap((list) => [...list.keys()]))].sort()) {
      if (key.startsWith(FLUSHES.prefix)) continue;
      const all = ranges.map(
        ({ isComplete }, n) => lists[n]?.get(key) ?? { isCertain: isComplete },
      );
      const { record, flaw } = judgeRow(
        all.slice(0, same.length),
        all.slice(same.length),
        guesses?.get(key),
      );
      if (record !== undefined) page.rows.push([key, record]);
      if (flaw !== undefined) page.flaws.push([key, flaw]);
    }
    yield page;
    from = end;
  }
}
