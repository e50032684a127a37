/**
 * Chooses the state to which a damaged database is rebuilt from its leftovers (spec: O-137).
 *
 * The states that get furthest with the Raft log are tried, the latest first. The first one whose
 * rows can all be proved loses nothing. If there is none, the latest state is taken with its flaws,
 * since an earlier one would lose all later changes.
 */
import { loopSize } from '../../common/loop-size.js';
import { INDEX_ID } from '../../datanode/index.js';
import type { DatabaseName } from '../../db/backup-file.js';
import type { StoredRow } from '../../db/engine/types.js';
import { FLUSHES } from '../../db/flushes.js';
import { FORMAT, type Format } from '../../db/format.js';
import { numberKey } from '../../db/keys.js';
import { APPLIED } from '../../db/positions.js';
import { decodeRecord, encodeRecord } from '../../db/records.js';
import { combine, type Flaw, judgeRow, type Sources } from '../../db/salvage/combination.js';
import { withNextStep } from '../../model/errors.js';
import type { Leftover } from './leftovers.js';
import { type ReadableLog, reachOf } from './readable-log.js';
import type { Pages } from './seed.js';

export interface SalvageRequest {
  readonly name: DatabaseName;
  readonly format: Format;
  readonly leftovers: readonly Leftover[];
  readonly log?: ReadableLog | undefined;
  /** Of a block index: the id that its disks name. */
  readonly indexId?: string | undefined;
  /** How far an intact source gets. Only a state that gets further is wanted. */
  readonly beyond: number;
  readonly signal: AbortSignal;
  onProgress(text: string): void;
}

/** A database that is rebuilt row by row. */
export interface Salvaged {
  /** The leftover whose state it has. */
  readonly path: string;
  /** The last entry of the log that it has, or the last flush of a block index. */
  readonly position: number;
  /** It has the last batch that a current copy had. */
  readonly isCurrent: boolean;
  /** The rows that could not be proved, by key. */
  readonly flaws: ReadonlyMap<string, Flaw>;
  /** The ranges in which rows may be missing whose keys nothing lists. */
  readonly gaps: readonly (readonly [from: string, end: string])[];
  /** Each call reads all rows again. */
  read(): Pages;
}

export const isExact = ({ flaws, gaps }: Salvaged): boolean => flaws.size + gaps.length === 0;

/** They are kept in memory. */
const MAX_FLAWS = 2_000_000;
const PAGE_ROWS = loopSize(4096, 7);
const PAGE_CHARACTERS = 1024 * 1024;

interface Candidate extends Leftover {
  /** -1 if it is of another cluster. */
  readonly position: number;
  /** If it is not, `position` is the latest that the database may have had. */
  readonly isPositionKnown: boolean;
}

/** Undefined if no leftover gets further than `beyond`. */
export async function salvage(request: SalvageRequest): Promise<Salvaged | undefined> {
  const { log, beyond } = request;
  const guesses = guessesOf(log);
  const all = await candidatesOf(request, guesses);
  const usable = all.filter(({ isOfCluster, database }) => isOfCluster && database.flush > 0);
  const reach = Math.max(beyond, ...usable.map(({ position }) => reachOf(log, position)));
  if (reach === beyond) return undefined;
  const tried = new Set<Candidate>();
  let latest: Salvaged | undefined;
  for (const top of usable.filter(({ position }) => reachOf(log, position) === reach)) {
    if (tried.has(top)) continue;
    const same = all.filter((one) => one === top || isSameState(one, top));
    for (const one of same) tried.add(one);
    const others = all.filter((one) => !same.includes(one));
    const databasesOf = (some: Candidate[]) => some.map(({ database }) => database);
    const sources = { same: databasesOf(same), others: databasesOf(others), guesses };
    const salvaged = await examine(request, top, sources, latest !== undefined);
    if (isExact(salvaged)) return salvaged;
    latest ??= salvaged;
  }
  return latest;
}

const isSameState = (a: Candidate, b: Candidate): boolean =>
  a.isPositionKnown && b.isPositionKnown && a.position === b.position;

/** The row with the position changes in every batch, so no other source has it. The log does. */
function guessesOf(log: ReadableLog | undefined): Map<string, string[]> {
  const positions = [...(log?.entries.values() ?? [])].flatMap(({ term, index }) => [
    { term, index },
    { index, term },
  ]);
  return new Map([[APPLIED.prefix, positions.map((one) => encodeRecord(APPLIED.prefix, one))]]);
}

/**
 * False for a position in another history, such as that of a copy which was set aside. The log must
 * not be applied to it. A damaged log proves nothing, since it may have entries that were replaced.
 */
export function fitsLog(applied: unknown, log: ReadableLog | undefined): boolean {
  const { term = 0, index = -1 } = (applied ?? {}) as { term?: number; index?: number };
  const entry = log?.problem === undefined ? log?.entries.get(index) : undefined;
  // The first database of a restored cluster has no term.
  return entry === undefined || term === 0 || entry.term === term;
}

/** The latest first. */
async function candidatesOf(
  { name, leftovers, log, indexId }: SalvageRequest,
  guesses: ReadonlyMap<string, string[]>,
): Promise<Candidate[]> {
  const key = (name === 'datanode' ? INDEX_ID : APPLIED).prefix;
  const evidence = [];
  for (const { database } of leftovers) evidence.push(await database.get(key));
  const found: Candidate[] = [];
  for (const [n, leftover] of leftovers.entries()) {
    const { record, flaw } = judgeRow(evidence.slice(n, n + 1), evidence, guesses.get(key));
    const row = record && flaw === undefined ? decodeRecord(key, record, leftover.path) : undefined;
    if (name === 'datanode' && row !== undefined && row !== (indexId ?? row)) continue;
    const { flush, isCut } = leftover.database;
    // No log has the lost batches of a block index, so a cut one must not pass for the latest.
    const ofIndex = isCut ? flush - 0.5 : flush;
    const position = name === 'datanode' ? ofIndex : (row as { index: number } | undefined)?.index;
    const isOfCluster = leftover.isOfCluster && (name === 'datanode' || fitsLog(row, log));
    const isPositionKnown = isOfCluster && flush > 0 && (name === 'datanode' || !flaw);
    const known = { isOfCluster, isPositionKnown };
    found.push({ ...leftover, ...known, position: isPositionKnown ? (position ?? -1) : -1 });
  }
  // The numbers of the batches show whether one without a position is later than all others.
  const known = found.filter(({ isPositionKnown }) => isPositionKnown);
  const lastFlush = Math.max(0, ...known.map(({ database }) => database.flush));
  const last = Math.max(log?.lastIndex ?? -1, ...known.map(({ position }) => position + 1), 0);
  const isLatest = (one: Candidate): boolean =>
    one.isOfCluster && !one.isPositionKnown && one.database.flush > lastFlush;
  const placed = found.map((one) => (isLatest(one) ? { ...one, position: last } : one));
  return placed.sort((a, b) => b.position - a.position || b.database.flush - a.database.flush);
}

/** With `mustBeExact`, it ends at the first flaw. */
async function examine(
  request: SalvageRequest,
  top: Candidate,
  sources: Sources,
  mustBeExact: boolean,
): Promise<Salvaged> {
  const { name, signal, onProgress } = request;
  const flaws = new Map<string, Flaw>();
  const gaps: [string, string][] = [];
  let count = 0;
  for await (const page of combine(sources)) {
    signal.throwIfAborted();
    count += page.rows.length;
    onProgress(`Examining the ${name} in ${top.path}: ${count} rows`);
    for (const [key, flaw] of page.flaws) flaws.set(key, flaw);
    const last = gaps.at(-1);
    if (page.gap !== undefined && last?.[1] === page.gap[0]) last[1] = page.gap[1];
    else if (page.gap !== undefined) gaps.push([...page.gap]);
    if (mustBeExact && flaws.size + gaps.length > 0) break;
    if (flaws.size <= MAX_FLAWS) continue;
    const what = `more than ${MAX_FLAWS} rows of ${top.path} are damaged`;
    const next = 'Move that folder out of the store and keep it. Then repeat this command';
    throw withNextStep('Corrupt', what, next);
  }
  const { path, position } = top;
  const isAsLate = ({ isCurrent, database }: Leftover): boolean =>
    isCurrent && database.flush === top.database.flush;
  const isCurrent = !top.database.isCut && request.leftovers.some(isAsLate);
  return { path, position, isCurrent, flaws, gaps, read: () => pagesOf(request, top, sources) };
}

/** The combined rows, and then those without which no database opens. */
function pagesOf({ format, signal }: SalvageRequest, top: Candidate, sources: Sources): Pages {
  const rowOf = (key: string, row: unknown): StoredRow => [key, encodeRecord(key, row)];
  async function* pages(): AsyncGenerator<StoredRow[], void> {
    let [page, characters, hasFormat] = [[] as StoredRow[], 0, false];
    for await (const { rows } of combine(sources)) {
      signal.throwIfAborted();
      for (const row of rows) {
        hasFormat ||= row[0] === FORMAT.prefix;
        characters += row[1].length;
        if (page.push(row) < PAGE_ROWS && characters < PAGE_CHARACTERS) continue;
        yield page;
        [page, characters] = [[], 0];
      }
    }
    page.push(rowOf(FLUSHES.prefix + numberKey(top.database.flush), true));
    if (!hasFormat) page.push(rowOf(FORMAT.prefix, format));
    if (!top.isPositionKnown) page.push(rowOf(APPLIED.prefix, { term: 0, index: top.position }));
    yield page;
  }
  const iterator = pages();
  return async () => (await iterator.next()).value ?? [];
}
