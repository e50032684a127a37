/**
 * Stages the rows in which a point differs from this store. It starts from whatever is staged
 * already, also for another point, so a restart or a new leader fetches no block again.
 */
import { loopSize } from '../../common/loop-size.js';
import { isStoreError, withNextStep } from '../../model/errors.js';
import { blocksIn, mapBlocks } from '../../om/site/carried.js';
import type { StagedChange } from '../../om/site/staging.js';
import { STAGED } from '../../om/state/site-tables.js';
import { KEYRING } from '../../om/state/tables.js';
import type { LackingObjects } from '../../rpc/api/site-api.js';
import { exportOwnRows } from '../exported-rows.js';
import type { CopiedBlock, Row } from '../format/contents.js';
import type { Copy } from '../format/copy.js';
import { MAX_NAMED_KEYS, nameRows, ownersOf, type Scan } from '../format/key-names.js';
import { byKey, type PointRows } from '../format/point-rows.js';
import { flat, pagesOf, type Session, storedPages } from '../session.js';
import { Fetcher } from './fetcher.js';

/** A batch is one log entry. Each block that a row names counts as another row. */
const BATCH_ROWS = loopSize(2000, 5);
const BATCH_CHARACTERS = 1024 * 1024;
const COMPARED_ROWS = loopSize(500, 4);

/** The key of a row, and the row as JSON in the form of a copy. No text stands for no row. */
type Compared = readonly [key: string, text?: string | undefined];

const textOf = (row: unknown): string | undefined => JSON.stringify(row);

export class Stager {
  readonly #session: Session;
  readonly #copy: Copy;
  readonly #rows: PointRows;
  /** `undefined` in place of a row takes back what is staged. */
  #batch: (readonly [key: string, wanted: Row | undefined])[] = [];
  #weight = 0;
  #characters = 0;
  readonly #unfetched = { count: 0, rowKeys: [] as string[] };

  constructor(session: Session, copy: Copy, rows: PointRows) {
    this.#session = session;
    this.#copy = copy;
    this.#rows = rows;
  }

  /** Returns the objects whose packs are damaged. */
  async run(): Promise<LackingObjects | undefined> {
    const { isWhole } = this.#rows;
    const { read } = this.#session.host;
    const staged = async function* () {
      for await (const page of pagesOf(read, STAGED)) {
        yield page.map(([key, { row }]): Row => [key, row]);
      }
    };
    const streams: AsyncIterable<Row>[] = [this.#rows.scan(), this.#compared(staged())];
    if (isWhole) streams.push(this.#compared(storedPages(read)));
    let count = 0;
    for await (const [key, [wanted, isStaged, own]] of byKey(streams)) {
      const text = textOf(wanted?.[1]);
      const isUnchanged = isWhole ? text === own?.[1] : wanted === undefined;
      if (isUnchanged) {
        if (isStaged) await this.#add(key, undefined, 0);
      } else if (isStaged === undefined || isStaged[1] !== text) {
        await this.#add(key, wanted ?? [key], text?.length ?? 0);
      }
      if (++count % COMPARED_ROWS === 0) await this.#session.step();
    }
    await this.#stage();
    return await this.#nameUnfetched();
  }

  async *#compared(pages: AsyncIterable<Row[]>): AsyncGenerator<Compared> {
    const { host } = this.#session;
    for await (const page of pages) {
      const rows = await host.read((reader) => exportOwnRows(page, host.keyring, reader));
      for (const [key, row] of rows) yield [key, textOf(row)];
    }
  }

  async #add(key: string, wanted: Row | undefined, characters: number): Promise<void> {
    this.#batch.push([key, wanted]);
    this.#weight += 1 + blocksIn(key, wanted?.[1]).length;
    this.#characters += key.length + characters;
    if (this.#weight >= BATCH_ROWS || this.#characters >= BATCH_CHARACTERS) await this.#stage();
  }

  async #stage(): Promise<void> {
    const batch = this.#batch;
    if (batch.length === 0) return;
    [this.#batch, this.#weight, this.#characters] = [[], 0, 0];
    const fetcher = new Fetcher(this.#session, this.#copy);
    const copied = batch.map(([key, wanted]) => blocksIn<CopiedBlock>(key, wanted?.[1]));
    const blocks = await fetcher.blocksFor(copied.flat());
    const changes: StagedChange[] = [];
    let next = 0;
    for (const [at, [key, wanted]] of batch.entries()) {
      if (copied[at]?.some((block) => fetcher.isUnfetched(block))) {
        if (++this.#unfetched.count <= MAX_NAMED_KEYS) this.#unfetched.rowKeys.push(key);
      }
      const row =
        key === KEYRING.prefix && wanted?.[1] !== undefined
          ? await this.#sealStoreKeys(wanted[1] as (string | null)[])
          : mapBlocks(key, wanted?.[1], () => blocks[next++]);
      changes.push(wanted === undefined ? [key] : [key, { row }]);
    }
    await this.#session.log('stageRows', { changes });
  }

  async #sealStoreKeys(keys: readonly (string | null)[]): Promise<unknown> {
    await requireMasterKey(this.#session.host);
    return this.#session.host.keyring.imported(keys);
  }

  async #nameUnfetched(): Promise<LackingObjects | undefined> {
    const { count, rowKeys } = this.#unfetched;
    if (count === 0) return undefined;
    const { read } = this.#session.host;
    const rows = this.#rows;
    const scan: Scan = async function* (prefixes) {
      if (!rows.isWhole) yield* flat(storedPages(read, prefixes));
      yield* rows.scan(prefixes);
    };
    return { count, keys: await nameRows(await ownersOf(rowKeys, scan), scan) };
  }
}

/** For a copy whose store has encrypted objects or sealed secrets. */
export async function requireMasterKey(host: Session['host']): Promise<void> {
  await host.requireSharedMasterKey().catch((cause) => {
    if (!isStoreError(cause, 'NotSupported')) throw cause;
    const problem = 'the copy is that of a store with a master key, so this store needs one too';
    const next =
      'Start every member of the OM with the same --master-key-file. It may be a new key';
    throw withNextStep('InvalidConfiguration', problem, next, { cause });
  });
}
