/** The row that says what a database holds. */
import { type Transaction, table } from './types.js';

export interface Format {
  readonly name: string;
  readonly version: number;
}

export const FORMAT = table<Format>('_format');

/**
 * The SCM's database and the block index get this version with their first shard, so that a release
 * without erasure coding refuses them by name. A store that never uses it stays at version 1.
 */
export const CODED_VERSION = 2;
const CODED_NAMES = ['scm', 'datanode'];

export function markCoded(tx: Transaction, name: string): void {
  if (tx.get(FORMAT, '')?.version === CODED_VERSION) return;
  tx.put(FORMAT, '', { name, version: CODED_VERSION });
}

export function isReadable(found: Format, wanted: Format): boolean {
  const isCoded = found.version === CODED_VERSION && CODED_NAMES.includes(found.name);
  return found.name === wanted.name && (found.version === wanted.version || isCoded);
}
