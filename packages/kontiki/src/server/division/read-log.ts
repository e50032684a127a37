import type { LogEntry } from '../../proto/wire/types.js';
import { forbidTransfer } from '../../runtime/forbid-transfer.js';
import type { RaftLog } from '../../storage/types.js';

/** Limits of a single read. */
const LIMITS = { maxBytes: 4 << 20, maxCount: 1000, withData: false };

/**
 * Reads the available entries from `from` to `to` inclusive, without state machine data. Rejects
 * with RaftLogIOException if an entry is unreadable or is purged during the read.
 */
export async function readLog(log: RaftLog, from: number, to: number): Promise<LogEntry[]> {
  const entries: LogEntry[] = [];
  const last = Math.min(to, log.lastIndex);
  for (let next = Math.max(from, log.startIndex); next <= last; ) {
    const read = await log.read(next, last, LIMITS);
    for (const { stored } of read) forbidTransfer(stored);
    entries.push(...read);
    next += read.length;
  }
  return entries;
}
