import type { Connection, Statement } from './driver.js';

/** So much of a database may stay unused, so that pages are not given back and taken in turn. */
const SPARE_BYTES = 1024 * 1024;
const SPARE_SHARE = 1 / 20;
const STEP_PAGES = 16;
/** How long one transaction moves pages. */
const RELEASE_MS = 10;
const INCREMENTAL = 2n;

/** The size of a database, as its connection sees it. The file has it after a checkpoint. */
export class Pages {
  readonly pageBytes: number;
  readonly #connection: Connection;
  readonly #total: Statement;
  readonly #unused: Statement;
  /** False for a database that 0.4.0 has created, until it is compacted. */
  readonly #canShrink: boolean;

  constructor(connection: Connection) {
    const setting = (name: string) => connection.prepare(`PRAGMA ${name}`).get()?.[name];
    this.#connection = connection;
    this.pageBytes = Number(setting('page_size'));
    this.#canShrink = setting('auto_vacuum') === INCREMENTAL;
    this.#total = connection.prepare('PRAGMA page_count');
    this.#unused = connection.prepare('PRAGMA freelist_count');
  }

  get totalBytes(): number {
    return this.pageBytes * Number(this.#total.get()?.['page_count']);
  }

  get unusedBytes(): number {
    return this.pageBytes * Number(this.#unused.get()?.['freelist_count']);
  }

  get hasSurplus(): boolean {
    return (
      this.#canShrink && this.unusedBytes > Math.max(SPARE_BYTES, SPARE_SHARE * this.totalBytes)
    );
  }

  /** Moves some pages from the end of the database into unused ones. No row or rowid changes. */
  release(): void {
    const endMs = performance.now() + RELEASE_MS;
    do this.#connection.exec(`PRAGMA incremental_vacuum(${STEP_PAGES})`);
    while (performance.now() < endMs && this.hasSurplus);
  }
}
