/**
 * The row that says what a database holds. Every release refuses a version that it does not know,
 * so this row is what keeps an earlier one from misreading the other rows (spec: O-94).
 */
import { LEVEL, levelOf, RELEASE_LEVEL } from './levels.js';
import { residentTable, type Transaction } from './types.js';

export interface Format {
  readonly name: string;
  readonly version: number;
}

export const FORMAT = residentTable<Format>('_format');

/**
 * The SCM's database and the block index get this version with their first shard, so that a release
 * without erasure coding refuses them by name.
 */
export const CODED_VERSION = 2;
const CODED_NAMES = ['scm', 'datanode'];

/**
 * From this level on, the version of the OM's and the SCM's database is its level. Level 2 must
 * leave the version alone, since members of 0.2.0 apply the same entries and share the same rows.
 */
export const FIRST_GUARDED_LEVEL = 3;

export function markCoded(tx: Transaction, name: string): void {
  if ((tx.get(FORMAT, '')?.version ?? 1) >= CODED_VERSION) return;
  tx.put(FORMAT, '', { name, version: CODED_VERSION });
}

/** Ends each transaction that is applied at a level, so that no row is stored without the guard. */
export function noteLevel(tx: Transaction, level: number): void {
  if (level > levelOf(tx)) tx.put(LEVEL, '', level);
  const format = level < FIRST_GUARDED_LEVEL ? undefined : tx.get(FORMAT, '');
  if (format !== undefined && format.version < level) {
    tx.put(FORMAT, '', { name: format.name, version: level });
  }
}

export function isReadable({ name, version }: Format, wanted: Format): boolean {
  const isCoded = version === CODED_VERSION && CODED_NAMES.includes(name);
  const isOfLevel = version >= FIRST_GUARDED_LEVEL && version <= RELEASE_LEVEL;
  return name === wanted.name && (version === wanted.version || isCoded || isOfLevel);
}
