/** Reads the intact blocks of one of LevelDB's tables, and names the keys that the others had. */
import { crc32c } from '../../../model/crc.js';
import type { DamagedFiles } from '../../salvage/damaged-files.js';
import { END, firstWhere, type Layer, type Stretch, type Version } from '../../salvage/layers.js';
import { ByteReader, MalformedFile, masked, unlessMalformed } from './bytes.js';
import {
  entriesOf,
  FOOTER_BYTES,
  type Handle,
  handleOf,
  indexesOf,
  TRAILER_BYTES,
} from './table-file.js';

/** The sequence number and the type, which follow each key. */
const TAG_BYTES = 8;
/** A restore keeps so much of each table in memory that has the present key. */
const WINDOW_BYTES = 128 * 1024;
/** Four usual blocks. The search for an intact one takes the square of this. */
const SEARCH_BYTES = 16 * 1024;

interface DataBlock {
  /** Undefined for the rest of a table whose blocks cannot be found. */
  readonly handle: Handle | undefined;
  /** No key of the block is above it, and no key of the next block is below. */
  readonly bound: Buffer;
}

export interface TableFacts {
  readonly path: string;
  readonly sizeBytes: number;
  readonly rank: number;
  readonly from: string;
  readonly end: string;
}

export class DamagedTable implements Layer {
  readonly rank: number;
  readonly from: string;
  readonly end: string;
  readonly #files: DamagedFiles;
  readonly #table: TableFacts;
  #blocks: readonly DataBlock[] | undefined;

  constructor(files: DamagedFiles, table: TableFacts) {
    this.#files = files;
    this.#table = table;
    this.rank = table.rank;
    this.from = table.from;
    this.end = table.end;
  }

  /** A table that no manifest describes. Its own blocks give its range of keys. */
  static async unlisted(files: DamagedFiles, path: string): Promise<DamagedTable> {
    const facts = { path, sizeBytes: await files.sizeOf(path), rank: 0, from: '', end: END };
    const table = new DamagedTable(files, facts);
    const [from = ''] = (await table.read('')).versions[0] ?? [];
    const blocks = table.#blocks ?? [];
    const [last] = (await table.#load(blocks, Math.max(0, blocks.length - 1))).slice(-1);
    const end = last?.length ? `${last.at(-1)?.[0]}\0` : END;
    return new DamagedTable(files, { ...facts, from, end });
  }

  release(): void {
    this.#blocks = undefined;
  }

  async read(from: string): Promise<Stretch> {
    this.#blocks ??= (await this.#readIndex()) ?? (await this.#searchBlocks());
    const [blocks, wanted] = [this.#blocks, Buffer.from(from)];
    let isGap = false;
    for (
      let at = firstWhere(blocks, ({ bound }) => bound.compare(wanted) >= 0);
      at < blocks.length;
    ) {
      const versions: Version[] = [];
      for (const block of await this.#load(blocks, at)) {
        const [first] = block?.[0] ?? [];
        if (isGap && first !== undefined) {
          // The newest version of that key may have been the last entry of the damaged block.
          const isSplit = blocks[at - 1]?.bound.equals(Buffer.from(first));
          const end = isSplit ? `${first}\0` : first;
          if (end > from) return { versions: [], end, isGap };
        }
        if (block === undefined && versions.length > 0) break;
        isGap = block === undefined;
        for (const version of block ?? []) if (version[0] >= from) versions.push(version);
        at++;
      }
      if (versions.length > 0) return { versions, end: `${versions.at(-1)?.[0]}\0`, isGap: false };
    }
    return { versions: [], end: END, isGap };
  }

  /** The versions in some blocks from this one on. Undefined for a damaged block. */
  async #load(blocks: readonly DataBlock[], first: number): Promise<(Version[] | undefined)[]> {
    const { path } = this.#table;
    const [start] = blocks[first]?.handle ?? [];
    if (start === undefined) return [undefined];
    const isBeyond = ({ handle }: DataBlock) => !handle || handle[0] >= start + WINDOW_BYTES;
    const window = blocks.slice(first, firstWhere(blocks, isBeyond));
    const handles = window.map(({ handle }) => handle as Handle);
    const bytes = await this.#files.read(path, start, handles.at(-1)?.[1] ?? start);
    return handles.map((handle) => {
      const versions = versionsOf(handle, bytes.subarray(handle[0] - start, handle[1] - start));
      if (!versions) this.#files.note(path, `fails the checksum of the block at byte ${handle[0]}`);
      return versions;
    });
  }

  async #readIndex(): Promise<DataBlock[] | undefined> {
    const { path, sizeBytes } = this.#table;
    const ending = await this.#files.read(path, Math.max(0, sizeBytes - FOOTER_BYTES), sizeBytes);
    const index = unlessMalformed(() => indexesOf(ending)[1]);
    if (index === undefined || index[1] > sizeBytes) return undefined;
    const bytes = await this.#files.read(path, ...index);
    return unlessMalformed(() =>
      [...entriesOf(index, bytes)].map(([key, value]) => ({
        handle: handleOf(new ByteReader(value)),
        bound: key.subarray(0, -TAG_BYTES),
      })),
    );
  }

  /** Without the index, each block's checksum shows where it ends. */
  async #searchBlocks(): Promise<DataBlock[]> {
    const { path } = this.#table;
    const bytes = await this.#files.readAll(path);
    this.#files.note(path, 'has lost the index of its blocks');
    const blocks: DataBlock[] = [];
    for (let at = 0, handle = nextBlock(bytes, 0); handle; handle = nextBlock(bytes, at)) {
      const versions = versionsOf(handle, bytes.subarray(...handle)) ?? [];
      const [first, last] = [versions[0]?.[0], versions.at(-1)?.[0]];
      if (first === undefined || last === undefined) break;
      if (handle[0] > at) blocks.push({ handle: [at, handle[0]], bound: Buffer.from(first) });
      blocks.push({ handle, bound: Buffer.from(last) });
      if (`${last}\0` === this.end) return blocks;
      at = handle[1];
    }
    return [...blocks, { handle: undefined, bound: Buffer.from(END) }];
  }
}

/** The block that begins here, or else the first one within `SEARCH_BYTES`. */
function nextBlock(bytes: Buffer, at: number): Handle | undefined {
  for (let start = at; start < Math.min(bytes.length, at + SEARCH_BYTES); start++) {
    const end = endOfBlock(start === at ? bytes : bytes.subarray(0, start + SEARCH_BYTES), start);
    if (end !== undefined) return [start, end];
  }
  return undefined;
}

function endOfBlock(bytes: Buffer, start: number): number | undefined {
  for (let [at, summed, crc] = [start, start, 0]; at + TRAILER_BYTES <= bytes.length; at++) {
    // The type of compression is 0 or 1, and no real checksum is likely to be 0.
    if ((bytes[at] as number) > 1 || bytes.readUInt32LE(at + 1) === 0) continue;
    crc = crc32c(bytes.subarray(summed, at + 1), crc);
    summed = at + 1;
    if (masked(crc) === bytes.readUInt32LE(summed)) return at + TRAILER_BYTES;
  }
  return undefined;
}

function versionsOf(handle: Handle, bytes: Buffer): Version[] | undefined {
  return unlessMalformed(() => {
    const versions: Version[] = [];
    for (const [key, value] of entriesOf(handle, bytes)) {
      const tag = key.length - TAG_BYTES;
      if (tag < 0) throw new MalformedFile('has a truncated key');
      const record = key[tag] === 0 ? undefined : value.toString();
      versions.push([key.toString('utf8', 0, tag), record, key.readUIntLE(tag + 1, 6)]);
    }
    return versions;
  });
}
