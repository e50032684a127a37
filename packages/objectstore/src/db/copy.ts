/** Copies a database from the leader to a member that its log can no longer bring up to date. */
import { dirname } from 'node:path';
import type { Runtime, TermIndex, Timer, VirtualFileSystem } from 'kontiki';
import { StoreError } from '../model/errors.js';
import type { Database, Records } from './database.js';
import type { DatabaseStorage } from './engine/types.js';
import { APPLIED } from './executor.js';
import { verifyRecord } from './records.js';

/** Empty at the end. */
export type CopyPage = readonly (readonly [key: string, record: string])[];

const PAGE_ROWS = 4096;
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

const incomingOf = (directory: string): string => `${directory}.incoming`;
const replacedOf = (directory: string): string => `${directory}.replaced`;

/** Writes a durable copy beside the database in `directory`, and returns its log position. */
export async function receiveCopy(
  { engine, fileSystem }: DatabaseStorage,
  directory: string,
  nextPage: () => Promise<CopyPage>,
): Promise<TermIndex | undefined> {
  const incoming = incomingOf(directory);
  await fileSystem.removeTree(incoming);
  await fileSystem.mkdir(incoming, { recursive: false });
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

/**
 * Replaces the closed database with its copy. A crash leaves one of the two, whole. With `keepAs`,
 * the old one may be missing, and is kept under that name; a crash may then leave neither in place.
 */
export async function installCopy(
  fs: VirtualFileSystem,
  directory: string,
  keepAs?: string,
): Promise<void> {
  if (await fs.exists(directory)) await fs.rename(directory, keepAs ?? replacedOf(directory));
  await fs.rename(incomingOf(directory), directory);
  await fs.syncDirectory(dirname(directory));
  await recoverCopy(fs, directory);
}

/** Undoes an interrupted installation, and removes what a copy left behind. */
export async function recoverCopy(fs: VirtualFileSystem, directory: string): Promise<void> {
  const replaced = replacedOf(directory);
  if (await fs.exists(replaced)) {
    if (!(await fs.exists(directory))) await fs.rename(replaced, directory);
    await fs.syncDirectory(dirname(directory));
    await fs.removeTree(replaced);
  }
  await fs.removeTree(incomingOf(directory));
}
