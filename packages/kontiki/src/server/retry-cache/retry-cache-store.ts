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

/** Where writes are found whose outcomes no file has. */
type WrittenLog = Pick<RaftLog, 'startIndex' | 'termAt' | 'read'>;

const READ_LIMITS = { maxBytes: 4 * 1024 * 1024, maxCount: 1024, withData: false };

/** Has the outcomes up to `index`, once there is a file. */
interface Draft {
  readonly index: number;
  file?: PrewrittenRetryCache;
}

/** Fewer outcomes are written in some ten milliseconds. */
const DRAFT_FROM_OUTCOMES = 16_384;

/**
 * Keeps the outcomes of writes with the snapshots that cover them. Their file
 * is durable before the snapshot is there: whichever a crash leaves, outcomes are never missing.
 */
export class RetryCacheStore<P extends object> {
  readonly #cache: RetryCache<P>;
  readonly #files: RetryCacheFiles;
  readonly #logger: Logger;
  readonly #nowMs: () => number;
  /** From the first file for a snapshot to the last: the snapshot may be there before its file. */
  #isSaving = false;
  readonly #whenWritten: (() => void)[] = [];
  #draft: Draft | undefined;

  constructor(options: RetryCacheFilesOptions, cache: RetryCache<P>, nowMs: () => number) {
    this.#files = new RetryCacheFiles(options);
    this.#logger = options.logger;
    this.#cache = cache;
    this.#nowMs = nowMs;
  }

  /** Whether there are so many outcomes that applies should not wait for all of them. */
  get needsDraft(): boolean {
    return this.#cache.statistics.size >= DRAFT_FROM_OUTCOMES;
  }

  /**
   * Writes the outcomes up to `appliedIndex` while applies go on, so that the next `save` has only
   * the later ones left. One at a time. Never rejects: without it `save` writes all of them.
   */
  async draft(appliedIndex: number): Promise<void> {
    const draft: Draft = { index: appliedIndex };
    this.#draft = draft;
    try {
      draft.file = await this.#files.prewrite(this.#cache.outcomes(appliedIndex));
    } catch (error) {
      const text = `outcomes cannot be written ahead of a snapshot: ${messageOf(error)}`;
      this.#logger.log('warn', text, { error });
    }
  }

  /**
   * Before a snapshot is taken of what is applied up to `applied`, while nothing else is. Rejects
   * with the file system's error.
   */
  async save(applied: TermIndex): Promise<void> {
    if (applied.index < 0) return;
    this.#isSaving = true;
    this.#cache.update(this.#nowMs());
    const draft = this.#draft;
    this.#draft = undefined;
    if (draft?.file !== undefined && draft.index <= applied.index) {
      const rest = this.#cache.outcomesBetween(draft.index + 1, applied.index);
      await this.#files.write(applied, rest, draft.file);
    } else await this.#files.write(applied, this.#cache.outcomes(applied.index));
    this.#tellWritten();
  }

  /**
   * After a snapshot was taken, or was not: some of it may be there all the same, so that its file
   * stays, too.
   */
  async saved(): Promise<void> {
    try {
      await this.#files.cleanup();
    } catch (error) {
      this.#logger.log('warn', `old files of outcomes stay: ${messageOf(error)}`, { error });
    }
    this.#draft = undefined; // its file may be gone, and it lacks what an install has brought
    this.#isSaving = false;
    this.#tellWritten();
  }

  #tellWritten(): void {
    for (const done of this.#whenWritten.splice(0)) done();
  }

  /** Path of the file to send with the snapshot at `index`; waits for one that is on its way. */
  async fileFor(index: number): Promise<string | undefined> {
    for (;;) {
      const wasSaving = this.#isSaving;
      const found = await this.#files.find(index);
      if (found !== undefined || !wasSaving) return found?.path;
      if (this.#isSaving) await new Promise<void>((resolve) => this.#whenWritten.push(resolve));
    }
  }

  /** Where a file received with a snapshot belongs. */
  pathOf(snapshot: TermIndex): string {
    return this.#files.pathOf(snapshot);
  }

  /**
   * Takes in what is known of writes up to the snapshot. Without a whole file the server runs all
   * the same, with what other files know, and says so: a late retry would be applied again. False
   * then. Rejects with UnsupportedFormatError or the file system's error: the files may be whole.
   *
   * A crash may have come between a snapshot and its file. Then `log` still has the writes behind
   * the file before it: they were carried out, whatever they were answered.
   */
  async load(index: number, log?: WrittenLog): Promise<boolean> {
    if (index < 0) return true;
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
    const isKnown = log !== undefined && knownIndex !== INVALID_INDEX;
    if (isKnown && (await this.#readLogged(log, knownIndex + 1, index))) return true;
    this.#logger.log('warn', unknownText(index, failures.join('; ')));
    return false;
  }

  /**
   * A snapshot was installed. Whatever is known of it then is kept for the next start, since the
   * log that told it goes. Rejects when what came with it cannot be read.
   */
  async installed(snapshot: TermIndex): Promise<void> {
    if (await this.load(snapshot.index)) await this.saved();
    else await this.#keep(snapshot);
  }

  async #keep(snapshot: TermIndex): Promise<void> {
    try {
      await this.save(snapshot);
    } catch (error) {
      const text = `outcomes up to ${snapshot.index} cannot be kept: ${messageOf(error)}`;
      this.#logger.log('warn', text, { error });
    }
    await this.saved();
  }

  /** Notes that the writes from..to were carried out; false when the log has not all of them. */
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

  /** Says why the file cannot be read; what comes before the damage is taken in. */
  async #read(path: string, index: number): Promise<string | undefined> {
    let count = 0;
    try {
      for await (const block of this.#files.read(path)) {
        const found = this.#cache.restore(block, index, this.#nowMs());
        if (found === undefined) {
          throw new StorageCorruptedError(
            path,
            undefined,
            'it holds what is no outcome of a write',
          );
        }
        count += found;
      }
    } catch (error) {
      if (error instanceof StorageCorruptedError) return error.message;
      throw error;
    }
    this.#logger.log('debug', `${path} knows ${count} outcomes of writes`);
    return undefined;
  }
}

function unknownText(index: number, why: string): string {
  return (
    `outcomes of writes up to the snapshot at ${index} are not known, a late retry of one would ` +
    `be applied again: ${why}`
  );
}
