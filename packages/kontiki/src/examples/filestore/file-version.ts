import { crc32c } from '../../storage/crc32c.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import type { DataFile } from './data-file.js';
import type { WriteHeader } from './messages.js';

/** A write that is in the log and not applied yet. */
interface OpenWrite {
  readonly index: number;
  readonly start: number;
  /** Where it had to start, as far as that was known. */
  readonly expected: number | undefined;
  readonly close: boolean;
  readonly checksum: number | undefined;
}

/** Piece of a file as it was written: its length and its CRC-32C, -1 when unknown. */
export type Piece = readonly [lengthBytes: number, checksum: number];

/**
 * One version of a file: what was written at its path since a write at offset 0, whose log index is
 * the version's id. It is *applied* once that write is. Only applied bytes are ever shown to
 * readers.
 */
export class FileVersion {
  readonly path: string;
  readonly id: number;
  readonly file: DataFile;
  /**
   * False for a file that was found at start, as long as it is not known whether the log has the
   * write that made it.
   */
  isCertain: boolean;
  isApplied = false;
  isClosed = false;
  /** Applied bytes. */
  sizeBytes = 0;
  readonly #starts: number[] = [];
  readonly #pieces: Piece[] = [];
  #open: OpenWrite[] = [];
  /**
   * Where the next write in log order must start; undefined when that is not known: after a start
   * the log can hold writes whose data is here, and which are not applied yet.
   */
  #end: number | undefined;
  /**
   * The bytes behind the applied ones are known: none can be of an entry that was appended before
   * the start and is still to be applied.
   */
  #isEndProven: boolean;
  /** Indices of writes that were not, and perhaps wait beside the file. */
  readonly #beside = new Set<number>();

  private constructor(
    path: string,
    id: number,
    file: DataFile,
    isCertain: boolean,
    end: number | undefined,
  ) {
    this.path = path;
    this.id = id;
    this.file = file;
    this.isCertain = isCertain;
    this.#end = end;
    this.#isEndProven = end !== undefined;
  }

  /** With an empty file of its own. */
  static empty(path: string, id: number, file: DataFile): FileVersion {
    return new FileVersion(path, id, file, true, 0);
  }

  /** With a file that is on disk. */
  static found(path: string, id: number, file: DataFile, isCertain: boolean): FileVersion {
    return new FileVersion(path, id, file, isCertain, undefined);
  }

  get pieces(): readonly Piece[] {
    return this.#pieces;
  }

  /** Where the next write must start, as far as this server knows. */
  get expectedOffset(): number {
    return this.#end ?? this.sizeBytes;
  }

  /** No write can follow those that are in the log. */
  get isClosing(): boolean {
    return this.isClosed || this.#open.at(-1)?.close === true;
  }

  /** Whether data at `offset` can belong here. It never touches what is applied. */
  accepts(offset: number): boolean {
    if (this.isClosing || offset < this.sizeBytes) return false;
    return this.#end === undefined || offset === this.#end;
  }

  /** Writes the data of the log entry at `index`. */
  write(index: number, header: WriteHeader, data: Uint8Array): Promise<void> {
    const { offset, close, checksum } = header;
    this.#open.push({ index, start: offset, expected: this.#end, close, checksum });
    this.#end = offset + header.length;
    if (this.#isEndProven) return this.file.write(offset, data);
    this.#beside.add(index);
    return this.file.writeBeside(index, offset, data);
  }

  hasOpenWrite(index: number): boolean {
    return this.#open.some((write) => write.index === index);
  }

  /**
   * A write is applied: its bytes are visible from now on. Resolves when they are in place; reads
   * wait for that by themselves.
   */
  apply(index: number, header: WriteHeader): Promise<void> | undefined {
    const own = this.#open.find((write) => write.index === index);
    const settled = this.#settle(index, header.offset, own !== undefined);
    this.#open = this.#open.filter((write) => write.index > index);
    if (header.length > 0) this.addPiece([header.length, own?.checksum ?? header.checksum ?? -1]);
    if (header.close) this.isClosed = true;
    return settled;
  }

  /**
   * Brings what waits beside the file into its place; `isOwn` if it was written since the start.
   */
  #settle(index: number, position: number, isOwn: boolean): Promise<void> | undefined {
    if (this.#isEndProven && !this.#beside.has(index)) return undefined;
    this.#beside.delete(index);
    if (!isOwn) return this.file.settle(index, position);
    // All entries before were applied, and all behind are written since the start, too.
    this.#isEndProven = true;
    return this.file.settle(index, position, new Set(this.#beside));
  }

  addPiece(piece: Piece): void {
    this.#starts.push(this.sizeBytes);
    this.#pieces.push(piece);
    this.sizeBytes += piece[0];
    if (this.#end !== undefined && this.#end < this.sizeBytes) this.#end = this.sizeBytes;
  }

  /** Forgets writes of log entries from `index` on, and removes their data. */
  truncate(index: number): Promise<void> {
    const removed = this.#open.filter((write) => write.index >= index);
    const [first] = removed;
    if (first !== undefined) {
      this.#open = this.#open.filter((write) => write.index < index);
      this.#end = first.expected;
    }
    return this.file.truncate(index, new Map(removed.map((write) => [write.index, write.start])));
  }

  /**
   * Applied bytes, checked against their checksums. The caller has checked the range. Rejects with
   * StorageCorruptedError when they differ or are missing.
   */
  async read(offset: number, length: number): Promise<Uint8Array> {
    if (length === 0) return new Uint8Array(0);
    const first = this.#pieceAt(offset);
    const last = this.#pieceAt(offset + length - 1);
    // A piece with a checksum is read whole. A streamed file is one piece without.
    const [lastLength = 0, lastChecksum = -1] = this.#pieces[last] ?? [];
    const from = this.#pieces[first]?.[1] === -1 ? offset : (this.#starts[first] ?? 0);
    const to = lastChecksum === -1 ? offset + length : (this.#starts[last] ?? 0) + lastLength;
    const bytes = await this.file.read(from, to - from);
    for (let at = first; at <= last; at++) {
      const [pieceLength, checksum] = this.#pieces[at] ?? [0, -1];
      const start = (this.#starts[at] ?? 0) - from;
      if (checksum >= 0 && crc32c(bytes, start, start + pieceLength) !== checksum) {
        throw new StorageCorruptedError(this.file.path, from + start, 'its checksum differs');
      }
    }
    return bytes.subarray(offset - from, offset - from + length);
  }

  /** Index of the piece that holds the byte at `offset`. */
  #pieceAt(offset: number): number {
    let low = 0;
    let high = this.#starts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#starts[middle] ?? 0) <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
