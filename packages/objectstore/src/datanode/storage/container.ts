import { Semaphore } from 'kontiki/internal';
import { numberKey, numberOfKey } from '../../db/keys.js';
import type { Table, Transaction } from '../../db/types.js';
import type { Chunk } from '../../model/checksums.js';
import type { Environment } from '../environment.js';
import { ContainerState } from './container-state.js';
import { OpenBlock } from './open-block.js';
import { RECORD_HEADER_BYTES } from './pack-records.js';
import { Packs } from './packs.js';
import {
  BLOCKS,
  type Block,
  type ContainerRow,
  fromBlockRow,
  keyOf,
  PACKS,
  TOMBSTONE,
  toBlockRow,
} from './rows.js';

/** What a container tells its store. */
export interface ContainerListener {
  changed(container: Container, before: ContainerRow): void;
  syncLater(container: Container, path: string | undefined): void;
}

/** A block, `deleted` while its tombstone exists, or undefined. */
export type Found = Block | 'deleted' | undefined;

const wholeBytesOf = (found: Found): number =>
  typeof found === 'object' ? (found.whole?.length ?? 0) : 0;

const PAGE_ROWS = 256;
const LOCAL_ID_AT = numberKey(0).length;

/** Ids are consecutive, so their plain sums would often be equal. */
export function hashOf(localId: number): number {
  const mixed = Math.imul((localId >>> 0) ^ Math.floor(localId / 2 ** 32), 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> 0;
}

/** Adds the record of a block to the live bytes of its pack, or takes it away. */
export function countRecord(tx: Transaction, containerId: number, block: Block, sign: 1 | -1) {
  const { localId, length, record } = block;
  if (record === undefined) return;
  const key = keyOf(containerId, record[0]);
  const [liveBytes, min, max] = tx.get(PACKS, key) ?? [0, localId, localId];
  const left = liveBytes + sign * (RECORD_HEADER_BYTES + length);
  if (left <= 0) tx.delete(PACKS, key);
  else tx.put(PACKS, key, [left, Math.min(min, localId), Math.max(max, localId)]);
}

/** One replica or shard on this node: the rows of its blocks, and the writes in flight. */
export class Container extends ContainerState {
  /** Resolves when its row and directory are durable. */
  ready: Promise<void> = Promise.resolve();
  /** By local id. */
  readonly openBlocks = new Map<number, OpenBlock>();
  /** Leader: the small blocks that are logged and not applied, by local id. */
  readonly proposed = new Map<number, Chunk>();
  /** Leader: the blocks whose finalization is logged and not applied. */
  readonly finalizing = new Set<number>();
  /** Of a shard: the segments of pieces that are being written. */
  readonly pieceWrites = new Set<Promise<unknown>>();
  /** Its close is logged and not applied, or waits for `pieceWrites`. */
  isClosing = false;
  /** Counts the fsyncs of `syncLater` that have failed, and the packs that vanished in use. */
  lostWrites = 0;
  /** Whether its packs may have records of unapplied log entries that are not staged. */
  needsRecovery = false;
  readonly #listener: ContainerListener;
  readonly #maintenance = new Semaphore(1);
  #packs: Packs | undefined;

  constructor(
    environment: Environment,
    listener: ContainerListener,
    id: number,
    row: ContainerRow,
  ) {
    super(environment, id, row);
    this.#listener = listener;
  }

  get packs(): Packs {
    this.#packs ??= new Packs(this.environment, this);
    return this.#packs;
  }

  /** Has the files that it has now, and that no row names, set aside instead of removed. */
  async distrustRows(): Promise<void> {
    this.markIncompleteRows((await this.packs.list()).at(-1) ?? 0);
  }

  /** Runs deletions, compaction and copies one at a time. */
  exclusive<Result>(task: () => Promise<Result>): Promise<Result> {
    return this.#maintenance.run(task);
  }

  /** Has a file, or with no path the directory, fsynced before the next flush of the index. */
  syncLater(path?: string): void {
    this.#listener.syncLater(this, path);
  }

  /** Resolves when no write to its files is pending. */
  async settled(): Promise<void> {
    const blocks = [...this.openBlocks.values()].map((block) => block.settled());
    await Promise.allSettled([this.ready, this.#packs?.settled(), ...blocks, ...this.pieceWrites]);
  }

  openBlock(localId: number): OpenBlock {
    const block = this.openBlocks.get(localId) ?? new OpenBlock(this.environment, this, localId);
    this.openBlocks.set(localId, block);
    return block;
  }

  blockPath(localId: number): string {
    return `${this.directory}/${localId}.block`;
  }

  find(localId: number): Found {
    const row = this.environment.index.get(BLOCKS, keyOf(this.id, localId));
    if (row === undefined) return undefined;
    return row === TOMBSTONE ? 'deleted' : fromBlockRow(localId, row);
  }

  /** Its blocks from a local id on, in pages. A page may be outdated by the time it is used. */
  async *blocks(from = 0, pageRows = PAGE_ROWS): AsyncGenerator<Block[], void> {
    for await (const rows of this.#pages(BLOCKS, from, pageRows)) {
      yield rows.flatMap(([id, row]) => (row === TOMBSTONE ? [] : [fromBlockRow(id, row)]));
    }
  }

  /** Replaces what `find` has just returned for a local id, and keeps the totals. */
  replace(tx: Transaction, localId: number, [before, after]: readonly [Found, Found]): void {
    const key = keyOf(this.id, localId);
    if (after === undefined) tx.delete(BLOCKS, key);
    else tx.put(BLOCKS, key, after === 'deleted' ? TOMBSTONE : toBlockRow(after));
    let { usedBytes, blockCount } = this.row;
    if (typeof before === 'object') {
      usedBytes -= before.length;
      blockCount--;
      countRecord(tx, this.id, before, -1);
    }
    if (typeof after === 'object') {
      usedBytes += after.length;
      blockCount++;
      countRecord(tx, this.id, after, 1);
    }
    const added = blockCount - this.row.blockCount;
    const sum = this.row.idSum;
    const idSum = sum === undefined ? undefined : (sum + added * hashOf(localId)) >>> 0;
    const totals: Partial<ContainerRow> = { usedBytes, blockCount, idSum };
    if (this.row.shard !== undefined) {
      const wholeBytes = (this.row.wholeBytes ?? 0) + wholeBytesOf(after) - wholeBytesOf(before);
      Object.assign(totals, { wholeBytes });
    }
    this.update(totals, tx);
  }

  /** Deletes the rows of its blocks and packs, or only the tombstones. */
  async clearRows(which: 'all' | 'tombstones'): Promise<void> {
    const { index, signal } = this.environment;
    const tables: Table<unknown>[] = which === 'all' ? [BLOCKS, PACKS] : [BLOCKS];
    for (const rows of tables) {
      for await (const page of this.#pages(rows, 0, PAGE_ROWS)) {
        signal.throwIfAborted();
        const doomed = page.filter(([, row]) => which === 'all' || row === TOMBSTONE);
        index.write((tx) => {
          for (const [id] of doomed) tx.delete(rows, keyOf(this.id, id));
        });
        await index.capacity();
      }
    }
    if (which === 'tombstones') return;
    this.openBlocks.clear();
    this.update({ usedBytes: 0, blockCount: 0, idSum: 0, wholeBytes: undefined });
  }

  protected onChange(before: ContainerRow): void {
    this.#listener.changed(this, before);
  }

  protected onPlaced(): void {
    this.#packs = undefined;
  }

  async *#pages<Row>(
    rows: Table<Row>,
    first: number,
    pageRows: number,
  ): AsyncGenerator<(readonly [number, Row])[], void> {
    const prefix = numberKey(this.id);
    for (let from: string | undefined = keyOf(this.id, first); from !== undefined; ) {
      const range = { prefix, from };
      const page: (readonly [string, Row])[] = await this.environment.index.read((reader) =>
        reader.scan(rows, range).take(pageRows),
      );
      yield page.map(([key, row]) => [numberOfKey(key, LOCAL_ID_AT), row] as const);
      from = page.length < pageRows ? undefined : `${page.at(-1)?.[0]}\0`;
    }
  }
}
