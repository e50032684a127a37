/** Sends the blocks that the target lacks, in packs. One log entry records each pack. */
import { loanOf } from 'kontiki/internal';
import { freeBytes } from '../../common/free-bytes.js';
import { loopSize } from '../../common/loop-size.js';
import { inParallel } from '../../common/tasks.js';
import { readEach } from '../../db/load-many.js';
import type { Reader } from '../../db/types.js';
import { isStoreError } from '../../model/errors.js';
import { blocksIn } from '../../om/site/carried.js';
import { blockKeyOf, newBlockName } from '../../om/site/copied.js';
import { blockRefOf } from '../../om/state/key-rows.js';
import { COPIED, type Place } from '../../om/state/site-tables.js';
import { BLOCKS, type StoredBlock } from '../../om/state/tables.js';
import { PIECE_BYTES, piecesOf, type Row } from '../format/contents.js';
import type { Copy } from '../format/copy.js';
import { splitId } from '../format/names.js';
import type { Outlet } from './outlet.js';

const PACK_BYTES = loopSize(16 * 1024 * 1024, 4096);
const BLOCKS_IN_PACK = loopSize(4096, 3);
/** Each holds its bytes twice, in the clear and encrypted: about 100 MiB for all. */
const PACKS_AT_ONCE = 3;
const READS_AT_ONCE = 8;
/** With the bytes between them, this many small blocks take 16 MiB at most. */
const NEIGHBOURS_AT_ONCE = 128;

/** Whether a point may name this place. */
export type Usable = (place: Place) => boolean;

interface Wanted {
  readonly block: StoredBlock;
  /** The name that these bytes already have, if they are sent again. */
  readonly name: string | undefined;
}

const serves = (place: Place | undefined, block: StoredBlock, isUsable: Usable) =>
  place !== undefined && place[3] >= block[2] && isUsable(place);

export class Packer {
  /** How long it has waited for the packs on their way. */
  waitedMs = 0;
  readonly #outlet: Outlet;
  readonly #copy: Copy;
  readonly #isUsable: Usable;
  /** The rows are those of a view that is pinned, so their blocks are needed even if freed. */
  readonly #isPinned: boolean;
  /** By the key of the block: the length that is queued or being sent. */
  readonly #queued = new Map<string, number>();
  readonly #running = new Set<Promise<void>>();
  #finished: Wanted[] = [];
  #batch: Wanted[] = [];
  #batchBytes = 0;
  #failure: { readonly error: unknown } | undefined;

  constructor(outlet: Outlet, copy: Copy, isUsable: Usable, isPinned: boolean) {
    this.#outlet = outlet;
    this.#copy = copy;
    this.#isUsable = isUsable;
    this.#isPinned = isPinned;
  }

  /** Queues the blocks of these rows, and waits while enough packs are on their way. */
  async add(rows: readonly Row[], onBlock: (bytes: number) => void): Promise<void> {
    // The loads below see what has finished before them.
    for (const { block } of this.#finished.splice(0)) this.#queued.delete(blockKeyOf(block));
    for (const [, row] of rows) this.#outlet.refuseOwnFile(row);
    const blocks = rows.flatMap(([key, row]) => blocksIn(key, row));
    const places = await this.#outlet.session.host.read((reader) =>
      readEach(blocks, (block) => reader.load(COPIED, blockKeyOf(block))),
    );
    for (const [at, block] of blocks.entries()) {
      const [key, place] = [blockKeyOf(block), places[at]?.[0]];
      onBlock(block[2]);
      if (serves(place, block, this.#isUsable) || (this.#queued.get(key) ?? 0) >= block[2])
        continue;
      if (!this.#outlet.unreadable.isDue(block)) continue;
      const isFull = this.#batch.length === BLOCKS_IN_PACK;
      if (isFull || this.#batchBytes + block[2] > PACK_BYTES) await this.#sendBatch();
      this.#queued.set(key, block[2]);
      this.#batch.push({ block, name: place?.[3] === block[2] ? place[0] : undefined });
      this.#batchBytes += block[2];
    }
  }

  /** Resolves when every queued block that can be read is at the target, and is recorded. */
  async finish(): Promise<void> {
    await this.#sendBatch();
    await this.settled();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Waits for the packs that are on their way, whatever becomes of them. */
  async settled(): Promise<void> {
    await Promise.all(this.#running);
  }

  async #sendBatch(): Promise<void> {
    const { clock } = this.#outlet.session.deps.runtime;
    const fromMs = clock.nowMs();
    while (this.#running.size >= PACKS_AT_ONCE) await Promise.race(this.#running);
    this.waitedMs += clock.nowMs() - fromMs;
    if (this.#failure !== undefined) throw this.#failure.error;
    const batch = this.#batch;
    if (batch.length === 0) return;
    [this.#batch, this.#batchBytes] = [[], 0];
    await this.#outlet.session.step();
    const sending: Promise<void> = this.#send(batch)
      .catch((error) => {
        this.#failure ??= { error };
      })
      .then(() => {
        this.#finished.push(...batch);
        this.#running.delete(sending);
      });
    this.#running.add(sending);
  }

  async #send(batch: readonly Wanted[]): Promise<void> {
    const { session } = this.#outlet;
    const wanted = await session.host.read((reader) => this.#stillWanted(reader, batch));
    const [first] = wanted;
    if (first === undefined) return;
    const isLong = first.block[2] > PIECE_BYTES;
    const places = await (isLong ? this.#sendLong(first) : this.#sendPack(wanted));
    if (places.length > 0) await session.log('notePlaces', { places });
  }

  async #stillWanted(reader: Reader, batch: readonly Wanted[]): Promise<Wanted[]> {
    const rows = await readEach(batch, ({ block }) => reader.load(BLOCKS, blockKeyOf(block)));
    return batch.filter((_, at) => {
      const row = rows[at];
      return row === 'freed' ? this.#isPinned : Array.isArray(row) && row[2] !== true;
    });
  }

  #placeOf({ block, name }: Wanted, pack: string, offset: number): readonly [StoredBlock, Place] {
    const tag = splitId(pack)[0].slice(-12);
    return [block, [name ?? newBlockName(tag, block), pack, offset, block[2]]];
  }

  async #sendPack(wanted: readonly Wanted[]) {
    let size = 0;
    const slots = wanted.map((one) => {
      size += one.block[2];
      return { one, offset: size - one.block[2], isRead: false };
    });
    // The bytes of a block that cannot be read stay zero.
    const plain = Buffer.alloc(size);
    const { deps, signal } = this.#outlet.session;
    for (let first = 0; first < slots.length; first += NEIGHBOURS_AT_ONCE) {
      const some = slots.slice(first, first + NEIGHBOURS_AT_ONCE);
      const blocks = some.map(({ one }) => blockRefOf(one.block));
      const found = await deps.data.readSmall(blocks, signal);
      for (const [at, slot] of some.entries()) {
        const bytes = found[at];
        if (bytes !== undefined) plain.set(bytes, slot.offset);
        slot.isRead = bytes !== undefined;
      }
    }
    const others = slots.filter(({ isRead }) => !isRead);
    await inParallel(others, READS_AT_ONCE, async (slot) => {
      const into = plain.subarray(slot.offset, slot.offset + slot.one.block[2]);
      slot.isRead = await this.#read(slot.one.block, 0, into);
    });
    const read = slots.filter(({ isRead }) => isRead);
    if (read.length === 0) return [];
    const pack = this.#outlet.ids.take();
    await this.#outlet.writePack(this.#copy, pack, plain);
    freeBytes(plain);
    return read.map(({ one, offset }) => this.#placeOf(one, pack, offset));
  }

  async #sendLong(wanted: Wanted) {
    const { block } = wanted;
    const entry = this.#placeOf(
      wanted,
      this.#outlet.ids.take(Math.ceil(block[2] / PIECE_BYTES)),
      0,
    );
    for (const [at, { pack, end }] of piecesOf(entry[1]).entries()) {
      const plain = Buffer.alloc(end);
      if (!(await this.#read(block, at * PIECE_BYTES, plain))) return [];
      await this.#outlet.writePack(this.#copy, pack, plain);
      freeBytes(plain);
    }
    return [entry];
  }

  /** False if the store cannot read the block. The point then names the object as lacking. */
  async #read(block: StoredBlock, start: number, into: Buffer): Promise<boolean> {
    const { session, unreadable } = this.#outlet;
    const { signal, deps } = session;
    if (!unreadable.isDue(block)) return false;
    const startedMs = deps.runtime.clock.nowMs();
    try {
      let at = 0;
      const range = { start, end: start + into.length, signal };
      for await (const chunk of deps.data.read([blockRefOf(block)], range)) {
        into.set(chunk, at);
        at += chunk.length;
        loanOf(chunk)?.release();
      }
      unreadable.succeeded(block);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      if (!isStoreError(error) || error.reason === 'Closed') throw error;
      deps.logger.log('debug', `a block is left out of the copy: ${error.message}`);
      unreadable.failed(block, deps.runtime.clock.nowMs() - startedMs);
      return false;
    }
  }
}
