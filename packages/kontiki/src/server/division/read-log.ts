import type { LogEntry } from '../../proto/wire/types.js';
import type { RaftLog } from '../../storage/types.js';

/** How much is read at once. */
const LIMITS = { maxBytes: 4 << 20, maxCount: 1000, withData: false };

/**
 * The entries of a log from index to index, as far as it has them, without their state machine
 * data. Rejects with RaftLogIOException when one is unreadable, or purged meanwhile.
 */
export async function readLog(log: RaftLog, from: number, to: number): Promise<LogEntry[]> {
  const entries: LogEntry[] = [];
  const last = Math.min(to, log.lastIndex);
  for (let next = Math.max(from, log.startIndex); next <= last; ) {
    const read = await log.read(next, last, LIMITS);
    entries.push(...read);
    next += read.length;
  }
  return entries;
}
