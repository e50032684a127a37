import { messageOf } from '../../common/errors.js';
import { parseStoredEntry, parseWireEntry } from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { NumberOutOfRangeException } from '../../protocol/exceptions.js';
import { crc32c } from '../crc32c.js';
import { StorageCorruptedError } from '../errors.js';
import type { FileWindow } from './file-window.js';
import {
  CHECKSUM_BYTES,
  HEADER_BYTES,
  readChecksum,
  readLengthPrefix,
  recordSize,
  SEGMENT_HEADER,
  type SegmentName,
} from './segment-format.js';
import { isTornRecord } from './torn-tail.js';

const PREFIX_LOOK_AHEAD_BYTES = 16;

/**
 * Above any configurable limit. A record is validated by its checksum, so it stays valid if the
 * entry size limit has changed since it was written.
 */
const ENTRY_MAX_BYTES = 2 ** 30;

/** How the records of a file end. */
export interface ScanEnd {
  /** Position after the last valid record; 0 when even the header is missing. */
  readonly totalBytes: number;
  /** The last record is a torn write from a crash. */
  readonly isTorn: boolean;
  /** The corruption found, if any, for the corruption policy to handle. */
  readonly corruption: StorageCorruptedError | undefined;
}

export interface ScanOptions {
  /** Full path, for errors. */
  readonly path: string;
  readonly name: SegmentName;
  /** A write after this offset failed, possibly part-way; undefined if none did. */
  readonly acknowledgedBytes?: number | undefined;
  /** Called with each entry, in order. Its bytes are valid during the call only. */
  readonly onEntry: (entry: LogEntry, recordBytes: number) => void;
  /** The highest commit index known so far; called when a record is invalid. */
  readonly knownCommitIndex: () => number;
}

type RecordResult =
  | { readonly kind: 'entry'; readonly entry: LogEntry; readonly sizeBytes: number }
  | { readonly kind: 'end' | 'torn' }
  | { readonly kind: 'corruption'; readonly position: number; readonly what: string };

/** Reads a segment file record by record (spec: storage 5.1, 5.2). */
export class SegmentScanner {
  readonly #window: FileWindow;
  readonly #options: ScanOptions;
  #position = HEADER_BYTES;
  #nextIndex: number;

  constructor(window: FileWindow, options: ScanOptions) {
    this.#window = window;
    this.#options = options;
    this.#nextIndex = options.name.startIndex;
  }

  /**
   * Scans to the end of the records. Throws StorageCorruptedError for corruption that no policy
   * tolerates (a gap, a wrong first index, state machine data in the file), and
   * NumberOutOfRangeException for a term or index above 2^53.
   */
  async scan(): Promise<ScanEnd> {
    const header = await this.#scanHeader();
    if (header !== undefined) return header;
    const { endIndex } = this.#options.name;
    while (endIndex === undefined || this.#nextIndex <= endIndex) {
      const result = await this.#scanRecord();
      if (result.kind === 'entry') this.#accept(result.entry, result.sizeBytes);
      else if (result.kind === 'corruption' && !this.#isUnacknowledged) {
        return this.#end(false, this.#corruptionAt(result.position, result.what));
      } else return this.#end(result.kind !== 'end', undefined);
    }
    return this.#end(false, undefined);
  }

  /** The record at this position was never acknowledged, so an invalid one is not corruption. */
  get #isUnacknowledged(): boolean {
    return this.#position >= (this.#options.acknowledgedBytes ?? Number.POSITIVE_INFINITY);
  }

  #end(isTorn: boolean, corruption: StorageCorruptedError | undefined): ScanEnd {
    return { totalBytes: this.#position, isTorn, corruption };
  }

  #corruptionAt(position: number, what: string, cause?: unknown): StorageCorruptedError {
    return new StorageCorruptedError(this.#options.path, position, what, cause);
  }

  async #scanHeader(): Promise<ScanEnd | undefined> {
    await this.#window.fill(0, HEADER_BYTES);
    const found = this.#window.bytesAt(0).subarray(0, HEADER_BYTES);
    const wrong = SEGMENT_HEADER.findIndex((byte, i) => byte !== found[i]);
    if (wrong < 0) return undefined;
    this.#position = 0;
    const nonZero = await this.#window.firstNonZero(wrong);
    if (nonZero === undefined) return this.#end(false, undefined);
    return this.#end(false, this.#corruptionAt(nonZero, 'the file header is wrong'));
  }

  async #scanRecord(): Promise<RecordResult> {
    const position = this.#position;
    const window = this.#window;
    if (position >= window.sizeBytes) return { kind: 'end' };
    if (!window.holds(position, PREFIX_LOOK_AHEAD_BYTES)) {
      await window.fill(position, PREFIX_LOOK_AHEAD_BYTES);
    }
    const prefix = readLengthPrefix(window.bytesAt(position), 0);
    if (window.bytesAt(position)[0] === 0) return this.#scanPadding();
    if (prefix.kind === 'malformed')
      return { kind: 'corruption', position, what: 'malformed length' };
    if (prefix.kind === 'incomplete') return this.#badRecord(undefined, 'truncated length');
    const protoBytes = prefix.value;
    if (protoBytes === 0) {
      // The rest of the prefix may not have reached the disk.
      return this.#badRecord(position + prefix.sizeBytes + CHECKSUM_BYTES, 'entry of 0 bytes');
    }
    if (protoBytes < 0 || recordSize(protoBytes) > ENTRY_MAX_BYTES) {
      return { kind: 'corruption', position, what: `entry of ${protoBytes} bytes` };
    }
    const sizeBytes = prefix.sizeBytes + protoBytes + CHECKSUM_BYTES;
    if (position + sizeBytes > window.sizeBytes) {
      return this.#badRecord(position + sizeBytes, 'the record runs past the end of the file');
    }
    if (!window.holds(position, sizeBytes)) await window.fill(position, sizeBytes);
    const bytes = window.bytesAt(position);
    const protoEnd = prefix.sizeBytes + protoBytes;
    if (crc32c(bytes, 0, protoEnd) !== readChecksum(bytes, protoEnd)) {
      return this.#badRecord(position + sizeBytes, 'record checksum mismatch');
    }
    return this.#parse(bytes.subarray(prefix.sizeBytes, protoEnd), sizeBytes);
  }

  async #scanPadding(): Promise<RecordResult> {
    const nonZero = await this.#window.firstNonZero(this.#position);
    if (nonZero === undefined) return { kind: 'end' };
    return {
      kind: 'corruption',
      position: nonZero,
      what: 'non-zero bytes after the last record',
    };
  }

  async #badRecord(recordEnd: number | undefined, what: string): Promise<RecordResult> {
    const { name, knownCommitIndex } = this.#options;
    const position = this.#position;
    const mayBeTorn = name.endIndex === undefined && this.#nextIndex > knownCommitIndex();
    if (mayBeTorn && (await isTornRecord(this.#window, position, recordEnd))) {
      return { kind: 'torn' };
    }
    return { kind: 'corruption', position, what };
  }

  #parse(proto: Uint8Array, sizeBytes: number): RecordResult {
    try {
      return { kind: 'entry', entry: parseStoredEntry(proto), sizeBytes };
    } catch (error) {
      if (error instanceof NumberOutOfRangeException) throw error;
      this.#refuseStateMachineData(proto);
      return { kind: 'corruption', position: this.#position, what: messageOf(error) };
    }
  }

  /** State machine data in the file is a bug in the writer, so no policy may truncate it away. */
  #refuseStateMachineData(proto: Uint8Array): void {
    let entry: LogEntry;
    try {
      entry = parseWireEntry(proto);
    } catch {
      // Malformed in every form: the caller reports the first error.
      return;
    }
    if (entry.data !== undefined) {
      throw this.#corruptionAt(this.#position, `entry ${entry.index} holds state machine data`);
    }
  }

  #accept(entry: LogEntry, sizeBytes: number): void {
    if (entry.index !== this.#nextIndex) {
      const what = `entry ${entry.index} where ${this.#nextIndex} belongs`;
      throw this.#corruptionAt(this.#position, what);
    }
    this.#options.onEntry(entry, sizeBytes);
    this.#position += sizeBytes;
    this.#nextIndex++;
  }
}
