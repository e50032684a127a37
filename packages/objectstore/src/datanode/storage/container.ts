import { InFlightMap, Semaphore } from 'kontiki/internal';
import { loopSize } from '../../common/loop-size.js';
import { numberKey, numberOfKey } from '../../db/keys.js';
import type { Table, Transaction } from '../../db/types.js';
import type { Chunk } from '../../model/checksums.js';
import type { Environment } from '../environment.js';
import { type ContainerRows, heldRowsOf, replaceBlock } from './block-rows.js';
import { ContainerState } from './container-state.js';
import { OpenBlock } from './open-block.js';
import { Packs } from './packs.js';
import {
  BLOCKS,
  type Block,
  type ContainerRow,
  type Found,
  fromBlockRow,
  keyOf,
  PACKS,
  type PackPosition,
  TOMBSTONE,
} from './rows.js';

/** What a container tells the set that it belongs to. */
export interface ContainerListener {
  changed(container: Container, before: ContainerRow): void;
  placed(container: Container): void;
  syncLater(container: Container, path: string | undefined): void;
}

/** The number of a commit, and where a startup must look for the records of later ones. */
type Commit = Pick<ContainerRow, 'commitSequenceId' | 'recoverFrom' | 'unindexedFrom'>;

const PAGE_ROWS = loopSize(256, 3);

/** The SCM closes a container by its live blocks, which may stay few while keys are overwritten. */
const MAX_TOMBSTONES = loopSize(50_000, 50);

const READY = Promise.resolve();

/** A node may have a million closed containers, which do without these collections. */
class InFlight {
  readonly openBlocks = new Map<number, OpenBlock>();
  readonly proposed = new InFlightMap<number, Chunk>();
  readonly finalizing = new Set<number>();
  readonly pieceWrites = new Set<Promise<unknown>>();
}

/** One replica or shard on this node: the rows of its blocks, and the writes in flight. */
export class Container extends ContainerState {
  /** Resolves when its row and directory are durable. */
  ready: Promise<void> = READY;
  /**
   * If deletions are all that has changed since its last cleanup: the packs that they have touched.
   */
  shrunkPacks: readonly number[] | undefined;
  /** Its close is logged and not applied, or waits for `pieceWrites`. */
  isClosing = false;
  /** Counts the fsyncs of `syncLater` that have failed, and the packs that vanished in use. */
  lostWrites = 0;
  /** Whether its packs may have records of unapplied log entries that are not staged. */
  needsRecovery = false;
  readonly #listener: ContainerListener;
  #maintenance: { readonly turns: Semaphore; users: number } | undefined;
  #inFlight: InFlight | undefined;
  #packs: Packs | undefined;
  /** False while it is certain that there are none, because this process has seen every row. */
  #mayHaveTombstones = true;
  /** Present while it is open, and while a step holds some of its rows. */
  #held: { readonly rows: ContainerRows; users: number } | undefined;

  constructor(
    environment: Environment,
    listener: ContainerListener,
    id: number,
    row: ContainerRow,
  ) {
    super(environment, id, row);
    this.#listener = listener;
    if (row.state !== 'open') return;
    this.#mayHaveTombstones = false;
    this.#held = { rows: this.#rows, users: 0 };
    // A piece never grows, so its write asks only whether its id is taken.
    this.#rows.blocks.beginResidence(row.shard === undefined ? 'rows' : 'ids');
    this.#rows.packs.beginResidence('rows');
  }

  /** At a start, before anything uses it. A start closes each shard, which then needs no rows. */
  async loadIfOpen(): Promise<void> {
    this.#mayHaveTombstones = true;
    for (const rows of Object.values(this.#rows)) {
      if (this.row.state === 'open' && this.row.shard === undefined) await rows.loadResident();
      else rows.endResidence();
    }
  }

  /** By local id. */
  get openBlocks(): InFlight['openBlocks'] {
    return this.#writes.openBlocks;
  }

  /** Leader: the small blocks that are logged and not applied, by local id. */
  get proposed(): InFlight['proposed'] {
    return this.#writes.proposed;
  }

  /** Leader: the blocks whose finalization is logged and not applied. */
  get finalizing(): InFlight['finalizing'] {
    return this.#writes.finalizing;
  }

  /** Of a shard: the segments of pieces that are being written. */
  get pieceWrites(): InFlight['pieceWrites'] {
    return this.#writes.pieceWrites;
  }

  get #writes(): InFlight {
    this.#inFlight ??= new InFlight();
    return this.#inFlight;
  }

  /** Not to be kept across a wait, except within `withBlocks`. */
  get #rows(): ContainerRows {
    return this.#held?.rows ?? heldRowsOf(this.environment.index, this.id);
  }

  get packs(): Packs {
    this.#packs ??= new Packs(this.environment, this);
    return this.#packs;
  }

  /** Its disk has been away, so nothing that this process knows of its files still holds. */
  forgetFiles(): void {
    for (const block of this.#inFlight?.openBlocks.values() ?? []) block.forget();
    this.#inFlight?.openBlocks.clear();
    this.ready = READY;
    this.needsRecovery = this.row.shard === undefined;
  }

  /** Has the files that it has now, and that no row names, set aside instead of removed. */
  async distrustRows(): Promise<void> {
    this.markIncompleteRows((await this.packs.list()).at(-1) ?? 0);
  }

  /** Runs deletions, compaction and copies one at a time. */
  async exclusive<Result>(task: () => Promise<Result>): Promise<Result> {
    this.#maintenance ??= { turns: new Semaphore(1), users: 0 };
    const maintenance = this.#maintenance;
    maintenance.users++;
    try {
      return await maintenance.turns.run(task);
    } finally {
      if (--maintenance.users === 0) this.#maintenance = undefined;
      const isAtRest = Object.values({ ...this.#inFlight }).every(({ size }) => size === 0);
      if (isAtRest && this.row.state === 'closed') this.#inFlight = undefined;
    }
  }

  /** Has a file, or with no path the directory, fsynced before the next flush of the index. */
  syncLater(path?: string): void {
    this.#listener.syncLater(this, path);
  }

  /** Resolves when no write to its files is pending. */
  async settled(): Promise<void> {
    if (this.ready === READY && (this.#inFlight ?? this.#packs) === undefined) return;
    const { openBlocks, pieceWrites = [] } = this.#inFlight ?? {};
    const blocks = [...(openBlocks?.values() ?? [])].map((block) => block.settled());
    await Promise.allSettled([this.ready, this.#packs?.settled(), ...blocks, ...pieceWrites]);
  }

  openBlock(localId: number): OpenBlock {
    const block = this.openBlocks.get(localId) ?? new OpenBlock(this.environment, this, localId);
    this.openBlocks.set(localId, block);
    return block;
  }

  isWritingDraft(path: string): boolean {
    return [...this.openBlocks.values()].some((one) => one.hasStream && one.draftPath === path);
  }

  blockPath(localId: number): string {
    return `${this.directory}/${localId}.block`;
  }

  /** Whether an open container has committed or deleted this block. */
  hasRow(localId: number): boolean {
    return this.#rows.blocks.has(localId);
  }

  /** An open container keeps its tombstones in memory until it is closed (spec: O-130a). */
  get hasManyTombstones(): boolean {
    return this.#rows.blocks.residentCount - this.row.blockCount >= MAX_TOMBSTONES;
  }

  load(localId: number): Promise<Found> {
    return this.withBlocks([localId], () => this.find(localId));
  }

  /** Runs `body` when `find` has these blocks. */
  async withBlocks<Result>(
    localIds: readonly number[],
    body: () => Result,
  ): Promise<Awaited<Result>> {
    this.#held ??= { rows: this.#rows, users: 0 };
    const held = this.#held;
    held.users++;
    try {
      return await held.rows.blocks.hold(localIds, body);
    } finally {
      if (--held.users === 0 && this.row.state !== 'open') this.#held = undefined;
    }
  }

  /**
   * Runs `body` when `find` and `replace` work for these blocks. They may get the records in
   * `added`. The caller holds `exclusive`, so that none moves to another pack meanwhile.
   */
  withChangeable<Result>(
    localIds: readonly number[],
    added: readonly (PackPosition | undefined)[],
    body: () => Result,
  ): Promise<Awaited<Result>> {
    return this.withBlocks(localIds, () => {
      const { blocks, packs } = this.#rows;
      const records = [...localIds.map((id) => (blocks.get(id) || undefined)?.[2]), ...added];
      return packs.hold([...new Set(records.flatMap((record) => record?.[0] ?? []))], body);
    });
  }

  /** Adds the row of a block, or replaces it. See `withChangeable`. */
  setBlock(block: Block): Promise<void> {
    const { localId, record } = block;
    return this.withChangeable([localId], [record], () =>
      this.environment.index.write((tx) => this.replace(tx, localId, [this.find(localId), block])),
    );
  }

  /** For an open replica, and within `withBlocks`. */
  find(localId: number): Found {
    const row = this.#rows.blocks.get(localId);
    if (row === undefined) return undefined;
    return row === TOMBSTONE ? 'deleted' : fromBlockRow(localId, row);
  }

  /** Its blocks with local ids from `from` to `to`. A row may be outdated when it is used. */
  async *blocks(from = 0, to = Number.POSITIVE_INFINITY): AsyncGenerator<Block, void> {
    for await (const page of this.rowPages(from)) {
      for (const [localId, row] of page) {
        if (localId > to) return;
        this.environment.signal.throwIfAborted();
        if (row !== TOMBSTONE) yield fromBlockRow(localId, row);
      }
    }
  }

  /** The rows behind `blocks`, with the tombstones, for a scan that decodes few of them. */
  async *rowPages(from = 0) {
    const range = { prefix: numberKey(this.id), from: keyOf(this.id, from) };
    for await (const page of this.environment.index.pages(BLOCKS, range, PAGE_ROWS)) {
      yield page.map(([key, row]) => [numberOfKey(key, range.prefix.length), row] as const);
    }
  }

  /** Replaces what `find` has just returned for a local id, and keeps the totals. */
  replace(tx: Transaction, localId: number, change: readonly [before: Found, after: Found]): void {
    this.#mayHaveTombstones ||= change[1] === 'deleted';
    this.update(replaceBlock(tx, this.#rows, this.row, localId, change), tx);
  }

  /** Adds a block that has no row, and records its commit in the same change of the totals. */
  addCommitted(tx: Transaction, block: Block, commit: Commit): void {
    const totals = replaceBlock(tx, this.#rows, this.row, block.localId, [undefined, block]);
    this.update(Object.assign(totals, commit), tx);
  }

  /** Deletes the rows of its blocks and packs, or only the tombstones. */
  async clearRows(which: 'all' | 'tombstones'): Promise<void> {
    if (which === 'tombstones' && !this.#mayHaveTombstones) return;
    const { index, signal } = this.environment;
    const prefix = numberKey(this.id);
    const tables: Table<unknown>[] = which === 'all' ? [BLOCKS, PACKS] : [BLOCKS];
    for (const rows of tables) {
      for await (const page of index.pages(rows, { prefix }, PAGE_ROWS)) {
        signal.throwIfAborted();
        const held = rows === BLOCKS ? this.#rows.blocks : this.#rows.packs;
        const doomed = page.filter(([, row]) => which === 'all' || row === TOMBSTONE);
        index.write((tx) => {
          for (const [key] of doomed) held.set(tx, numberOfKey(key, prefix.length), undefined);
        });
        await index.capacity();
      }
    }
    if (which === 'tombstones') return;
    this.openBlocks.clear();
    const unknown = { wholeBytes: undefined, fileSum: undefined, deadBytes: undefined };
    this.update({ usedBytes: 0, blockCount: 0, idSum: 0, ...unknown });
  }

  protected onChange(before: ContainerRow): void {
    this.shrunkPacks = undefined;
    if (this.row.state !== 'open' && this.#held !== undefined) {
      for (const rows of Object.values(this.#held.rows)) rows.endResidence();
      if (this.#held.users === 0) this.#held = undefined;
    }
    this.#listener.changed(this, before);
  }

  protected onPlaced(): void {
    this.shrunkPacks = undefined;
    this.#packs = undefined;
    this.#listener.placed(this);
  }
}
