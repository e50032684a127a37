/** The entries of a member's Raft log that can still be read, in any copy of the metadata. */
import { isCorruption, readStoredLog, type StoredEntry, type VirtualFileSystem } from 'kontiki';
import { salvageSegment } from 'kontiki/internal';
import { namesIn } from '../../common/files.js';
import { type DamagedFiles, isUnreadable } from '../../db/salvage/damaged-files.js';
import { messageOf } from '../../model/errors.js';

export interface ReadableLog {
  /** Its folder, as the roles name it. */
  readonly path: string;
  /** By index. Some may be missing. */
  readonly entries: ReadonlyMap<number, StoredEntry>;
  /** The highest index in `entries`, or -1. */
  readonly lastIndex: number;
  /** Why the log at `path` cannot be read as a whole. Its last entries may then be lost. */
  readonly problem: string | undefined;
}

/**
 * `copies` are the folders of the same log in each copy. A log whose last sector reads as zeros
 * passes for intact, so a copy that has its last entry also supplies the entries after that one.
 */
export async function readLog(
  fileSystem: VirtualFileSystem,
  path: string,
  copies: { readonly files: DamagedFiles; readonly paths: readonly string[] },
): Promise<ReadableLog> {
  const whole = await readWhole(fileSystem, path);
  const problem = typeof whole === 'string' ? whole : undefined;
  const entries = new Map<number, StoredEntry>();
  let lastIndex = -1;
  const add = (entry: StoredEntry): void => {
    // A copy that was dropped long ago may have entries that a later leader has replaced.
    if (entry.term > (entries.get(entry.index)?.term ?? -1)) entries.set(entry.index, entry);
    lastIndex = Math.max(lastIndex, entry.index);
  };
  if (typeof whole !== 'string') whole.forEach(add);
  const ownLastIndex = lastIndex;
  for (const folder of copies.paths) {
    const found = await salvageLog(copies.files, folder);
    const last = problem === undefined ? entries.get(lastIndex) : undefined;
    if (problem !== undefined) found.forEach(add);
    else if (found.some(({ index, term }) => index === last?.index && term === last.term)) {
      found.filter(({ index }) => index > lastIndex).forEach(add);
    }
  }
  const isCut = problem === undefined && lastIndex > ownLastIndex;
  const cut = isCut ? `only another copy has its entries after ${ownLastIndex}` : undefined;
  return { path, entries, lastIndex, problem: problem ?? cut };
}

async function salvageLog(files: DamagedFiles, folder: string): Promise<StoredEntry[]> {
  const names = await namesIn(files.fs, `${folder}/current`).catch((error) => {
    if (!isUnreadable(error)) throw error;
    files.note(folder, `cannot be read (${messageOf(error)})`);
  });
  const segments: StoredEntry[][] = [];
  for (const name of names?.filter((one) => one.startsWith('log_')) ?? []) {
    segments.push(salvageSegment(name, await files.readAll(`${folder}/current/${name}`)));
  }
  return segments.flat();
}

/** The entries, or why they cannot be read. */
async function readWhole(
  fileSystem: VirtualFileSystem,
  path: string,
): Promise<readonly StoredEntry[] | string> {
  if (!(await fileSystem.exists(`${path}/current`))) return 'it is missing';
  try {
    const { entries } = await readStoredLog(path, { fileSystem });
    const first = entries[0]?.index ?? 0;
    const gap = entries.findIndex(({ index }, n) => index !== first + n);
    return gap < 0 ? entries : `it lacks the entry ${first + gap}`;
  } catch (error) {
    if (!isCorruption(error) && !isUnreadable(error)) throw error;
    return messageOf(error);
  }
}

/** How far a database at this position gets by applying the log. */
export function reachOf(log: ReadableLog | undefined, position: number): number {
  let reach = position;
  while (log?.entries.has(reach + 1)) reach++;
  return reach;
}
