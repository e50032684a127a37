import { createHash } from 'node:crypto';
import { loopSize } from '../common/loop-size.js';
import type { Database } from './database.js';
import { RESULTS } from './executor.js';
import { endOfPrefix } from './keys.js';
import { APPLIED } from './positions.js';
import type { Table } from './types.js';

const EVERY_TABLE: Table<unknown> = { prefix: '' };
/** Members write or drop these rows at different moments. */
const LOCAL_PREFIXES = [APPLIED.prefix, RESULTS.prefix, '_flush/'];

export const isReplicated = (key: string): boolean =>
  !LOCAL_PREFIXES.some((prefix) => key.startsWith(prefix));

/** A step takes a few milliseconds. */
const STEP_ROWS = loopSize(256, 30);

/**
 * The SHA-256 of the replicated rows as they are when this is called. It awaits `pause` between
 * its steps, and also finds corruption in rows that nobody asks for.
 */
export function digestOf(
  database: Pick<Database, 'read'>,
  pause: () => Promise<void>,
): Promise<string> {
  return database.read(async (reader) => {
    const hash = createHash('sha256');
    const cursor = reader.scan(EVERY_TABLE, { isBulk: true });
    for (;;) {
      const rows = await cursor.take(STEP_ROWS);
      let local: string | undefined;
      for (const [key, row] of rows) {
        local = LOCAL_PREFIXES.find((prefix) => key.startsWith(prefix));
        if (local === undefined) hash.update(JSON.stringify([key, row], withSortedFields));
      }
      if (rows.length < STEP_ROWS) return hash.digest('hex');
      if (local !== undefined) cursor.seek(endOfPrefix(local));
      await pause();
    }
  });
}

/** The order of a row's fields can depend on whether it was made from a flushed row. */
export function withSortedFields(_name: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
