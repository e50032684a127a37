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
import type { VirtualFileSystem } from 'kontiki';
import { tryLink } from '../../rpc/file-system.js';
import { corruption } from '../records.js';
import { witnessBatchOf } from './level/witnessed-rows.js';
import {
  apply,
  blocksOf,
  CHECKSUM_DIGITS,
  type Change,
  checksumOf,
  filesOf,
  type Head,
  headLine,
  line,
  newTree,
  type Tree,
  WITNESS,
} from './simulated-files.test-support.js';
import { salvage } from './simulated-salvage.test-support.js';
import type {
  Batch,
  InstanceEngine,
  StoredPage,
  StoredRange,
  StoredRow,
  StoredRows,
  StoredSnapshot,
} from './types.js';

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
