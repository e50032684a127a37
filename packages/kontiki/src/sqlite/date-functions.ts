import type { Connection, Statement, Value } from './driver.js';
import { namesInExpressions } from './sql-text.js';

/** Each function, with the positions of its arguments that are times. Modifiers follow them. */
const FUNCTIONS = {
  date: [0],
  time: [0],
  datetime: [0],
  julianday: [0],
  unixepoch: [0],
  strftime: [1],
  timediff: [0, 1],
};
/** These keywords are calls too, each of which equals a function without arguments. */
const KEYWORDS = { current_date: 'date', current_time: 'time', current_timestamp: 'datetime' };

/** Decides what SQL gets where it asks for something that depends on the member. */
export interface SqlClock {
  /** The time in ms since 1970, or undefined for this machine's. It may throw. */
  now(name: string): number | undefined;
  /** Called before a function uses this machine's time zone. It may throw. */
  onTimeZone(name: string): void;
}

/** SQLite reads bytes as text, and text up to a NUL. */
function textOf(value: Value | undefined): string {
  const text = value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value;
  return typeof text === 'string' ? (text.split('\0', 1)[0] ?? '') : '';
}

/** The arguments, with the time of `clock` wherever they stand for the present. */
function withTime(name: string, given: Value[], times: readonly number[], clock: SqlClock) {
  const values = [...given];
  for (const at of times) {
    const isPrecise = /^subsec(ond)?$/i.test(textOf(given[at]));
    if (at < given.length && !isPrecise && !/^now$/i.test(textOf(given[at]))) continue;
    const nowMs = clock.now(name);
    // With too few arguments, the original gives NULL or an error.
    if (nowMs === undefined || at > given.length || (name === 'timediff' && given.length < 2))
      continue;
    values[at] = new Date(nowMs).toISOString();
    if (isPrecise && name !== 'timediff') values.splice(at + 1, 0, 'subsec');
  }
  return values;
}

/**
 * SQL's date functions read the clock or the time zone for some arguments, which may come from a
 * caller or from a row. So they are replaced by functions that ask `clock` about those, and leave
 * the work to the originals of another connection.
 */
export function replaceDateFunctions(
  connection: Connection,
  originals: () => Connection,
  clock: SqlClock,
): void {
  const statements = new Map<string, Statement>();
  const original = (name: string, values: Value[]): Value => {
    const sql = `SELECT ${name}(${values.map(() => '?')}) AS result`;
    const statement = statements.get(sql) ?? originals().prepare(sql);
    statements.set(sql, statement);
    return statement.get(...values)?.['result'] ?? null;
  };
  for (const [name, times] of Object.entries(FUNCTIONS)) {
    connection.define(name, true, (...values) => {
      if (values.slice(1).some((value) => /^(localtime|utc)$/i.test(textOf(value))))
        clock.onTimeZone(name);
      return original(name, withTime(name, values, times, clock));
    });
  }
  for (const [keyword, name] of Object.entries(KEYWORDS))
    connection.define(keyword, false, () => original(name, withTime(keyword, [], [0], clock)));
}

/**
 * The date functions that an index, a generated column or a CHECK of the schema calls. SQLite
 * computes those again later, and takes another result for corruption. A function is not told where
 * it is called, so these must not read the time at all.
 */
export function storedDateFunctions(connection: Connection): ReadonlySet<string> {
  const definitions = connection
    .prepare("SELECT sql FROM sqlite_schema WHERE type IN ('table', 'index') AND sql NOT NULL")
    .all();
  const names = definitions.flatMap(({ sql }) => namesInExpressions(String(sql)));
  return new Set(names.filter((name) => Object.hasOwn(FUNCTIONS, name)));
}
