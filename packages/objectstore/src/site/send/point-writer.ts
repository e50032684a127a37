/**
 * Writes one point (spec: O-202):
 *
 * 1. While much is missing, it sends blocks without a pinned view.
 * 2. It logs the point's number, pins a view, and sends the blocks that the view still needs.
 * 3. It sends the view's rows, and then the point's own file, which makes the point exist.
 * 4. It logs that the point is complete.
 *
 * A crash or a new leader before step 3 has ended leaves files that no point names, which expire.
 * The packs among them are recorded, and are not sent again.
 */
import { loopSize } from '../../common/loop-size.js';
import { pacer } from '../../common/time.js';
import { levelOf } from '../../db/levels.js';
import type { Reader } from '../../db/types.js';
import { StoreError, withNextStep } from '../../model/errors.js';
import { storedSizeOf } from '../../model/segments.js';
import { BLOCK_PREFIXES, blocksIn } from '../../om/site/carried.js';
import { storeUsageOf } from '../../om/state/buckets.js';
import { countersOf } from '../../om/state/counters.js';
import { storeKeysOf } from '../../om/state/keyring.js';
import { type LastPoint, LEFT_OUT, NOTES, type Place } from '../../om/state/site-tables.js';
import { BUCKETS } from '../../om/state/tables.js';
import type { LackingObjects } from '../../rpc/api/site-api.js';
import { exportRows } from '../exported-rows.js';
import {
  COPY_VERSION,
  type CopiedBlock,
  type PointHeader,
  piecesOf,
  type Row,
  type RowsFile,
} from '../format/contents.js';
import type { Copy } from '../format/copy.js';
import { type FileList, FileTable } from '../format/file-table.js';
import { MAX_NAMED_KEYS, nameRows, ownersOf, type Scan } from '../format/key-names.js';
import { pointNamed } from '../format/names.js';
import { flat, indexOf, type Read, type Session, storedPages } from '../session.js';
import { withoutLeftOut } from './left-out.js';
import { changedBlockPages, changedPages, dropUnusedNotes } from './notes.js';
import { BasePacks, type Outlet } from './outlet.js';
import { Packer, type Usable } from './packer.js';

/** Deflating a file of rows takes the main thread a few milliseconds. */
const ROWS_FILE_CHARACTERS = loopSize(512 * 1024, 2048);
const ROWS_FILES_AT_ONCE = 4;
/** If the target needs longer for the blocks of a view, it is released until fewer are missing. */
const PINNED_MS = loopSize(600_000, 5000);
/** The last attempt of a round. The database keeps all that is written while a view is pinned. */
const LAST_PINNED_MS = loopSize(3_600_000, 60_000);
const MAX_UNPINNED_PASSES = 3;

class TooManyBlocks extends Error {}

/** The rows of a point, on their way into files. */
class RowsFiles {
  readonly files: RowsFile[] = [];
  readonly tables = new Set<string>();
  /** The bytes that the rows use of each pack. */
  readonly packs = new FileTable();
  count = 0;
  readonly #write: (id: string, json: string) => Promise<void>;
  readonly #nextId: () => string;
  readonly #writes: Promise<void>[] = [];
  #texts: string[] = [];
  #characters = 0;
  #keys: [first: string, last: string] = ['', ''];

  constructor(outlet: Outlet, copy: Copy) {
    this.#nextId = () => outlet.ids.take();
    this.#write = (id, json) => outlet.writeJson(copy, `rows/${id}`, json);
  }

  async add(rows: readonly Row[]): Promise<void> {
    for (const row of rows) {
      const [key] = row;
      for (const [, place] of blocksIn<CopiedBlock>(key, row[1])) {
        if (typeof place === 'string') continue;
        for (const { pack, start, end } of piecesOf(place)) this.packs.add(pack, end - start);
      }
      // The rows of one file are in the order of their keys.
      if (this.#texts.length > 0 && key <= this.#keys[1]) await this.#endFile();
      const text = JSON.stringify(row);
      this.#keys = [this.#texts.push(text) === 1 ? key : this.#keys[0], key];
      this.#characters += text.length;
      this.tables.add(key.slice(0, key.indexOf('/') + 1));
      this.count++;
      if (this.#characters >= ROWS_FILE_CHARACTERS) await this.#endFile();
    }
  }

  async finish(): Promise<void> {
    if (this.#texts.length > 0) await this.#endFile();
    await Promise.all(this.#writes);
  }

  async settled(): Promise<void> {
    await Promise.allSettled(this.#writes);
  }

  async #endFile(): Promise<void> {
    const id = this.#nextId();
    const writing = this.#write(id, `[${this.#texts.join(',')}]`);
    // Its failure is thrown when it is awaited.
    writing.catch(() => undefined);
    this.files.push([id, ...this.#keys]);
    [this.#texts, this.#characters] = [[], 0];
    if (this.#writes.push(writing) === ROWS_FILES_AT_ONCE) await this.#writes.shift();
  }
}

export class PointWriter {
  /** About how many bytes a base has yet to examine or send. */
  leftBytes: number | undefined;
  /** The point needs the notes after this log entry. */
  notesIndex: number;
  readonly #outlet: Outlet;
  readonly #session: Session;
  readonly #copy: Copy;
  /** Undefined for a base. */
  readonly #parent: LastPoint | undefined;
  readonly #startedMs: number;
  /** The point may name a place that is intact. */
  #isIntact: Usable = () => false;
  /** A block is sent unless its place is intact and stays. */
  #stays: Usable = () => false;
  #sizes = new FileTable();

  constructor(outlet: Outlet, copy: Copy, parent: LastPoint | undefined) {
    const { host } = outlet.session;
    this.#outlet = outlet;
    this.#session = outlet.session;
    this.#copy = copy;
    this.#parent = parent;
    this.#startedMs = parent === undefined ? outlet.ids.restart() : host.now();
    this.notesIndex = parent?.index ?? host.read(indexOf);
  }

  async write(): Promise<void> {
    const former = await this.#outlet.basePacks(this.#copy);
    if (this.#parent === undefined) await this.#prepareBase(former);
    else {
      this.#isIntact = (place) => piecesOf(place).every(({ pack }) => former?.keeps(pack));
      this.#stays = this.#isIntact;
    }
    if (await this.#writePinned(PINNED_MS)) return;
    const { host, deps } = this.#session;
    for (let pass = 0; pass < MAX_UNPINNED_PASSES; pass++) {
      const startedMs = deps.runtime.clock.nowMs();
      await this.#sendBlocks(host.read, changedBlockPages(host.read, this.notesIndex));
      if (deps.runtime.clock.nowMs() - startedMs < PINNED_MS) break;
    }
    if (await this.#writePinned(LAST_PINNED_MS)) return;
    const problem =
      'clients write faster than the target takes their data, so no point is complete';
    throw withNextStep('Unavailable', problem, 'Raise --rate, or leave buckets out with --except');
  }

  /** A base relies on no pack that is not listed, so it repairs and compacts the copy. */
  async #prepareBase(former: BasePacks | undefined): Promise<void> {
    const [session, copy, { ids }] = [this.#session, this.#copy, this.#outlet];
    const { host, site } = session;
    const corrupt = new Set(site.corruptPacks);
    const sizes = await copy.sizes('packs/');
    this.#sizes = sizes;
    this.#isIntact = (place) =>
      ids.isFresh(place[1]) ||
      piecesOf(place).every(
        ({ pack, end }) =>
          sizes.get(pack) >= storedSizeOf(end) &&
          !corrupt.has(pack) &&
          former?.keeps(pack) !== false,
      );
    // A block that the store cannot read any more keeps its sparse pack, which has its last copy.
    const isSparse = (place: Place) => piecesOf(place).some(({ pack }) => former?.sparse.has(pack));
    this.#stays = (place) => this.#isIntact(place) && !isSparse(place);
    for (let pass = 0; pass < MAX_UNPINNED_PASSES; pass++) {
      await dropUnusedNotes(session);
      await session.log('startNotes', {});
      this.notesIndex = host.read(indexOf);
      this.leftBytes = host.read(storeUsageOf).bytes;
      await this.#sendBlocks(host.read, storedPages(host.read, BLOCK_PREFIXES));
      this.leftBytes = 0;
      if (host.read((rows) => this.#hasNotes(rows))) return;
    }
  }

  #hasNotes(rows: Pick<Reader, 'get'>): boolean {
    return (rows.get(NOTES, '')?.fromIndex ?? Number.POSITIVE_INFINITY) <= this.notesIndex;
  }

  /** With `limitMs`, the rows are those of a pinned view. */
  async #sendBlocks(read: Read, pages: AsyncIterable<Row[]>, limitMs?: number) {
    const packer = new Packer(this.#outlet, this.#copy, this.#stays, limitMs !== undefined);
    const onBlock = (bytes: number): void => {
      if (this.leftBytes) this.leftBytes = Math.max(0, this.leftBytes - bytes);
      if (packer.waitedMs > (limitMs ?? Number.POSITIVE_INFINITY)) throw new TooManyBlocks();
    };
    try {
      for await (const page of withoutLeftOut(read, pages)) {
        await packer.add(page, onBlock);
        await this.#session.step();
      }
      await packer.finish();
    } finally {
      await packer.settled();
    }
  }

  /** False if the view's blocks have taken longer than the limit. */
  async #writePinned(limitMs: number): Promise<boolean> {
    const { host } = this.#session;
    using hold = host.holdBlocks();
    const timeMs = host.now();
    // Every write that was acknowledged before `timeMs` is applied before this entry is.
    const { number } = await this.#session.log('beginPoint', {});
    return await host.read(async (view) => {
      const atMs = Math.max(timeMs, host.now());
      const read: Read = (body) => body(view);
      const hasNotes = this.#hasNotes(view);
      if (!hasNotes && this.#parent !== undefined) {
        throw new StoreError('Unavailable', 'too many rows have changed, so a base is written');
      }
      if (view.get(LEFT_OUT, '')?.from !== undefined) {
        throw new StoreError('Unavailable', 'other buckets are left out now, so a base is written');
      }
      try {
        const pages = hasNotes
          ? changedBlockPages(read, this.notesIndex)
          : storedPages(read, BLOCK_PREFIXES);
        await this.#sendBlocks(read, pages, limitMs);
      } catch (error) {
        if (error instanceof TooManyBlocks) return false;
        throw error;
      }
      const { files, lacking } = await this.#sendRows(view);
      hold[Symbol.dispose]();
      const sparsePacks = this.#parent ? undefined : await this.#sparseAmong(files.packs);
      const header = { ...this.#headerOf(view, timeMs, files, lacking), sparsePacks };
      await this.#complete(view, { number, atMs }, header);
      return true;
    });
  }

  async *#pages(read: Read, prefixes?: readonly string[]): AsyncIterable<Row[]> {
    const parent = this.#parent;
    const pages = parent ? changedPages(read, parent) : storedPages(read, prefixes);
    for await (const page of withoutLeftOut(read, pages)) {
      yield parent ? page : page.filter(([, row]) => row !== undefined);
    }
  }

  async #sendRows(view: Reader) {
    const { host } = this.#session;
    const read: Read = (body) => body(view);
    if (storeKeysOf(view).length > 0 && !host.keyring.canSeal(view)) {
      const problem =
        "the OM's leader lacks the master key, without which the copy would be useless";
      throw withNextStep('InvalidConfiguration', problem, 'Start it with that key');
    }
    const files = new RowsFiles(this.#outlet, this.#copy);
    const sample: string[] = [];
    let count = 0;
    try {
      for await (const page of this.#pages(read)) {
        const rows = await host.read((latest) =>
          exportRows(page, host.keyring, [latest, view], this.#isIntact),
        );
        const keys = rows
          .filter(([key, row]) =>
            blocksIn<CopiedBlock>(key, row).some(([, at]) => at === 'lacking'),
          )
          .map(([key]) => key);
        if (keys.length > 0) await this.#session.log('noteAgain', { keys });
        count += keys.length;
        sample.push(...keys.slice(0, MAX_NAMED_KEYS - sample.length));
        await files.add(rows);
        await this.#session.step();
      }
      await files.finish();
    } finally {
      await files.settled();
    }
    return {
      files,
      lacking: count === 0 ? undefined : { count, keys: await this.#name(read, sample) },
    };
  }

  /** The row that uses a list is noted too, so that the next point can still name it. */
  async #name(read: Read, keys: readonly string[]): Promise<string[]> {
    const pages = (prefixes: readonly string[]) => this.#pages(read, prefixes);
    const scan: Scan = async function* (prefixes) {
      for await (const row of flat(pages(prefixes))) {
        if (prefixes.some((prefix) => row[0].startsWith(prefix))) yield row;
      }
    };
    const owners = await ownersOf(keys, scan);
    await this.#session.log('noteAgain', { keys: owners });
    return await nameRows(owners, () => flat(storedPages(read, [BUCKETS.prefix])));
  }

  /** The packs of which less than half is in use. A base of 40 TB has millions to look at. */
  async #sparseAmong(used: FileTable): Promise<FileList> {
    const sparse = new FileTable();
    const pause = pacer(this.#session.deps.runtime);
    let count = 0;
    for (const pack of used.ids()) {
      if (2 * storedSizeOf(used.get(pack)) < this.#sizes.get(pack)) sparse.add(pack);
      if (++count % 4096 === 0) await pause();
    }
    return sparse.toList();
  }

  #headerOf(view: Reader, timeMs: number, rows: RowsFiles, lacking?: LackingObjects): PointHeader {
    const { openKeys, leases, deadlines, freedBlocks, ...counters } = countersOf(view);
    counters.multipartUploads -= view.get(LEFT_OUT, '')?.uploads ?? 0;
    return {
      version: COPY_VERSION,
      level: levelOf(view),
      timeMs,
      index: indexOf(view),
      rows: rows.count,
      files: rows.files,
      tables: [...rows.tables],
      packs: rows.packs.toList(),
      counters,
      settings: this.#session.site.settings,
      lacking,
    };
  }

  async #complete(view: Reader, own: { number: number; atMs: number }, header: PointHeader) {
    const { site, host } = this.#session;
    const parent = this.#parent?.number ?? 0;
    const { file } = pointNamed({
      ...own,
      history: site.history ?? '',
      parent,
      writtenMs: host.now(),
    });
    await this.#outlet.writeJson(this.#copy, file, JSON.stringify(header));
    const { timeMs, index, rows, lacking } = header;
    const notes = view.get(NOTES, '')?.total ?? 0;
    const facts = { number: own.number, file, parent, index, timeMs, rows, notes, lacking };
    const point = { ...facts, startedMs: this.#startedMs, lastId: header.counters.lastId };
    await this.#session.log('completePoint', { point });
    if (parent === 0) this.#outlet.base = new BasePacks(point, header);
  }
}
