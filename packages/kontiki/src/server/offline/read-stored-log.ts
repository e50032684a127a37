import { stateMachineBodyOf } from '../../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../../proto/wire/types.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { nodeFileSystem, type VirtualFileSystem } from '../../runtime/index.js';
import { scanSegments } from '../../storage/log/scan-log.js';

/** An entry of a log on disk. */
export interface StoredEntry extends TermIndex {
  /** What `startTransaction` logged; undefined for an entry that is not a write. */
  readonly logData: Uint8Array | undefined;
}

/** The result of `readStoredLog`. */
export interface StoredLog {
  readonly entries: readonly StoredEntry[];
  /** The last entry, even if it is before `from`; undefined if the log is empty. */
  readonly last: TermIndex | undefined;
}

/** @internal */
export function storedEntryOf(entry: LogEntry): StoredEntry {
  const { term, index, kind } = entry;
  const body = kind === EntryKind.STATE_MACHINE ? stateMachineBodyOf(entry) : undefined;
  return { term, index, logData: body && new Uint8Array(body.logData) };
}

/**
 * Reads the log in the directory of a group that no server has open, from the index `from` on
 * (default: all of it), committed or not. It changes nothing. Rejects with StorageCorruptedError,
 * or with the file system's error. Corruption in a segment that ends before `from` may go
 * unnoticed.
 */
export async function readStoredLog(
  groupDirectory: string,
  options: { readonly from?: number; readonly fileSystem?: VirtualFileSystem } = {},
): Promise<StoredLog> {
  const { from = 0, fileSystem = nodeFileSystem() } = options;
  const entries: StoredEntry[] = [];
  let last: TermIndex | undefined;
  const onEntry = (entry: LogEntry): void => {
    last = { term: entry.term, index: entry.index };
    if (entry.index >= from) entries.push(storedEntryOf(entry));
  };
  const scan = (start: number) => scanSegments(fileSystem, groupDirectory, onEntry, start);
  let { corruption } = await scan(from);
  // The last segment may have no entry yet, and then the one before it has the last entry.
  if (corruption === undefined && last === undefined && from > 0) ({ corruption } = await scan(0));
  if (corruption !== undefined) throw corruption;
  return { entries, last };
}
