import type { EntryKind } from '../../proto/wire/types.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { closedName, HEADER_BYTES, openName, protoSize } from './segment-format.js';

const INITIAL_CAPACITY = 64;
const KIND_MASK = 0x0f;
const HAS_DATA = 0x10;
/** The offset of every STRIDE-th record is stored; the others are summed from there. */
const STRIDE = 32;

type Sizes = Uint8Array | Uint16Array | Uint32Array;

/**
 * The headers of one segment's entries, always in memory: file offset, wire size, kind, and terms
 * as runs (spec: storage 5.6). Because a log may have many entries, each takes only two to five
 * bytes, depending on the largest record, plus four in a segment with state machine data.
 */
export class Segment {
  readonly startIndex: number;
  /** The file's current name on disk; the writer updates it when a queued rename completes. */
  diskName: string;
  #count = 0;
  #closed = false;
  #sizeBytes = HEADER_BYTES;
  /** Bytes of each record, in the narrowest array that holds them. */
  #sizes: Sizes = new Uint8Array(INITIAL_CAPACITY);
  /** Where record `i * STRIDE` begins. */
  #offsets = new Float64Array(INITIAL_CAPACITY / STRIDE);
  /**
   * The wire size of entries that are larger than their stored form, else 0; undefined if none is.
   */
  #fullSizes: Uint32Array | undefined;
  #flags = new Uint8Array(INITIAL_CAPACITY);
  #runs: TermIndex[] = [];

  constructor(startIndex: number) {
    this.startIndex = startIndex;
    this.diskName = openName(startIndex);
  }

  get count(): number {
    return this.#count;
  }

  /** Index of the last entry; startIndex - 1 when empty. */
  get endIndex(): number {
    return this.startIndex + this.#count - 1;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Size of the file without padding. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Name that the file has once everything queued is done. */
  get name(): string {
    return this.#closed ? closedName(this.startIndex, this.endIndex) : openName(this.startIndex);
  }

  get termRuns(): readonly TermIndex[] {
    return this.#runs;
  }

  get lastTerm(): number | undefined {
    return this.#runs.at(-1)?.term;
  }

  has(index: number): boolean {
    return index >= this.startIndex && index <= this.endIndex;
  }

  add(
    term: number,
    kind: EntryKind,
    hasData: boolean,
    recordBytes: number,
    fullSizeBytes: number,
  ): void {
    if (this.#count === this.#flags.length) this.#resize(this.#count * 2);
    const at = this.#count++;
    if (at % STRIDE === 0) this.#offsets[at / STRIDE] = this.#sizeBytes;
    this.#sizeBytes += recordBytes;
    this.#sizes[at] = recordBytes;
    if (this.#sizes[at] !== recordBytes) {
      this.#sizes = new (recordBytes <= 0xffff ? Uint16Array : Uint32Array)(this.#sizes);
      this.#sizes[at] = recordBytes;
    }
    if (fullSizeBytes !== protoSize(recordBytes)) {
      this.#fullSizes ??= new Uint32Array(this.#flags.length);
      this.#fullSizes[at] = fullSizeBytes;
    }
    this.#flags[at] = kind | (hasData ? HAS_DATA : 0);
    if (this.lastTerm !== term) this.#runs.push({ term, index: this.startIndex + at });
  }

  /** Byte offset of the record at `index`; for endIndex + 1, the end of the records. */
  offsetOf(index: number): number {
    if (!this.has(index)) return this.#sizeBytes;
    const at = index - this.startIndex;
    const first = at - (at % STRIDE);
    let offset = this.#offsets[first / STRIDE] ?? 0;
    for (let i = first; i < at; i++) offset += this.#sizes[i] ?? 0;
    return offset;
  }

  recordSizeOf(index: number): number {
    return this.#sizes[index - this.startIndex] ?? 0;
  }

  fullSizeOf(index: number): number {
    const fullSizeBytes = this.#fullSizes?.[index - this.startIndex] ?? 0;
    return fullSizeBytes > 0 ? fullSizeBytes : protoSize(this.recordSizeOf(index));
  }

  kindOf(index: number): EntryKind {
    return ((this.#flags[index - this.startIndex] ?? 0) & KIND_MASK) as EntryKind;
  }

  hasDataAt(index: number): boolean {
    return ((this.#flags[index - this.startIndex] ?? 0) & HAS_DATA) !== 0;
  }

  termOf(index: number): number {
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      const run = this.#runs[i];
      if (run !== undefined && run.index <= index) return run.term;
    }
    return 0;
  }

  /** Closes the segment to new entries, and shrinks its arrays to fit. */
  close(): void {
    this.#closed = true;
    this.#resize(Math.max(1, this.#count));
  }

  /**
   * Drops entries from `index` on (at least one entry must remain), and closes the segment (spec:
   * storage 7.1).
   */
  truncateFrom(index: number): void {
    this.#sizeBytes = this.offsetOf(index);
    this.#count = index - this.startIndex;
    this.#runs = this.#runs.filter((run) => run.index < index);
    this.close();
  }

  #resize(capacity: number): void {
    const count = this.#count;
    this.#sizes = resized(this.#sizes, count, capacity);
    this.#offsets = resized(this.#offsets, Math.ceil(count / STRIDE), Math.ceil(capacity / STRIDE));
    if (this.#fullSizes !== undefined) {
      this.#fullSizes = resized(this.#fullSizes, count, capacity);
    }
    this.#flags = resized(this.#flags, count, capacity);
  }
}

/** A copy of the first `count` elements in an array of length `capacity`. */
function resized<A extends Sizes | Float64Array>(array: A, count: number, capacity: number): A {
  const copy = new (array.constructor as new (length: number) => A)(capacity);
  copy.set(array.subarray(0, count));
  return copy;
}
