import { toError } from '../../common/errors.js';
import { loanOf } from '../../common/loans.js';
import type { LogEntry } from '../../proto/wire/types.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { isCorruption } from '../../storage/errors.js';
import type { RaftLog } from '../../storage/types.js';

/** What `EntryReader` uses of its division. */
export interface EntryReaderHooks {
  readonly log: RaftLog;
  /** Limits on the entries of one request. */
  readonly limits: Parameters<RaftLog['read']>[2];
  nowMs(): number;
  /** Called when reading entries failed and will be retried. */
  readFailed(peerId: RaftPeerId, error: Error): void;
  /** Called when entries are corrupt on disk. */
  logCorrupted(error: Error): void;
}

/** Delay before a failed read is retried. */
const READ_PAUSE_MS = 1_000;

/**
 * Reads the entries for one follower from the log. When a read must wait for the disk or the state
 * machine, the reader keeps its result until the appender asks for those entries again.
 */
export class EntryReader {
  readonly #peerId: RaftPeerId;
  readonly #hooks: EntryReaderHooks;
  readonly #onReady: () => void;
  #isReading = false;
  #isStopped = false;
  #readAfterMs = Number.NEGATIVE_INFINITY;
  /**
   * Entries that were read asynchronously, for the range that starts there. Each entry with lent
   * data holds a reference to its loan, which `dropPrefetched` releases.
   */
  #prefetched: LogEntry[] | undefined;

  /** The reader calls `onReady` when a read has ended and the appender should ask again. */
  constructor(peerId: RaftPeerId, hooks: EntryReaderHooks, onReady: () => void) {
    this.#peerId = peerId;
    this.#hooks = hooks;
    this.#onReady = onReady;
  }

  /** Returns the first entries of the range, or undefined if they are not available yet. */
  read(from: number, to: number, nowMs: number): LogEntry[] | undefined {
    if (this.#isReading || nowMs < this.#readAfterMs) return undefined;
    const prefetched = this.#prefetched;
    if (prefetched !== undefined && this.#fits(prefetched, from, to)) return prefetched;
    this.dropPrefetched();
    const entries = this.#hooks.log.read(from, to, this.#hooks.limits);
    if (Array.isArray(entries)) return entries;
    this.#isReading = true;
    entries.then(
      (read) => this.#onRead(read),
      (error) => this.#onReadError(from, toError(error)),
    );
    return undefined;
  }

  /** Releases entries that `read` returned. A stream retains the data that it still has to send. */
  release(entries: LogEntry[]): void {
    if (entries === this.#prefetched) this.dropPrefetched();
  }

  dropPrefetched(): void {
    for (const { data } of this.#prefetched ?? []) loanOf(data)?.release();
    this.#prefetched = undefined;
  }

  /** Releases the prefetched entries, and those of a read that is still running when it ends. */
  stop(): void {
    this.#isStopped = true;
    this.dropPrefetched();
  }

  /** True if the entries match the range and were not truncated and replaced since their read. */
  #fits(entries: LogEntry[], from: number, to: number): boolean {
    const last = entries.at(-1);
    return (
      entries[0]?.index === from &&
      last !== undefined &&
      last.index <= to &&
      entries.every((entry) => this.#hooks.log.termAt(entry.index) === entry.term)
    );
  }

  #onRead(entries: LogEntry[]): void {
    this.#isReading = false;
    this.#prefetched = entries;
    if (this.#isStopped) this.dropPrefetched();
    else this.#onReady();
  }

  #onReadError(from: number, error: Error): void {
    this.#isReading = false;
    if (this.#isStopped) return;
    // The entries were purged meanwhile; the next offer says what the follower needs now.
    if (from < this.#hooks.log.startIndex) this.#onReady();
    else if (isCorruption(error)) this.#hooks.logCorrupted(error);
    else {
      // The disk or the state machine holding the data may recover. Heartbeats continue.
      this.#readAfterMs = this.#hooks.nowMs() + READ_PAUSE_MS;
      this.#hooks.readFailed(this.#peerId, error);
    }
  }
}
