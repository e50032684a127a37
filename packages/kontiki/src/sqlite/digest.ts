/** Hashes what commands can see of a database. Members compare the results, so none may change. */
import { createHash, type Hash } from 'node:crypto';
import { type Connection, isOfStatement, quoted, type Row, sqliteCodeOf } from './driver.js';
import { normalized } from './sql-text.js';

/** `sqlite-1` is the one that 0.4.0 has. */
export type DigestMethod = 'sqlite-1' | 'sqlite-2';

/** SQLite's statistics and Kontiki's replies differ between members. */
const isLocal = (name: unknown): boolean => /^(_kontiki_|sqlite_(?!sequence$))/.test(String(name));

const TABLES = `
  SELECT t.name, t.type, t.wr, s.sql FROM pragma_table_list t JOIN sqlite_schema s USING (name)
  WHERE t.schema = 'main' AND s.type = 'table' ORDER BY t.name`;
/** The kinds of virtual tables that store rows, as a normalized definition names them. */
const STORING_MODULE = /"using","(fts[345]|rtree(?:_i32)?|geopoly)"/;

/** Node 22 would read such a text only up to its NUL. */
const whole = (column: string): string =>
  `CASE WHEN typeof(${column}) = 'text' AND instr(CAST(${column} AS BLOB), x'00')
   THEN hex(${column}) ELSE ${column} END`;

function hashOf(row: Row): Buffer {
  const hash = createHash('sha1');
  let text = '';
  for (const value of Object.values(row)) {
    if (value instanceof Uint8Array) {
      hash.update(`${text}bytes ${value.length} `).update(value);
      text = '';
    } else text += `${typeof value} ${String(value).length} ${value} `;
  }
  return hash.update(text).digest();
}

class Digest {
  readonly #connection: Connection;
  readonly #isFirstMethod: boolean;
  readonly #throwIfAborted: () => void;

  constructor(connection: Connection, method: DigestMethod, throwIfAborted: () => void) {
    this.#connection = connection;
    this.#isFirstMethod = method === 'sqlite-1';
    this.#throwIfAborted = throwIfAborted;
  }

  addSchema(hash: Hash): void {
    const tables = this.#connection.prepare(TABLES).all();
    // The version of SQLite chooses the definitions of the tables behind a virtual one.
    const shadows = new Set(tables.filter(({ type }) => type === 'shadow').map(({ name }) => name));
    const schema = this.#connection.prepare('SELECT name, sql FROM sqlite_schema ORDER BY name');
    for (const { name, sql } of schema.all()) {
      if (isLocal(name)) continue;
      hash.update(quoted(name));
      if (!this.#isFirstMethod && !shadows.has(name)) hash.update(normalized(String(sql)));
    }
  }

  addRows(hash: Hash): void {
    const tables = this.#connection.prepare(TABLES).all();
    for (const { name, type, wr, sql } of tables) {
      if (isLocal(name)) continue;
      if (type === 'table') hash.update(this.#ofTable('main', String(name), wr === 0n));
      if (type !== 'virtual' || this.#isFirstMethod) continue;
      const module = STORING_MODULE.exec(normalized(String(sql)))?.[1];
      const hasContent = tables.some((one) => one['name'] === `${name}_content`);
      if (module !== undefined) hash.update(this.#ofVirtual(String(name), module, hasContent));
    }
  }

  /** What a virtual table stores depends on when transactions have ended, but its rows do not. */
  #ofVirtual(name: string, module: string, hasContent: boolean): string {
    try {
      if (module !== 'fts5' || hasContent) return this.#ofTable('main', name, true);
      // Its texts are elsewhere or nowhere, so the words of its index stand for them.
      this.#connection.exec(`
        DROP TABLE IF EXISTS temp._kontiki_words;
        CREATE VIRTUAL TABLE temp._kontiki_words USING fts5vocab(main, ${quoted(name)}, instance)`);
      return this.#ofTable('temp', '_kontiki_words', false);
    } catch (error) {
      // No member can read it, as with FTS4 without content.
      if (isOfStatement(sqliteCodeOf(error) ?? '')) return 'unreadable';
      throw error;
    }
  }

  /** The hashes of the rows are added up, so the order of a scan does not matter. */
  #ofTable(schema: string, table: string, hasRowid: boolean): string {
    const names = this.#connection
      .prepare('SELECT name FROM pragma_table_info(?, ?)')
      .all(table, schema)
      .map((row) => quoted(row['name']));
    const columns = [...(hasRowid ? ['_rowid_'] : []), ...names].map(
      (column, i) => `${this.#isFirstMethod ? column : whole(column)} AS c${i}`,
    );
    const rows = this.#connection.prepare(`SELECT ${columns} FROM ${schema}.${quoted(table)}`);
    const sum = new Uint32Array(4);
    for (const row of rows.iterate()) {
      this.#throwIfAborted();
      const digest = hashOf(row);
      sum.forEach((word, i) => {
        sum[i] = word + digest.readUInt32BE(4 * i);
      });
    }
    return `${names} ${sum}`;
  }
}

/**
 * `sqlite-1` covers the names in the schema and the rows of ordinary tables. `sqlite-2` also covers
 * the definitions, and the rows of full-text and R*Tree tables.
 */
export function digestOf(
  connection: Connection,
  method: DigestMethod,
  version: number,
  throwIfAborted: () => void = () => undefined,
): string {
  const hash = createHash('sha256').update(String(version));
  const digest = new Digest(connection, method, throwIfAborted);
  digest.addSchema(hash);
  digest.addRows(hash);
  return `${method}:${hash.digest('base64')}`;
}
