/**
 * The simulator's database engine. It is deterministic, and uses only the file system that it is
 * given. The rows are in memory, and in a file of checksummed batches. The file `head` names that
 * file and its committed size, so a torn batch is ignored and a truncated file is an error. A batch
 * is committed by the fsync of `head`, whose few bytes lie in one sector. A compaction moves all
 * rows to a table.
 *
 * The files are verified when the database opens, when they are compacted, and at each full scan.
 */

import { fail } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { VirtualFileSystem } from 'kontiki';
import sortedBtree from 'sorted-btree';
import { tryLink } from '../../rpc/file-system.js';
import { corruption } from '../records.js';
import type {
  Batch,
  DatabaseEngine,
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
}

type Change = [key: string, record?: string | null | undefined];

const CHECKSUM_DIGITS = 8;
const HEAD_CHARACTERS = 64;
const PAGE_CHARACTERS = 512 * 1024;

/**
 * The file of batches is rewritten when it has grown by `compactionBytes` and doubled. One in
 * `readsPerSeek` reads waits for the disk, so it is overtaken, and hangs or fails with that.
 */
export function simulatedEngine({
  compactionBytes = 64 * 1024,
  readsPerSeek = Number.POSITIVE_INFINITY,
} = {}): DatabaseEngine {
  return {
    async create(directory, fileSystem) {
      const rows = new SimulatedRows(directory, fileSystem, compactionBytes, readsPerSeek);
      await rows.create();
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

  async create(): Promise<void> {
    await this.#store('rows-0', 'wx', Buffer.alloc(0), 0);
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
      const { generation, sizeBytes } = this.#head;
      const bytes = line(JSON.stringify([...batch]));
      await this.#store(`rows-${generation}`, 'r+', bytes, sizeBytes);
      await this.#commit({ ...this.#head, sizeBytes: sizeBytes + bytes.length });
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
    const bytes = line(JSON.stringify(tree.toArray()));
    const [generation, outdated] = [head.generation + 1, filesOf(this.#head)];
    await this.#store(`rows-${generation}.table`, 'w', bytes, 0);
    await this.#store(`rows-${generation}`, 'w', Buffer.alloc(0), 0);
    await this.#fs.syncDirectory(this.#directory);
    await this.#commit({ generation, sizeBytes: 0, tableBytes: bytes.length });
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
    const [head] = (await this.#readLines('head', headLine(this.#head).length)) as [Head];
    const tree = newTree();
    for (const { name, sizeBytes } of filesOf(head)) {
      for (const batch of await this.#readLines(name, sizeBytes)) apply(tree, batch as Change[]);
    }
    return { head, tree };
  }

  async #readLines(name: string, sizeBytes: number): Promise<unknown[]> {
    const path = `${this.#directory}/${name}`;
    if (!(await this.#fs.exists(path))) throw corruption(this.#directory, `${name} is missing`);
    const bytes = Buffer.from(await this.#fs.readFile(path)).subarray(0, sizeBytes);
    const lines = bytes.toString().split('\n');
    if (bytes.length < sizeBytes || lines.pop() !== '') {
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

function filesOf({ generation, sizeBytes, tableBytes }: Head) {
  const log = { name: `rows-${generation}`, sizeBytes, isTable: false };
  const table = { name: `${log.name}.table`, sizeBytes: tableBytes, isTable: true };
  return generation === 0 ? [log] : [table, log];
}

/** The rows of a closed database, from the text of its files. */
export function rowsInFiles(textOf: (name: string) => string): StoredRow[] {
  const linesOf = (name: string) =>
    textOf(name)
      .split('\n')
      .slice(0, -1)
      .map((one) => JSON.parse(one.slice(CHECKSUM_DIGITS)));
  const tree = newTree();
  for (const { name } of filesOf(linesOf('head')[0])) {
    for (const batch of linesOf(name)) apply(tree, batch);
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
const headLine = (head: Head): Buffer => line(JSON.stringify(head).padEnd(HEAD_CHARACTERS));
