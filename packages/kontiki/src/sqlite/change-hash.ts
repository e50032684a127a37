/**
 * Hashes the rows that a command inserts, updates and deletes, as SQLite has stored them. Triggers
 * of this connection pass the values, so it works with both drivers, and covers what other triggers
 * and foreign keys do. SQLite allows no trigger on a virtual table, so only digests cover those.
 *
 * Members of different releases compare the hash, so it must never change.
 */
import { mix, mixBytes } from '../typed/outcome-hash.js';
import { type Connection, quoted, type Value } from './driver.js';
import type { WriteMeter } from './write-meter.js';

const FUNCTION = '_kontiki_changed';
const TRIGGERS = `SELECT name FROM sqlite_temp_schema WHERE name GLOB '${FUNCTION}_*'`;
const TABLES = `
  SELECT name, wr FROM pragma_table_list
  WHERE schema = 'main' AND type = 'table'
    AND name NOT GLOB 'sqlite_*' AND name NOT GLOB '_kontiki_*'`;
/** Some builds of SQLite allow a function only 127 arguments. */
const COLUMNS_MAX = 100;
/** A longer text is hashed faster as bytes. */
const SHORT_TEXT = 128;

const FLOAT = new DataView(new ArrayBuffer(8));
const Tag = { NULL: 1, NUMBER: 2, INTEGER: 3, TEXT: 4, BLOB: 5 } as const;

function mixText(hash: number, whole: string): number {
  // Node 22 passes a text only up to this character.
  const end = whole.indexOf('\0');
  const text = end < 0 ? whole : whole.slice(0, end);
  let mixed = mix(hash, Tag.TEXT);
  if (text.length > SHORT_TEXT) return mixBytes(mixed, Buffer.from(text));
  for (let i = 0; i < text.length; i++) mixed = mix(mixed, text.charCodeAt(i));
  return mixed;
}

function mixValue(hash: number, value: Value): number {
  if (value === null) return mix(hash, Tag.NULL);
  if (typeof value === 'string') return mixText(hash, value);
  if (typeof value === 'object') return mixBytes(mix(hash, Tag.BLOB), value);
  const number = Number(value);
  // Versions of SQLite differ in whether a trigger sees a whole number in a REAL column as a real.
  const isExact = typeof value === 'number' || BigInt(number) === value;
  if (isExact) FLOAT.setFloat64(0, number + 0);
  else FLOAT.setBigInt64(0, value);
  const tagged = mix(hash, isExact ? Tag.NUMBER : Tag.INTEGER);
  return mix(mix(tagged, FLOAT.getInt32(0)), FLOAT.getInt32(4));
}

/** The statements of the three triggers of a table. `keys` identify a row. */
function triggerBodies(table: string, keys: string[], columns: string[]): Record<string, string> {
  const calls = (event: string, row: string, values: string[]): string => {
    const all = [...keys.map((key) => `${row}.${key}`), ...values];
    let nested = String(mixText(0, `${event} ${table}`));
    while (all.length > COLUMNS_MAX)
      nested = `${FUNCTION}_part(${nested}, ${all.splice(0, COLUMNS_MAX)})`;
    return `SELECT ${FUNCTION}(${nested}, ${all});`;
  };
  // A large value is not read again while it stays as it is.
  const ifChanged = (column: string): string =>
    `iif(NEW.${column} IS OLD.${column} COLLATE BINARY, NULL, coalesce(NEW.${column}, 'NULL'))`;
  const others = columns.filter((column) => !keys.includes(column));
  return {
    INSERT: calls(
      'INSERT',
      'NEW',
      others.map((column) => `NEW.${column}`),
    ),
    UPDATE: calls('UPDATE', 'OLD', [...keys, ...others].map(ifChanged)),
    DELETE: calls('DELETE', 'OLD', []),
  };
}

export class ChangeHash {
  /** The sum of the rows' hashes, so that the order in which SQLite visits rows does not matter. */
  sum = 0;
  readonly #connection: Connection;
  /** Set while the triggers exist, and no rollback can remove them. */
  #isSettled = false;
  #isHashing = false;

  /** The triggers also feed `meter`, and end a statement that exceeds its limits. */
  constructor(connection: Connection, meter: WriteMeter) {
    this.#connection = connection;
    const hashOf = (values: Value[], rows: number): number => {
      meter.count(values, rows);
      if (meter.isExceeded) throw meter.excess();
      return values.reduce(mixValue, 0);
    };
    connection.define(`${FUNCTION}_part`, true, (...values) => hashOf(values, 0));
    connection.define(FUNCTION, false, (...values) => {
      this.sum = (this.sum + hashOf(values, 1)) | 0;
      return null;
    });
  }

  /** Runs one entry, outside any savepoint. Afterwards `sum` is the hash of its changes. */
  during<Result>(apply: () => Result): Result {
    this.sum = 0;
    this.#isHashing = true;
    try {
      this.before('rows');
      this.#isSettled = true;
      return apply();
    } finally {
      this.#isHashing = false;
    }
  }

  /** Call it before each statement. The triggers would keep a column from being dropped. */
  before(effect: 'none' | 'rows' | 'schema'): void {
    if (effect === 'none' || (effect === 'rows' && (this.#isSettled || !this.#isHashing))) return;
    this.#isSettled = false;
    const triggers = this.#connection.prepare(TRIGGERS).all();
    if (effect === 'schema') {
      for (const { name } of triggers) this.#connection.exec(`DROP TRIGGER temp.${name}`);
    } else if (triggers.length === 0) this.#createTriggers();
  }

  #createTriggers(): void {
    const connection = this.#connection;
    const columnsOf = connection.prepare('SELECT name, pk FROM pragma_table_info(?) ORDER BY cid');
    for (const [i, { name = null, wr }] of connection.prepare(TABLES).all().entries()) {
      const columns = columnsOf.all(name);
      const namesOf = (some: typeof columns): string[] => some.map((one) => quoted(one['name']));
      const keys = wr === 0n ? ['_rowid_'] : namesOf(columns.filter(({ pk }) => pk !== 0n));
      const bodies = triggerBodies(String(name), keys, namesOf(columns));
      for (const [event, body] of Object.entries(bodies)) {
        connection.exec(`
          CREATE TEMP TRIGGER ${FUNCTION}_${event}_${i} AFTER ${event} ON main.${quoted(name)}
          BEGIN ${body} END`);
      }
    }
  }
}
