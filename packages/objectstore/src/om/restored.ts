import { numberKey, textOfKey } from '../db/keys.js';
import type { Transaction } from '../db/types.js';
import type { OmStatistics } from '../rpc/api/om-api.js';
import { statisticsOf } from './methods/accounting.js';
import { addCount } from './state/counters.js';
import { FROZEN, KEYS } from './state/tables.js';

/** More ids than a store gives out between two backups. */
const ID_LEAP = 2 ** 32;

/**
 * Changes a copy of the OM from which a new cluster starts. It is frozen, because what it would
 * free may be needed by a later state. Clients may still hold version ids and upload ids that were
 * given out after the copy, so its ids skip past those.
 */
export function prepareRestoredOm(tx: Transaction): OmStatistics {
  tx.put(FROZEN, '', true);
  addCount(tx, 'lastId', ID_LEAP);
  return statisticsOf(tx);
}

/** The name in the stored key of an object's row: within its bucket, or else its directory. */
export function keyNameIn(storedKey: string): string | undefined {
  if (!storedKey.startsWith(KEYS.prefix)) return undefined;
  return textOfKey(storedKey.slice(KEYS.prefix.length + numberKey(0).length));
}
