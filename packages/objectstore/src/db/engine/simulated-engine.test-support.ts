/**
 * The simulator's database engine. It is deterministic, and uses only the file system that it is
 * given. The rows are in memory, and in a file of checksummed batches. The file `head` names that
 * file and its committed size, so a torn batch is ignored and a truncated file is an error. A batch
 * is committed by the fsync of `head`, whose few bytes lie in one sector. A compaction moves all
 * rows to a table. With `hasWitness`, a table has small blocks, and a second file has the checksum
 * of each row, as in the production engine. Only `salvage` uses those checksums.
 *
 * The files are verified when the database opens, when they are compacted, and at each full scan.
 */

import { fail } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { VirtualFileSystem } from 'kontiki';
import sortedBtree from 'sorted-btree';
import { namesIn } from '../../common/files.js';
import { tryLink } from '../../rpc/file-system.js';
import { corruption } from '../records.js';
import type { DamagedFiles } from '../salvage/damaged-files.js';
import {
  type DatabaseFiles,
  END,
  gapLayer,
  type Layer,
  layerOf,
  type StoreFiles,
} from '../salvage/layers.js';
import { witnessBatchOf } from './level/witnessed-rows.js';
import type {
  Batch,
  InstanceEngine,
  StoredPage,
  StoredRange,
  StoredRow,
  StoredRows,
  StoredSnapshot,
} from './types.js';

const Tree = sortedBtree.default<string, string>;
type Tree = InstanceType<typeof Tree>;
const newTree = (): Tree => new Tree(undefined, (a, b) => (a < b ? -1 : a > b ? 1 : 0));

interface Head {
  readonly generation: number;
  readonly sizeBytes: number;
  readonly tableBytes: number;
  /** The same two sizes of the witness. */
  readonly witness?: readonly [sizeBytes: number, tableBytes: number];
}

type Change = [key: string, record?: string | null | undefined];

const WITNESS = '.witness';
const CHECKSUM_DIGITS = 8;
const HEAD_CHARACTERS = 64;
const WITNESSED_HEAD_CHARACTERS = 96;
const BLOCK_ROWS = 4;
const PAGE_CHARACTERS = 512 * 1024;

/**
 * The file of batches is rewritten when it has grown by `compactionBytes` and doubled. One in
 * `readsPerSeek` reads waits for the disk, so it is overtaken, and hangs or fails with that.
 */
export function simulatedEngine({
  compactionBytes = 64 * 1024,
  readsPerSeek = Number.POSITIVE_INFINITY,
  hasWitness = false,
} = {}): InstanceEngine {
  return {
    salvage,
    async create(directory, fileSystem) {
      const rows = new SimulatedRows(directory, fileSystem, compactionBytes, readsPerSeek);
      await rows.create(hasWitness);
      return rows;
    },
    async open(directory, fileSystem) {
      const rows = new SimulatedRows(directory, fileSystem, compactionBytes, readsPerSeek);
      await rows.load();
      return rows;
    },
  };
}

/** All durable rows of a database of this engine, without any use of its disk. */
export function everyRowOf(rows: StoredRows): StoredRow[] {
  return (rows as SimulatedRows).all;
}

/** One of them. */
export function recordOf(rows: StoredRows, key: string): string | undefined {
  return (rows as SimulatedRows).get(key);
}

class SimulatedRows implements StoredRows {
  readonly #directory: string;
  readonly #fs: VirtualFileSystem;
  readonly #compactionBytes: number;
  readonly #readsPerSeek: number;
  #reads = 0;
  #tree = newTree();
  #head: Head = { generation: 0, sizeBytes: 0, tableBytes: 0 };
  #lastUse: Promise<unknown> = Promise.resolve();

  constructor(
    directory: string,
    fs: VirtualFileSystem,
    compactionBytes: number,
    readsPerSeek: number,
  ) {
    this.#readsPerSeek = readsPerSeek;
    this.#directory = directory;
    this.#fs = fs;
    this.#compactionBytes = compactionBytes;
  }

  async create(hasWitness: boolean): Promise<void> {
    if (hasWitness) this.#head = { ...this.#head, witness: [0, 0] };
    for (const { name } of filesOf(this.#head)) await this.#store(name, 'wx', Buffer.alloc(0), 0);
    await this.#store('head', 'wx', headLine(this.#head), 0);
    await this.#fs.syncDirectory(this.#directory);
  }

  async load(): Promise<void> {
    ({ head: this.#head, tree: this.#tree } = await this.#readFiles());
    // A process may have died between the write of the head and its fsync.
    await this.#commit(this.#head);
    for (const { name } of await this.#fs.list(this.#directory)) {
      if (!name.startsWith('rows-') || filesOf(this.#head).some((file) => file.name === name))
        continue;
      await this.#fs.unlink(`${this.#directory}/${name}`);
    }
  }

  get all(): StoredRow[] {
    return this.#tree.toArray();
  }

  get(key: string): string | undefined {
    return this.#tree.get(key);
  }

  snapshot(): StoredSnapshot {
    let tree: Tree | undefined = this.#tree.clone();
    const open = (): Tree => tree ?? fail('a snapshot is used after its close');
    return {
      getMany: (keys) => this.#seek().then(() => keys.map((key) => open().get(key))),
      scan: (range, count) => this.#seek().then(() => this.#scan(open(), range, count)),
      async close() {
        open();
        tree = undefined;
      },
    };
  }

  write(batch: Batch): Promise<void> {
    return this.#exclusively(async () => {
      const { generation, sizeBytes, witness } = this.#head;
      const bytes = line(JSON.stringify([...batch]));
      await this.#store(`rows-${generation}`, 'r+', bytes, sizeBytes);
      let head = { ...this.#head, sizeBytes: sizeBytes + bytes.length };
      if (witness !== undefined) {
        const seen = line(JSON.stringify([...witnessBatchOf(batch)]));
        await this.#store(`rows-${generation}${WITNESS}`, 'r+', seen, witness[0]);
        head = { ...head, witness: [witness[0] + seen.length, witness[1]] };
      }
      await this.#commit(head);
      apply(this.#tree, batch);
      if (this.#head.sizeBytes > this.#head.tableBytes + this.#compactionBytes) {
        await this.#compact();
      }
    });
  }

  /** They stand for all its files, and are so large that the copies share the reads. */
  async tables() {
    return ['', 'c', 'k', 'o'].map((name) => ({ name, sizeBytes: 2 ** 26, firstKey: name }));
  }

  async verify(name: string): Promise<void> {
    if (name.length !== 1) await this.#exclusively(() => this.#readFiles());
  }

  checkpoint() {
    return this.#exclusively(async () => {
      const [fs, folder] = [this.#fs, `${this.#directory}/checkpoint`];
      await this.#readFiles();
      await fs.removeTree(folder);
      await fs.mkdir(folder, { recursive: false });
      for (const { name } of filesOf(this.#head)) {
        if (!(await tryLink(fs, `${this.#directory}/${name}`, `${folder}/${name}`))) return [];
      }
      const head = headLine(this.#head);
      await this.#store('checkpoint/head', 'wx', head, 0);
      return [...filesOf(this.#head), { name: 'head', sizeBytes: head.length, isTable: false }];
    });
  }

  async verifyCheckpoint(): Promise<boolean> {
    return false;
  }

  async close(): Promise<void> {
    await this.#lastUse;
  }

  async #seek(): Promise<void> {
    if (++this.#reads % this.#readsPerSeek === 0) await this.#fs.exists(`${this.#directory}/head`);
  }

  async #scan(tree: Tree, range: StoredRange, count: number): Promise<StoredPage> {
    if (range.isBulk && range.from === '') await this.#exclusively(() => this.#readFiles());
    const rows: StoredRow[] = [];
    let size = 0;
    for (const [key, record] of tree.entries(range.from)) {
      if (key >= range.end) break;
      size += key.length + record.length;
      const isFull = rows.push([key, record]) >= count || size >= PAGE_CHARACTERS;
      if (isFull) return { rows, isLast: false };
    }
    return { rows, isLast: true };
  }

  async #compact(): Promise<void> {
    const { tree, head } = await this.#readFiles();
    const rows = tree.toArray();
    const bytes = head.witness ? blocksOf(rows) : line(JSON.stringify(rows));
    const seen = head.witness && blocksOf([...witnessBatchOf(rows)]);
    const [generation, outdated] = [head.generation + 1, filesOf(this.#head)];
    await this.#store(`rows-${generation}.table`, 'w', bytes, 0);
    await this.#store(`rows-${generation}`, 'w', Buffer.alloc(0), 0);
    if (seen !== undefined) {
      await this.#store(`rows-${generation}${WITNESS}.table`, 'w', seen, 0);
      await this.#store(`rows-${generation}${WITNESS}`, 'w', Buffer.alloc(0), 0);
    }
    await this.#fs.syncDirectory(this.#directory);
    const witness = seen && { witness: [0, seen.length] as const };
    await this.#commit({ generation, sizeBytes: 0, tableBytes: bytes.length, ...witness });
    for (const { name } of outdated) await this.#fs.unlink(`${this.#directory}/${name}`);
  }

  async #commit(head: Head): Promise<void> {
    await this.#store('head', 'r+', headLine(head), 0);
    this.#head = head;
  }

  async #store(name: string, flags: string, bytes: Buffer, position: number): Promise<void> {
    const file = await this.#fs.open(`${this.#directory}/${name}`, flags);
    try {
      if (bytes.length > 0) await file.writev([bytes], position);
      await file.datasync();
    } finally {
      await file.close();
    }
  }

  async #readFiles(): Promise<{ head: Head; tree: Tree }> {
    const [head] = (await this.#readLines('head')) as [Head?];
    if (head === undefined) throw corruption(this.#directory, 'head is truncated');
    const tree = newTree();
    for (const { name, sizeBytes } of filesOf(head)) {
      const batches = (await this.#readLines(name, sizeBytes)) as Change[][];
      for (const batch of name.includes(WITNESS) ? [] : batches) apply(tree, batch);
    }
    return { head, tree };
  }

  async #readLines(name: string, sizeBytes?: number): Promise<unknown[]> {
    const path = `${this.#directory}/${name}`;
    if (!(await this.#fs.exists(path))) throw corruption(this.#directory, `${name} is missing`);
    const bytes = Buffer.from(await this.#fs.readFile(path)).subarray(0, sizeBytes);
    const lines = bytes.toString().split('\n');
    if (bytes.length < (sizeBytes ?? 0) || lines.pop() !== '') {
      throw corruption(this.#directory, `${name} is truncated`);
    }
    return lines.map((one) => {
      const text = one.slice(CHECKSUM_DIGITS);
      if (one.startsWith(checksumOf(text))) return JSON.parse(text);
      throw corruption(this.#directory, `${name} fails its checksum`);
    });
  }

  #exclusively<Result>(use: () => Promise<Result>): Promise<Result> {
    const result = this.#lastUse.then(use);
    // The caller gets the failure.
    this.#lastUse = result.catch(() => undefined);
    return result;
  }
}

function filesOf({ generation, sizeBytes, tableBytes, witness }: Head) {
  const pair = (name: string, logBytes: number, ownTableBytes: number) => {
    const log = { name, sizeBytes: logBytes, isTable: false };
    const table = { name: `${name}.table`, sizeBytes: ownTableBytes, isTable: true };
    return generation === 0 ? [log] : [table, log];
  };
  const name = `rows-${generation}`;
  return [
    ...pair(name, sizeBytes, tableBytes),
    ...(witness ? pair(name + WITNESS, ...witness) : []),
  ];
}

function blocksOf(rows: readonly Change[]): Buffer {
  const blocks: Buffer[] = [];
  for (let at = 0; at < rows.length; at += BLOCK_ROWS) {
    blocks.push(line(JSON.stringify(rows.slice(at, at + BLOCK_ROWS))));
  }
  return Buffer.concat(blocks);
}

/** The content of each intact line, and undefined in place of any others. */
export function salvageLines(bytes: Buffer): unknown[] {
  // A bad sector may have taken the end of the line before.
  const lines = bytes.toString().split(/\n|\0(?!\0)/);
  if (lines.at(-1) === '') lines.pop();
  return lines.map((one) => {
    const text = one.slice(CHECKSUM_DIGITS);
    return one.startsWith(checksumOf(text)) ? JSON.parse(text) : undefined;
  });
}

/**
 * The generation whose files have the rows. A crash can leave two: a compaction may not have been
 * committed, or its removal of the former files may not be durable. If the head is lost, this is
 * the latest generation that has a batch, or else the latest one.
 */
export function generationInUse(
  head: unknown,
  names: readonly string[],
  isEmpty: (name: string) => boolean,
): number {
  if (head !== undefined) return (head as Head).generation;
  const generations = names
    .flatMap((name) => /^rows-(\d+)$/.exec(name)?.[1] ?? [])
    .map(Number)
    .filter((one) => one === 0 || names.includes(`rows-${one}.table`))
    .sort((a, b) => b - a);
  return generations.find((one) => !isEmpty(`rows-${one}`)) ?? generations[0] ?? 0;
}

async function salvage(directory: string, files: DamagedFiles): Promise<DatabaseFiles> {
  const linesOf = async (name: string, sizeBytes?: number) => {
    const path = `${directory}/${name}`;
    const lines = salvageLines(await files.read(path, 0, sizeBytes ?? (await files.sizeOf(path))));
    if (lines.includes(undefined)) files.note(path, 'fails its checksum');
    return lines;
  };
  const [head] = (await linesOf('head')) as [Head?];
  const names = await namesIn(files.fs, directory);
  const empty = new Set<string>();
  for (const name of head === undefined ? names.filter((one) => /^rows-\d+$/.test(one)) : []) {
    if ((await files.sizeOf(`${directory}/${name}`)) === 0) empty.add(name);
  }
  const generation = generationInUse(head, names, (name) => empty.has(name));
  const storeOf = async (
    name: string,
    sizes: readonly (number | undefined)[],
  ): Promise<StoreFiles> => {
    const batchesOf = async (...file: Parameters<typeof linesOf>) =>
      (await linesOf(...file)).map((one) => {
        const changes = (one as Change[] | undefined)?.map(
          ([key, row]) => [key, row ?? undefined] as const,
        );
        return changes && new Map(changes);
      });
    const blocks = generation === 0 ? [] : await batchesOf(`${name}.table`, sizes[1]);
    const tables: Layer[] = generation > 0 && blocks.length === 0 ? [gapLayer(0)] : [];
    let from = '';
    for (const [n, block] of blocks.entries()) {
      const [next = END] = blocks.slice(n).find(Boolean)?.keys() ?? [];
      const end = block ? `${[...block.keys()].at(-1)}\0` : next;
      if (from < end)
        tables.push(block ? { ...layerOf(0, block), from, end } : gapLayer(0, from, end));
      from = end;
    }
    const isMissing = !names.includes(name);
    return { tables, batches: isMissing ? [undefined] : await batchesOf(name, sizes[0]) };
  };
  const name = `rows-${generation}`;
  const rows = await storeOf(name, [head?.sizeBytes, head?.tableBytes]);
  if (!names.includes(name + WITNESS)) return { rows };
  return { rows, witness: await storeOf(name + WITNESS, head?.witness ?? []) };
}

/**
 * The rows of a closed database, from the bytes of its files. A crash may have left a last batch
 * that is `written`, and not `committed` by the head.
 */
export function rowsInFiles(
  bytesOf: (name: string) => Uint8Array,
  batches: 'written' | 'committed' = 'written',
): StoredRow[] {
  const linesOf = (name: string, sizeBytes?: number) =>
    Buffer.from(bytesOf(name).subarray(0, batches === 'committed' ? sizeBytes : undefined))
      .toString()
      .split('\n')
      .slice(0, -1)
      .map((one) => JSON.parse(one.slice(CHECKSUM_DIGITS)));
  const tree = newTree();
  for (const { name, sizeBytes } of filesOf({ ...linesOf('head')[0], witness: undefined })) {
    for (const batch of linesOf(name, sizeBytes)) apply(tree, batch);
  }
  return tree.toArray();
}

function apply(tree: Tree, changes: Iterable<Change>): void {
  for (const [key, record] of changes) {
    if (typeof record === 'string') tree.set(key, record);
    else tree.delete(key);
  }
}

function checksumOf(text: string): string {
  return createHash('sha1').update(text).digest('hex').slice(0, CHECKSUM_DIGITS);
}

const line = (text: string): Buffer => Buffer.from(`${checksumOf(text)}${text}\n`);
const headLine = (head: Head): Buffer =>
  line(JSON.stringify(head).padEnd(head.witness ? WITNESSED_HEAD_CHARACTERS : HEAD_CHARACTERS));
