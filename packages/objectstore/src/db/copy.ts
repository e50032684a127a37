/** Copies a database from the leader to a member that its log can no longer bring up to date. */

import type { Runtime, TermIndex, Timer } from 'kontiki';
import { stageCopy } from 'kontiki/internal';
import { loopSize } from '../common/loop-size.js';
import { StoreError } from '../model/errors.js';
import type { Database, Records } from './database.js';
import type { DatabaseStorage } from './engine/types.js';
import { APPLIED } from './positions.js';
import { verifyRecord } from './records.js';

/** Empty at the end. */
export type CopyPage = readonly (readonly [key: string, record: string])[];

const PAGE_ROWS = loopSize(4096, 40);
const IDLE_MS = 30_000;
const MAX_COPIES = 4;

/** The copies that a member is serving. Each reads one consistent state. */
export class CopySource {
  readonly #runtime: Runtime;
  readonly #copies = new Map<string, { records: Records; idle?: Timer }>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  async start(copyId: string, database: Database): Promise<void> {
    await database.flush();
    if (this.#copies.size >= MAX_COPIES || this.#copies.has(copyId)) {
      throw new StoreError('Unavailable', `${MAX_COPIES} database copies are running already`);
    }
    this.#copies.set(copyId, { records: database.records() });
    this.#touch(copyId);
  }

  async next(copyId: string): Promise<CopyPage> {
    const copy = this.#copies.get(copyId);
    if (copy === undefined) throw new StoreError('Unavailable', 'the database copy has expired');
    this.#touch(copyId);
    const page = await copy.records.next(PAGE_ROWS);
    if (page.length === 0) await this.#end(copyId);
    return page;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#copies.keys()].map((copyId) => this.#end(copyId)));
  }

  #touch(copyId: string): void {
    const copy = this.#copies.get(copyId);
    if (copy === undefined) return;
    copy.idle?.cancel();
    copy.idle = this.#runtime.timers.schedule(IDLE_MS, () => void this.#end(copyId), true);
  }

  async #end(copyId: string): Promise<void> {
    const copy = this.#copies.get(copyId);
    this.#copies.delete(copyId);
    copy?.idle?.cancel();
    await copy?.records.close();
  }
}

/** Stages a copy beside the database in `directory`, for `installCopy`. */
export async function receiveCopy(
  storage: DatabaseStorage,
  directory: string,
  nextPage: () => Promise<CopyPage>,
): Promise<TermIndex | undefined> {
  return writeCopy(storage, await stageCopy(storage.fileSystem, directory), nextPage);
}

/** Writes a durable copy into an empty directory, and returns its log position. */
export async function writeCopy(
  { engine, fileSystem }: DatabaseStorage,
  incoming: string,
  nextPage: () => Promise<CopyPage>,
): Promise<TermIndex | undefined> {
  const rows = await engine.create(incoming, fileSystem);
  let applied: TermIndex | undefined;
  try {
    for (let page = await nextPage(); page.length > 0; page = await nextPage()) {
      for (const [key, record] of page) {
        const text = verifyRecord(key, record, 'of the member that is copied');
        if (key === APPLIED.prefix) applied = JSON.parse(text) as TermIndex;
      }
      await rows.write(new Map(page));
    }
  } finally {
    await rows.close();
  }
  return applied;
}
