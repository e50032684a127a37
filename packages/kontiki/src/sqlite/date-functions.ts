import type { Connection, Statement, Value } from './driver.js';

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

/** SQLite reads bytes as text, and text up to a NUL. */
function textOf(value: Value | undefined): string | undefined {
  const text = value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value;
  return typeof text === 'string' ? text.split('\0', 1)[0] : undefined;
}

function isLocal(values: readonly Value[], times: readonly number[]): boolean {
  const isNow = (at: number): boolean =>
    at >= values.length || /^(now|subsec(ond)?)$/i.test(textOf(values[at]) ?? '');
  return (
    times.some(isNow) ||
    values.slice(1).some((value) => /^(localtime|utc)$/i.test(textOf(value) ?? ''))
  );
}

/**
 * SQL's date functions read the clock or the time zone for some arguments, which may come from a
 * caller or from a row. So they are replaced by functions that first call `onLocal` for those, and
 * leave the work to the originals of another connection.
 */
export function watchDateFunctions(
  connection: Connection,
  originals: () => Connection,
  onLocal: (name: string) => void,
): void {
  for (const [name, times] of Object.entries(FUNCTIONS)) {
    const byCount: Statement[] = [];
    connection.define(name, (...values) => {
      if (isLocal(values, times)) onLocal(name);
      byCount[values.length] ??= originals().prepare(
        `SELECT ${name}(${values.map(() => '?')}) AS result`,
      );
      return byCount[values.length]?.get(...values)?.['result'] ?? null;
    });
  }
}
