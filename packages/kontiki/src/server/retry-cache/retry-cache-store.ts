import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import { stateMachineBodyOf } from '../../proto/wire/index.js';
import { EntryKind } from '../../proto/wire/types.js';
import { INVALID_INDEX, type TermIndex } from '../../protocol/term-index.js';
import {
  type PrewrittenRetryCache,
  RetryCacheFiles,
  type RetryCacheFilesOptions,
  StorageCorruptedError,
} from '../../storage/index.js';
import type { RaftLog } from '../../storage/types.js';
import type { RetryCache } from './retry-cache.js';

/** The log, as the source of writes whose results are in no file. */
type WrittenLog = Pick<RaftLog, 'startIndex' | 'termAt' | 'read'>;

const READ_LIMITS = { maxBytes: 4 * 1024 * 1024, maxCount: 1024, withData: false };

/** A file prewritten with the results up to `index`; `file` is set once it is written. */
interface Prewritten {
  readonly index: number;
  file?: PrewrittenRetryCache;
}

/** Fewer results than this take only tens of milliseconds to write. */
const PREWRITE_MIN_RESULTS = 16_384;

/**
 * Persists write results alongside the snapshots that cover them. The file is durable before its
 * snapshot exists, so no snapshot left by a crash lacks its results.
 */
export class RetryCacheStore<P extends object> {
  readonly #cache: RetryCache<P>;
  readonly #files: RetryCacheFiles;
  readonly #logger: Logger;
  readonly #nowMs: () => number;
  /** True from a snapshot's first save to its last: the snapshot may exist before its file. */
  #isSaving = false;
  readonly #whenWritten: (() => void)[] = [];
  #prewritten: Prewritten | undefined;

  constructor(options: RetryCacheFilesOptions, cache: RetryCache<P>, nowMs: () => number) {
    this.#files = new RetryCacheFiles(options);
    this.#logger = options.logger;
    this.#cache = cache;
    this.#nowMs = nowMs;
  }

  /** True if there are so many results that applies should not wait for all to be written. */
  get needsPrewrite(): boolean {
    return this.#cache.statistics.size >= PREWRITE_MIN_RESULTS;
  }

  /**
   * Prewrites the results up to `appliedIndex` while applies continue, so that the next `save`
   * writes only the later ones. Call one at a time. Never rejects: on failure, `save` writes all.
   */
  async prewrite(appliedIndex: number): Promise<void> {
    const prewritten: Prewritten = { index: appliedIndex };
    this.#prewritten = prewritten;
    try {
      prewritten.file = await this.#files.prewrite(this.#cache.outcomes(appliedIndex));
    } catch (error) {
      const text = `failed to prewrite the retry cache: ${messageOf(error)}`;
      this.#logger.log('warn', text, { error });
    }
  }

  /**
   * Saves the results up to `applied`. Call it before taking a snapshot, with applies suspended.
   * Rejects with the file system's error.
   */
  async save(applied: TermIndex): Promise<void> {
    if (applied.index < 0 || !this.#cache.keepsResults) return;
    this.#isSaving = true;
    this.#cache.update(this.#nowMs());
    const prewritten = this.#prewritten;
    this.#prewritten = undefined;
    if (prewritten?.file !== undefined && prewritten.index <= applied.index) {
      const rest = this.#cache.outcomesBetween(prewritten.index + 1, applied.index);
      await this.#files.write(applied, rest, prewritten.file);
    } else await this.#files.write(applied, this.#cache.outcomes(applied.index));
    this.#notifyWritten();
  }

  /**
   * Cleans up after a snapshot attempt. The new file is kept even if the attempt failed, since part
   * of the snapshot may exist.
   */
  async saved(): Promise<void> {
    try {
      await this.#files.cleanup();
    } catch (error) {
      this.#logger.log('warn', `failed to delete old retry cache files: ${messageOf(error)}`, {
        error,
      });
    }
    this.#prewritten = undefined; // its file may be gone, and it lacks what an install has brought
    this.#isSaving = false;
    this.#notifyWritten();
  }

  #notifyWritten(): void {
    for (const done of this.#whenWritten.splice(0)) done();
  }

  /**
   * Returns the path of the file to send with the snapshot at `index`, waiting for a pending save.
   */
  async fileFor(index: number): Promise<string | undefined> {
    for (;;) {
      const wasSaving = this.#isSaving;
      const found = await this.#files.find(index);
      if (found !== undefined || !wasSaving) return found?.path;
      if (this.#isSaving) await new Promise<void>((resolve) => this.#whenWritten.push(resolve));
    }
  }

  /** Returns the destination of a file received with a snapshot. */
  pathOf(snapshot: TermIndex): string {
    return this.#files.pathOf(snapshot);
  }

  /**
   * Loads the results of writes up to the snapshot. If no intact file covers it, loads what other
   * files hold, warns that a late retry would be applied again, and returns false. Rejects with
   * UnsupportedFormatError or the file system's error, since the files may then be intact.
   *
   * After a crash between a snapshot and its file, `log` still has the writes since the previous
   * file. They are recorded as executed, although their replies are unknown. The same holds for a
   * state that `isAhead` of its last snapshot, and may never have had a file.
   */
  async load(index: number, log?: WrittenLog, isAhead = false): Promise<boolean> {
    if (index < 0 || !this.#cache.keepsResults) return true;
    await this.#files.checkVersions();
    const files = await this.#files.list();
    const first = files.findIndex((file) => file.termIndex.index >= index);
    const covering = first < 0 ? [] : files.slice(first);
    const older = first < 0 ? files : files.slice(0, first);
    const failures: string[] = [];
    for (const { path } of covering) {
      const failure = await this.#read(path, index);
      if (failure === undefined) return true;
      failures.push(failure);
    }
    if (failures.length === 0) failures.push('there is no file of them');
    let knownIndex = INVALID_INDEX;
    for (const { path, termIndex } of older.reverse()) {
      const failure = await this.#read(path, index);
      if (failure === undefined) knownIndex = Math.max(knownIndex, termIndex.index);
      else failures.push(failure);
    }
    const isKnown = log !== undefined && (isAhead || knownIndex !== INVALID_INDEX);
    if (isKnown && (await this.#readLogged(log, knownIndex + 1, index))) return true;
    const level = this.#cache.outlastsRestart ? 'warn' : 'debug';
    this.#logger.log(level, unknownText(index, failures.join('; ')));
    return false;
  }

  /**
   * Loads the results for an installed snapshot and persists whatever is known, since the log that
   * held them is discarded. Rejects if the received file cannot be read.
   */
  async installed(snapshot: TermIndex): Promise<void> {
    if (await this.load(snapshot.index)) await this.saved();
    else await this.#keep(snapshot);
  }

  async #keep(snapshot: TermIndex): Promise<void> {
    try {
      await this.save(snapshot);
    } catch (error) {
      const text = `failed to save the retry cache up to ${snapshot.index}: ${messageOf(error)}`;
      this.#logger.log('warn', text, { error });
    }
    await this.saved();
  }

  /** Records the writes in from..to as executed. Returns false if the log lacks some of them. */
  async #readLogged(log: WrittenLog, from: number, to: number): Promise<boolean> {
    const term = log.termAt(to);
    if (term === undefined || log.startIndex > from) return false;
    for (let next = from; next <= to; ) {
      const entries = await log.read(next, to, READ_LIMITS);
      for (const entry of entries) {
        if (entry.kind !== EntryKind.STATE_MACHINE) continue;
        const { clientId, callId } = stateMachineBodyOf(entry);
        this.#cache.completeUnanswered(clientId, callId, entry.index, this.#nowMs());
      }
      next += entries.length;
    }
    await this.#keep({ term, index: to });
    return true;
  }

  /** Loads a file up to any corruption. Returns the reason if it could not be read completely. */
  async #read(path: string, index: number): Promise<string | undefined> {
    let count = 0;
    try {
      for await (const block of this.#files.read(path)) {
        const found = this.#cache.restore(block, index, this.#nowMs());
        if (found === undefined) {
          throw new StorageCorruptedError(path, undefined, 'it contains an invalid write result');
        }
        count += found;
      }
    } catch (error) {
      if (error instanceof StorageCorruptedError) return error.message;
      throw error;
    }
    this.#logger.log('debug', `${path} holds ${count} write results`);
    return undefined;
  }
}

function unknownText(index: number, why: string): string {
  return (
    `results of writes up to the snapshot at ${index} are not known, a late retry of one would ` +
    `be applied again: ${why}`
  );
}
