import type { Logger } from '../../common/logger.js';
import type { Leadership } from '../../protocol/lineage.js';
import type { TermIndex } from '../../protocol/term-index.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { replaceFile } from '../atomic-file.js';
import { crc32c } from '../crc32c.js';
import { OtherHistoryError } from '../errors.js';
import { join } from '../paths.js';
import { contentOf } from './raft-meta-conf.js';

/** Both are in `current/`, where Ratis and earlier releases ignore names that they do not know. */
export const LINEAGE_FILE = 'lineage';
export const OTHER_HISTORY_FILE = 'other-history';
const VERSION = 1;
const REASON_MAX = 2_000;

/** A leadership that a member has heard of; its log need not have entries of it. */
export interface KnownLeadership extends Leadership {
  /** Term of the entry before `firstIndex`; 0 if there is none, or if `firstIndex` is not exact. */
  readonly previousTerm: number;
}

/** The content of the lineage file. */
export interface StoredLineage {
  readonly leaderships: readonly KnownLeadership[];
  /** An entry that the member knew to be committed. */
  readonly committed: TermIndex | undefined;
}

type Row = [term: number, firstIndex: number, previousTerm: number, mark: string];

const encode = (text: string) => new TextEncoder().encode(text);
const checksumOf = (line: string) => (crc32c(encode(line)) >>> 0).toString(16);

/**
 * Undefined when there is no file. A wrong mark would stop a healthy member, while a missing one
 * only weakens a check, so a file that is corrupt or of another version is ignored with a warning.
 */
export async function readLineageFile(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<StoredLineage | undefined> {
  const path = join(directory, LINEAGE_FILE);
  const content = await contentOf(fs, path);
  if (content === undefined) return undefined;
  const [line = '', checksum] = new TextDecoder().decode(content).split('\n');
  if (!line.startsWith(`{"version":${VERSION},`) || checksum !== checksumOf(line)) {
    const text = 'is corrupt or of another version; it is rebuilt from the log and the leader';
    logger.log('warn', `${path} ${text}`);
    return undefined;
  }
  const { rows, committed } = JSON.parse(line) as { rows: Row[]; committed?: TermIndex };
  const leaderships = rows.map(([term, firstIndex, previousTerm, mark]) => {
    return { term, firstIndex, previousTerm, mark };
  });
  return { leaderships, committed };
}

/** Replaces the file atomically: one line of JSON, and one with its checksum. */
export function writeLineageFile(
  fs: VirtualFileSystem,
  directory: string,
  { leaderships, committed }: StoredLineage,
  logger: Logger,
): Promise<void> {
  const rows = leaderships.map(
    (one): Row => [one.term, one.firstIndex, one.previousTerm, one.mark],
  );
  const line = JSON.stringify({ version: VERSION, committed, rows });
  return replaceFile(fs, directory, LINEAGE_FILE, encode(`${line}\n${checksumOf(line)}\n`), logger);
}

/** The error of a member that has met another history; `reason` says what it saw. */
export function otherHistoryError(reason: string): OtherHistoryError {
  return new OtherHistoryError(
    `this member and its group have different histories: ${reason}. This happens when a majority ` +
      'is restored from older copies, or loses its disks. The member has stopped and keeps its ' +
      "data, which may hold writes that the group has lost. To keep the group's history, move " +
      "this member's directory away and replace the member. To keep this member's history, stop " +
      'all members and recover the group from this one (docs/group-identity.md)',
  );
}

/** Records that the member must not start again. */
export function writeOtherHistoryFile(
  fs: VirtualFileSystem,
  directory: string,
  reason: string,
  logger: Logger,
): Promise<void> {
  return replaceFile(fs, directory, OTHER_HISTORY_FILE, encode(`${reason}\n`), logger);
}

/** Why the member must not start; undefined if it may. */
export async function readOtherHistoryFile(
  fs: VirtualFileSystem,
  directory: string,
): Promise<OtherHistoryError | undefined> {
  const path = join(directory, OTHER_HISTORY_FILE);
  const content = await contentOf(fs, path);
  if (content === undefined) return undefined;
  const reason = new TextDecoder().decode(content.subarray(0, REASON_MAX)).trim();
  return otherHistoryError(`${reason} (recorded in ${path})`);
}
