import { crc32c } from '../../storage/crc32c.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import type { DataFile } from './data-file.js';
import type { WriteHeader } from './messages.js';

/** A write that is in the log and not applied yet. */
interface OpenWrite {
  readonly index: number;
  readonly start: number;
  /** The offset at which the write was expected, if that was known. */
  readonly expected: number | undefined;
  readonly close: boolean;
  readonly checksum: number | undefined;
}

/** The extent of one write: its length and its CRC-32C, or -1 if that is unknown. */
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
   * False for a file found at start-up, until the log is known to contain the write that created
   * it.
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
   * The offset of the next write in log order. Undefined after a restart, when the log may hold
   * unapplied writes whose data is already in the file.
   */
  #end: number | undefined;
  /**
   * Whether all bytes after the applied ones are accounted for, so that none can belong to an
   * unapplied entry from before the restart.
   */
  #isEndProven: boolean;
  /** The indices of writes made before the end was proven, whose data may be in side files. */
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

  /** A version with a new, empty file. */
  static empty(path: string, id: number, file: DataFile): FileVersion {
    return new FileVersion(path, id, file, true, 0);
  }

  /** A version whose file was found on disk. */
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

  /** Whether the file is closed, or a write in the log will close it. */
  get isClosing(): boolean {
    return this.isClosed || this.#open.at(-1)?.close === true;
  }

  /**
   * Whether a write at `offset` can belong to this version. Applied bytes are never overwritten.
   */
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
   * Applies a write, which makes its bytes visible. Resolves when they are in the data file; reads
   * wait for that themselves.
   */
  apply(index: number, header: WriteHeader): Promise<void> | undefined {
    const own = this.#open.find((write) => write.index === index);
    const settled = this.#settle(index, header.offset, own !== undefined);
    this.#open = this.#open.filter((write) => write.index > index);
    if (header.length > 0) this.addPiece([header.length, own?.checksum ?? header.checksum ?? -1]);
    if (header.close) this.isClosed = true;
    return settled;
  }

  /** Moves side file data into the data file. `isOwn`: the entry was written since the restart. */
  #settle(index: number, position: number, isOwn: boolean): Promise<void> | undefined {
    if (this.#isEndProven && !this.#beside.has(index)) return undefined;
    this.#beside.delete(index);
    if (!isOwn) return this.file.settle(index, position);
    // All earlier entries are applied, and all later ones were also written since the restart.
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
