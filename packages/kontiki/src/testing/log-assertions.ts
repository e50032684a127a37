import { stateMachineBodyOf } from '../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../proto/wire/types.js';
import type { Division } from '../server/division/division.js';
import { ClusterAssertionError } from './cluster/errors.js';
import type { ServersWithRoles } from './cluster/leadership.js';
import { ConditionTimeoutError, eventually, WAIT_MS } from './eventually.js';
import { bytes } from './recording-state-machine.js';

/** The content of a write, as bytes or text. */
export type Content = Uint8Array | string;

/** A log entry that holds a write, with its content. */
export interface WriteEntry {
  readonly term: number;
  readonly index: number;
  readonly content: Uint8Array;
}

/** How many entries of each kind a log has. */
export interface EntryCounts {
  readonly writes: number;
  readonly configurations: number;
  readonly metadata: number;
}

/** The writes in the log of a division, in order. */
export async function writesIn(division: Division): Promise<WriteEntry[]> {
  return writesOf(await division.readLog());
}

/** How many entries of each kind the log of a division has. */
export async function countEntries(division: Division): Promise<EntryCounts> {
  const entries = await division.readLog();
  const count = (kind: EntryKind): number => entries.filter((entry) => entry.kind === kind).length;
  return {
    writes: count(EntryKind.STATE_MACHINE),
    configurations: count(EntryKind.CONFIGURATION),
    metadata: count(EntryKind.METADATA),
  };
}

/** Whether a log has writes with these contents, in this order but not necessarily adjacent. */
export async function logContains(
  division: Division,
  contents: readonly Content[],
): Promise<boolean> {
  const wanted = contents.map(contentOf);
  let found = 0;
  for (const { content } of await writesIn(division)) {
    const next = wanted[found];
    if (next !== undefined && isSame(content, next)) found++;
  }
  return found === wanted.length;
}

/**
 * Waits until each of the contents is in the logs of a majority of all members. Rejects with
 * ConditionTimeoutError.
 */
export async function assertOnMajority(
  cluster: ServersWithRoles,
  contents: readonly Content[],
  timeoutMs = WAIT_MS,
): Promise<void> {
  for (const content of contents) {
    await eventually(
      `a majority has ${describe(contentOf(content))}`,
      async () => {
        const has = cluster.divisions().map((division) => logContains(division, [content]));
        const count = (await Promise.all(has)).filter(Boolean).length;
        return count > cluster.peers.length / 2;
      },
      timeoutMs,
    );
  }
}

/**
 * Waits until a log has exactly these writes, in order, with increasing indices and non-decreasing
 * terms of at least `minTerm`. Rejects with a ClusterAssertionError that lists the actual writes.
 */
export async function assertWrites(
  division: Division,
  contents: readonly Content[],
  { minTerm = 0, timeoutMs = WAIT_MS } = {},
): Promise<void> {
  const wanted = contents.map(contentOf);
  await withoutProblem('the log has the writes', timeoutMs, async () => {
    const problem = problemOf(await writesIn(division), wanted, minTerm);
    return problem && `the log of ${division.memberId} ${problem}`;
  });
}

/**
 * Waits until two logs have the same last entry and match as far back as both reach. It has to wait
 * because a leader may append its own entries at any time. Rejects with a ClusterAssertionError
 * that names the first difference.
 */
export async function assertSameLog(
  a: Division,
  b: Division,
  { timeoutMs = WAIT_MS } = {},
): Promise<void> {
  await withoutProblem('the logs are the same', timeoutMs, async () => {
    const difference = differenceOf(await Promise.all([a.readLog(), b.readLog()]));
    return difference && `the logs of ${a.memberId} and ${b.memberId} ${difference}`;
  });
}

/**
 * Waits until no problem is reported. Rejects with a ClusterAssertionError for the last problem.
 */
async function withoutProblem(
  what: string,
  timeoutMs: number,
  look: () => Promise<string | undefined>,
): Promise<void> {
  let problem: string | undefined;
  const isRight = async (): Promise<boolean> => {
    problem = await look();
    return problem === undefined;
  };
  try {
    await eventually(what, isRight, timeoutMs);
  } catch (error) {
    if (!(error instanceof ConditionTimeoutError) || problem === undefined) throw error;
    throw new ClusterAssertionError(problem, { cause: error });
  }
}

function differenceOf([ofA, ofB]: readonly [LogEntry[], LogEntry[]]): string | undefined {
  const from = Math.max(ofA[0]?.index ?? 0, ofB[0]?.index ?? 0);
  const [left, right] = [ofA, ofB].map((entries) => entries.filter(({ index }) => index >= from));
  const count = Math.max(left?.length ?? 0, right?.length ?? 0);
  for (let i = 0; i < count; i++) {
    const [x, y] = [left?.[i], right?.[i]];
    if (x !== undefined && y !== undefined && isSame(x.stored, y.stored)) continue;
    return `differ at ${from + i}: ${entryText(x)} and ${entryText(y)}`;
  }
  return undefined;
}

function writesOf(entries: readonly LogEntry[]): WriteEntry[] {
  return entries
    .filter(({ kind }) => kind === EntryKind.STATE_MACHINE)
    .map((entry) => ({
      term: entry.term,
      index: entry.index,
      content: stateMachineBodyOf(entry).logData,
    }));
}

function problemOf(
  found: readonly WriteEntry[],
  wanted: readonly Uint8Array[],
  minTerm: number,
): string | undefined {
  for (let i = 0; i < Math.max(found.length, wanted.length); i++) {
    const [is, expected] = [found[i], wanted[i]];
    if (is === undefined) return `ends before ${describe(expected)}`;
    if (expected === undefined) return `has ${describe(is.content)} at ${is.index}, too`;
    if (!isSame(is.content, expected)) {
      return `has ${describe(is.content)} at ${is.index}, not ${describe(expected)}`;
    }
    const before = found[i - 1];
    if (is.term < Math.max(minTerm, before?.term ?? 0)) return `has term ${is.term} at ${is.index}`;
    if (before !== undefined && is.index <= before.index) return `has ${is.index} out of order`;
  }
  return undefined;
}

function contentOf(content: Content): Uint8Array {
  return typeof content === 'string' ? bytes(content) : content;
}

function isSame(a: Uint8Array, b: Uint8Array | undefined): boolean {
  return b !== undefined && Buffer.compare(a, b) === 0;
}

const SHOWN_BYTES = 60;

function describe(content: Uint8Array | undefined): string {
  if (content === undefined) return 'nothing';
  const shown = Buffer.from(content.subarray(0, SHOWN_BYTES)).toString('utf8');
  const rest = content.length > SHOWN_BYTES ? ` … (${content.length} bytes)` : '';
  return `${JSON.stringify(shown)}${rest}`;
}

function entryText(entry: LogEntry | undefined): string {
  if (entry === undefined) return 'no entry';
  return `an entry of term ${entry.term} and kind ${entry.kind} with ${entry.stored.length} bytes`;
}
