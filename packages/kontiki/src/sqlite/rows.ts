/** Reads the rows of a statement, within limits. */
import { printable } from '../common/printable.js';
import { bufferOf } from '../typed/codec.js';
import { ReadLimitError, UnsupportedSqlError } from '../typed/errors.js';
import { setProperty } from '../typed/state/values.js';
import type { ArrayStatement, Value } from './driver.js';
import type { SqlRow, SqlValue } from './types.js';

/** The result of a statement. */
export interface Table {
  readonly columns: readonly string[];
  readonly rows: SqlValue[][];
}

/** About what a row and each of its values take in memory, besides texts and blobs. */
const ROW_BYTES = 32;
const VALUE_BYTES = 16;

/** Counts what is read, so that too large a result ends before it has filled the memory. */
export class ReadBudget {
  readonly #limits: { readonly rows: number; readonly bytes: number };
  #rows = 0;
  #bytes = 0;

  constructor(limits: { readonly rows: number; readonly bytes: number }) {
    this.#limits = limits;
  }

  /** Throws ReadLimitError. */
  count(row: readonly SqlValue[]): void {
    this.#rows++;
    this.#bytes += ROW_BYTES + VALUE_BYTES * row.length;
    for (const value of row)
      if (typeof value === 'string' || value instanceof Uint8Array) this.#bytes += value.length;
    const { rows, bytes } = this.#limits;
    if (this.#rows <= rows && this.#bytes <= bytes) return;
    const what = this.#rows > rows ? `${rows} rows` : `${bytes} bytes`;
    throw new ReadLimitError(
      `the call reads more than ${what}: read in pages with LIMIT, select fewer columns, or let ` +
        'SQL do the sums',
    );
  }
}

/** Converts in place, in the same way for both drivers. */
export function plainValues(row: Value[]): SqlValue[] {
  for (let i = 0; i < row.length; i++) {
    const value = row[i];
    if (typeof value === 'bigint' && Number.isSafeInteger(Number(value))) row[i] = Number(value);
    else if (value instanceof Uint8Array) row[i] = bufferOf(value);
  }
  return row;
}

/** What a caller wants of a statement. With `count` no row is kept. */
export type Wanted = 'count' | 'first' | 'all';

/**
 * Runs a statement, and returns its rows and their number. `onRow` sees each row, and whether it is
 * kept, and may throw. A write runs to its end, where its constraints are checked.
 */
export function readRows(
  statement: ArrayStatement,
  values: Value[],
  { wanted, isWrite }: { readonly wanted: Wanted; readonly isWrite: boolean },
  onRow: (row: Value[], isKept: boolean) => void,
): Table & { readonly count: number } {
  const { columns } = statement;
  const rows: SqlValue[][] = [];
  let count = 0;
  const take = (row: Value[]): void => {
    const isKept = wanted === 'all' || (wanted === 'first' && count === 0);
    onRow(row, isKept);
    count++;
    if (isKept) rows.push(plainValues(row));
  };
  if (columns.length === 0) count = Number(statement.run(values).changes);
  else if (wanted === 'first' && !isWrite) {
    const row = statement.get(values);
    if (row !== undefined) take(row);
  } else for (const row of statement.iterate(values)) take(row);
  return { columns, rows, count };
}

function isSame(one: SqlValue | undefined, other: SqlValue): boolean {
  const areBytes = one instanceof Uint8Array && other instanceof Uint8Array;
  return areBytes ? Buffer.compare(one, other) === 0 : one === other;
}

/** With `isStrict` it throws UnsupportedSqlError if a column would hide another's value. */
export function objectsOf({ columns, rows }: Table, isStrict: boolean): SqlRow[] {
  return rows.map((row) => {
    const object: SqlRow = {};
    for (let i = 0; i < columns.length; i++) {
      const [name = '', value = null] = [columns[i], row[i]];
      if (isStrict && Object.hasOwn(object, name) && !isSame(object[name], value)) {
        throw new UnsupportedSqlError(
          `two columns of the result have the name "${printable(name)}" and different values: ` +
            'rename one with AS, or get arrays with db.values',
        );
      }
      setProperty(object, name, value);
    }
    return object;
  });
}
