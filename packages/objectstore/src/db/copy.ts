/** Copies a database from the leader to a member that its log can no longer bring up to date. */
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { nodeFileSystem, type Runtime, type TermIndex, type Timer } from 'kontiki';
import { StoreError } from '../model/errors.js';
import { type Database, LEVEL_OPTIONS } from './database.js';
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
  readonly #copies = new Map<string, { records: ReturnType<Database['records']>; idle?: Timer }>();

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
    const page = await copy.records.nextv(PAGE_ROWS);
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
  directory: string,
  nextPage: () => Promise<CopyPage>,
): Promise<TermIndex | undefined> {
  const incoming = incomingOf(directory);
  await rm(incoming, { recursive: true, force: true });
  const level = new ClassicLevel<string, string>(incoming, LEVEL_OPTIONS);
  let applied: TermIndex | undefined;
  try {
    await level.open();
    for (let page = await nextPage(); page.length > 0; page = await nextPage()) {
      const operations = page.map(([key, value]) => {
        const text = verifyRecord(key, value, 'of the leader');
        if (key === APPLIED.prefix) applied = JSON.parse(text) as TermIndex;
        return { type: 'put' as const, key, value };
      });
      await level.batch(operations, { sync: true });
    }
  } finally {
    await level.close();
  }
  await nodeFileSystem().syncDirectory(incoming);
  return applied;
}

/** Replaces the closed database with its copy. A crash leaves one of the two, whole. */
export async function installCopy(directory: string): Promise<void> {
  await rename(directory, replacedOf(directory));
  await rename(incomingOf(directory), directory);
  await nodeFileSystem().syncDirectory(dirname(directory));
  await recoverCopy(directory);
}

/** Undoes an interrupted installation, and removes what a copy left behind. */
export async function recoverCopy(directory: string): Promise<void> {
  const replaced = replacedOf(directory);
  if (!existsSync(directory) && existsSync(replaced)) {
    await rename(replaced, directory);
    await nodeFileSystem().syncDirectory(dirname(directory));
  }
  await rm(replaced, { recursive: true, force: true });
  await rm(incomingOf(directory), { recursive: true, force: true });
}
