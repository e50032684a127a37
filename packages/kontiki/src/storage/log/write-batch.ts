import type { LogEntry } from '../../proto/wire/types.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { recordFrame, recordSize, writeRecord } from './segment-format.js';

/** Entries above this size are not copied, but passed to `writev` as separate buffers. */
const COPY_MAX_BYTES = 64 << 10;
const FIRST_CHUNK_BYTES = COPY_MAX_BYTES;
const CHUNK_BYTES = 1 << 20;
/** The chunks that all logs of this thread keep for reuse. A busy log uses two first ones. */
const SPARE_FIRST_CHUNKS_MAX = 32;
const SPARE_CHUNKS_MAX = 8;
const spareFirstChunks: Uint8Array[] = [];
const spareChunks: Uint8Array[] = [];

/** The first chunk of a batch is small, since most batches are. Any copied record fits in it. */
function takeChunk(isFirst: boolean): Uint8Array {
  return isFirst
    ? (spareFirstChunks.pop() ?? new Uint8Array(FIRST_CHUNK_BYTES))
    : (spareChunks.pop() ?? new Uint8Array(CHUNK_BYTES));
}

function releaseChunk(chunk: Uint8Array): void {
  const isFirst = chunk.length === FIRST_CHUNK_BYTES;
  const spares = isFirst ? spareFirstChunks : spareChunks;
  if (spares.length < (isFirst ? SPARE_FIRST_CHUNKS_MAX : SPARE_CHUNKS_MAX)) spares.push(chunk);
}

/** A state machine data operation that an entry waits for. The promise never rejects. */
export interface DataWork {
  readonly entry: LogEntry;
  /** Resolves to undefined on success, or to the error. */
  readonly done: Promise<{ readonly error: unknown } | undefined>;
  hasSucceeded: boolean;
  /** Stops waiting: the operation counts as done, whatever its result. */
  readonly abandon: () => void;
}

/**
 * Consecutive entries of one segment and generation that are waiting to be written. Records are
 * encoded as entries are appended; small ones are packed into chunks, so that a batch of thousands
 * needs only a few buffers.
 */
export class WriteBatch {
  readonly generation: number;
  readonly firstIndex: number;
  readonly dataWork: DataWork[] = [];
  /** The last index that has not been truncated since it was added. */
  validLastIndex: number;
  /** When the first entry was added, and when the write began. */
  startedMs = 0;
  writeStartedMs = 0;
  #lastEntry: LogEntry;
  #count = 0;
  #fullBytes = 0;
  #recordBytes = 0;
  readonly #buffers: Uint8Array[] = [];
  readonly #chunks: Uint8Array[] = [];
  #chunk: Uint8Array | undefined;
  #used = 0;
  #flushedFrom = 0;

  constructor(first: LogEntry, generation: number) {
    this.generation = generation;
    this.firstIndex = first.index;
    this.#lastEntry = first;
    this.validLastIndex = first.index;
  }

  get lastEntry(): LogEntry {
    return this.#lastEntry;
  }

  get last(): TermIndex {
    return { term: this.#lastEntry.term, index: this.#lastEntry.index };
  }

  get count(): number {
    return this.#count;
  }

  /** Bytes of the full entries, as the queue's limit counts them. */
  get fullBytes(): number {
    return this.#fullBytes;
  }

  get recordBytes(): number {
    return this.#recordBytes;
  }

  add(entry: LogEntry): void {
    const bytes = recordSize(entry.stored.length);
    if (bytes > COPY_MAX_BYTES) this.#addUncopied(entry.stored);
    else this.#addCopied(entry.stored, bytes);
    this.#recordBytes += bytes;
    this.#fullBytes += entry.fullSizeBytes;
    this.#count++;
    this.#lastEntry = entry;
    this.validLastIndex = entry.index;
  }

  /** The last entries of the batch were truncated from the log. */
  get isTruncated(): boolean {
    return this.validLastIndex < this.#lastEntry.index;
  }

  /** All entries of the batch were truncated. */
  get isVoid(): boolean {
    return this.validLastIndex < this.firstIndex;
  }

  /** Marks the entries from `index` on as truncated. */
  truncate(index: number): void {
    this.validLastIndex = Math.min(this.validLastIndex, index - 1);
    for (const work of this.dataWork) if (work.entry.index >= index) work.abandon();
  }

  /** Returns the buffers to write. Nothing may be added afterwards. */
  seal(): readonly Uint8Array[] {
    this.#endPart();
    return this.#buffers;
  }

  /** Like `seal`, but returns only the first `sizeBytes`. */
  sealFirst(sizeBytes: number): readonly Uint8Array[] {
    let left = sizeBytes;
    return this.seal().flatMap((buffer) => {
      const part = buffer.subarray(0, left);
      left -= part.length;
      return part.length === 0 ? [] : [part];
    });
  }

  /** Returns the chunks to the pool after they are written. */
  recycle(): void {
    for (const chunk of this.#chunks) releaseChunk(chunk);
    this.#chunks.length = 0;
    this.#buffers.length = 0;
    this.#chunk = undefined;
  }

  #addCopied(stored: Uint8Array, bytes: number): void {
    let chunk = this.#chunk;
    if (chunk === undefined || this.#used + bytes > chunk.length) {
      this.#endPart();
      chunk = takeChunk(this.#chunks.length === 0);
      this.#chunk = chunk;
      this.#chunks.push(chunk);
      this.#used = 0;
      this.#flushedFrom = 0;
    }
    this.#used = writeRecord(chunk, this.#used, stored);
  }

  #addUncopied(stored: Uint8Array): void {
    this.#endPart();
    const { head, tail } = recordFrame(stored);
    this.#buffers.push(head, stored, tail);
  }

  #endPart(): void {
    if (this.#chunk === undefined || this.#used === this.#flushedFrom) return;
    this.#buffers.push(this.#chunk.subarray(this.#flushedFrom, this.#used));
    this.#flushedFrom = this.#used;
  }
}
