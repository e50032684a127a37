/**
 * What the files of one database still prove about each row. The rows and their witness lie in
 * different files, so one bad sector leaves either the row or its checksum.
 */
import { witnessBatchOf, witnessOf } from '../engine/level/witnessed-rows.js';
import type { Batch } from '../engine/types.js';
import { FLUSHES } from '../flushes.js';
import { endOfPrefix, numberOfKey } from '../keys.js';
import { isValidRecord } from '../records.js';
import { type DatabaseFiles, type Found, LayeredStore, lower, type StoreFiles } from './layers.js';

/** What one database says about one key. */
export interface Evidence {
  /** The record passes its own checksum, but may be an earlier version. */
  readonly record?: string | undefined;
  /** `record` is the row, or else the row does not exist. */
  readonly isCertain: boolean;
  /** The row exists, and its record has this checksum in the witness. */
  readonly checksum?: string | undefined;
  /** `record` is not certain, but more likely to be the row than what an earlier state has. */
  readonly isLikely?: boolean;
}

/** A database from some key on, up to `end`. */
export interface EvidenceRange {
  readonly end: string;
  /** A key that is not listed does not exist. */
  readonly isComplete: boolean;
  before(end: string): Map<string, Evidence>;
}

export function weigh(row: Found, witness: Found): Evidence {
  const { value: record, isCertain } = row;
  const agree = witness.value === witnessOf(record);
  if (!witness.isCertain) return { record, isCertain, isLikely: agree && record !== undefined };
  if (agree) return { record, isCertain: true };
  // A compaction has given corrupt bytes a valid checksum, in one of the two.
  if (isCertain && record !== undefined) return { record, isCertain: false, isLikely: true };
  if (witness.value === undefined) return { isCertain: true };
  return { record, isCertain: false, checksum: witness.value };
}

const UNKNOWN: Found = { value: undefined, isCertain: false };

export class DamagedDatabase {
  /** The number of its last batch. 0 if that cannot be read. */
  readonly flush: number;
  /** The database's files had later batches, of which the first cannot be read. */
  readonly isCut: boolean;
  readonly #rows: LayeredStore;
  readonly #witness: LayeredStore | undefined;

  private constructor({ rows, witness }: DatabaseFiles, flush: number, isCut = false) {
    this.flush = flush;
    this.isCut = isCut;
    this.#rows = new LayeredStore(rows);
    this.#witness = witness && new LayeredStore(witness);
  }

  /**
   * The states that these files have, the latest first. If a batch in the log is unreadable, the
   * state before that batch is a second one, from which the Raft log may be able to continue.
   */
  static async statesOf(files: DatabaseFiles): Promise<DamagedDatabase[]> {
    let { rows, witness } = files;
    const own = await lastFlushIn(rows);
    const seen = witness && (await lastFlushIn(witness));
    if (witness && seen && seen.number < own.number) witness = caughtUp(witness, seen, rows);
    // Only the witness shows that the log has lost its end.
    if (seen && seen.number > own.number && own.isCertain) {
      rows = { ...rows, batches: [...rows.batches, undefined] };
    }
    const latest = new DamagedDatabase({ rows, witness }, Math.max(own.number, seen?.number ?? 0));
    const gap = rows.batches.indexOf(undefined);
    if (gap < 0) return [latest];
    const before = { ...rows, batches: rows.batches.slice(0, gap) };
    return [
      latest,
      new DamagedDatabase({ rows: before }, (await lastFlushIn(before)).number, true),
    ];
  }

  async read(from: string): Promise<EvidenceRange> {
    const rows = await this.#rows.read(from);
    const witness = await this.#witness?.read(from);
    const noRow = { value: undefined, isCertain: rows.isComplete };
    const noWitness = { value: undefined, isCertain: witness?.isComplete === true };
    const before = (end: string): Map<string, Evidence> => {
      const [found, seen] = [rows.before(end), witness?.before(end)];
      const evidence = new Map<string, Evidence>();
      for (const key of new Set([...found.keys(), ...(seen?.keys() ?? [])])) {
        const row = found.get(key) ?? noRow;
        const isValid = row.value === undefined || isValidRecord(key, row.value);
        evidence.set(key, weigh(isValid ? row : UNKNOWN, seen?.get(key) ?? noWitness));
      }
      return evidence;
    };
    const end = lower(rows.end, witness?.end ?? rows.end);
    return { end, isComplete: noRow.isCertain || noWitness.isCertain, before };
  }

  async get(key: string): Promise<Evidence> {
    const { before, isComplete } = await this.read(key);
    return before(`${key}\0`).get(key) ?? { isCertain: isComplete };
  }
}

interface LastFlush {
  readonly number: number;
  readonly isCertain: boolean;
}

const flushOf = (key: string): number => numberOfKey(key, FLUSHES.prefix.length);

async function lastFlushIn(files: StoreFiles): Promise<LastFlush> {
  const [store, last] = [new LayeredStore(files), endOfPrefix(FLUSHES.prefix)];
  let [number, isCertain] = [0, true];
  for (let from = FLUSHES.prefix; from < last; ) {
    const { end, isComplete, before } = await store.read(from);
    for (const [key, { value }] of before(lower(end, last))) {
      // The batch that deletes a number adds the next.
      number = Math.max(number, flushOf(key) + Number(value === undefined) || 0);
    }
    isCertain &&= isComplete;
    from = end;
  }
  return { number, isCertain };
}

/** A crash may have left the witness without the last batch of the rows. */
function caughtUp(witness: StoreFiles, seen: LastFlush, { batches }: StoreFiles): StoreFiles {
  const last = batches.slice(batches.lastIndexOf(undefined) + 1) as Batch[];
  const [key] =
    [...(last[0] ?? [])].find(([one, row]) => one.startsWith(FLUSHES.prefix) && row) ?? [];
  const continues = key !== undefined && flushOf(key) <= seen.number + 1;
  const own = [...witness.batches];
  // Its last write may be torn.
  if (continues && own.at(-1) === undefined) own.pop();
  if (!continues && seen.isCertain) own.push(undefined);
  return { ...witness, batches: [...own, ...last.map(witnessBatchOf)] };
}
