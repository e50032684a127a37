import { crc32c } from '../../../storage/crc32c.js';
import {
  CHECKSUM_BYTES,
  HEADER_BYTES,
  parseSegmentName,
  readChecksum,
  readLengthPrefix,
} from '../../../storage/log/segment-format.js';
import { decodeMetadata, META_FILE } from '../../../storage/meta/raft-meta.js';
import type { RaftMetadata } from '../../../storage/types.js';
import type { SimDisk } from './sim-disk.js';
import { SimInode } from './sim-inode.js';
import { SimFolder, type SimNode } from './sim-tree.js';

const NO_METADATA: RaftMetadata = { term: 0, votedFor: undefined };
/** The tag of `term`, the first field of a log entry. */
const TERM_TAG = 0x08;

/** The records in the durable bytes of a segment file. Each byte is parsed once. */
class DurableSegment {
  readonly name: string;
  readonly file: SimInode;
  readonly #startIndex: number;
  readonly #terms: number[] = [];
  /** Where each record ends. */
  readonly #ends: number[] = [];

  constructor(name: string, file: SimInode, startIndex: number) {
    this.name = name;
    this.file = file;
    this.#startIndex = startIndex;
  }

  termAt(index: number): number | undefined {
    const changedFrom = this.file.takeDurableChange();
    while ((this.#ends.at(-1) ?? 0) > changedFrom) {
      this.#ends.pop();
      this.#terms.pop();
    }
    const at = index - this.#startIndex;
    if (at >= this.#terms.length) this.#parse();
    return this.#terms[at];
  }

  #parse(): void {
    const bytes = this.file.durable;
    for (let at = this.#ends.at(-1) ?? HEADER_BYTES; ; ) {
      const length = readLengthPrefix(bytes, at);
      if (length.kind !== 'ok' || length.value <= 0) return;
      const body = at + length.sizeBytes;
      const end = body + length.value;
      if (end + CHECKSUM_BYTES > bytes.length) return;
      if (crc32c(bytes, at, end) !== readChecksum(bytes, end)) return;
      const term = bytes[body] === TERM_TAG ? readLengthPrefix(bytes, body + 1) : undefined;
      at = end + CHECKSUM_BYTES;
      this.#terms.push(term?.kind === 'ok' ? term.value : 0);
      this.#ends.push(at);
    }
  }
}

/**
 * The term, vote and log of a member that would survive any power failure. Read from the fsynced
 * names and bytes of the simulated disk, never from the server.
 */
export class DurableState {
  readonly #disk: SimDisk;
  readonly #directory: string;
  readonly #segments = new WeakMap<SimInode, DurableSegment>();
  /** Where the last entry was found; the next one is most likely there too. */
  #recent: DurableSegment | undefined;
  #metadataFile: SimInode | undefined;
  #metadata = NO_METADATA;

  /** `directory` is the `current` directory of the group. */
  constructor(disk: SimDisk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  get metadata(): RaftMetadata {
    const file = this.#names?.get(META_FILE);
    if (!(file instanceof SimInode) || file.durable.length === 0) return NO_METADATA;
    // The file is replaced as a whole, never changed.
    if (file !== this.#metadataFile) {
      this.#metadata = decodeMetadata(META_FILE, file.durable);
      this.#metadataFile = file;
    }
    return this.#metadata;
  }

  /** The term of the durable entry at `index`; undefined if there is none. */
  termAt(index: number): number | undefined {
    const names = this.#names;
    if (names === undefined) return undefined;
    const recent = this.#recent;
    if (recent !== undefined && names.get(recent.name) === recent.file) {
      const term = recent.termAt(index);
      if (term !== undefined) return term;
    }
    for (const [name, file] of names) {
      const segment = this.#segmentOf(name, file);
      const term = segment?.termAt(index);
      if (term === undefined) continue;
      this.#recent = segment;
      return term;
    }
    return undefined;
  }

  /** Whether the name and the whole content of a file survive a power failure. */
  hasFile(path: string): boolean {
    const { tree } = this.#disk;
    const node = tree.find(path);
    if (node === undefined || node !== tree.findDurable(path)) return false;
    return !(node instanceof SimInode) || node.isFullyDurable;
  }

  get #names(): ReadonlyMap<string, SimNode> | undefined {
    const folder = this.#disk.tree.findDurable(this.#directory);
    return folder instanceof SimFolder ? folder.durable : undefined;
  }

  #segmentOf(name: string, file: SimNode): DurableSegment | undefined {
    if (!(file instanceof SimInode) || !name.startsWith('log_')) return undefined;
    let segment = this.#segments.get(file);
    if (segment?.name === name) return segment;
    const parsed = parseSegmentName(name);
    if (parsed === undefined) return undefined;
    segment = new DurableSegment(name, file, parsed.startIndex);
    this.#segments.set(file, segment);
    return segment;
  }
}
