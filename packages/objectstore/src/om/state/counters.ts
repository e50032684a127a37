import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { MAX_COUNTS } from './limits.js';
import { COUNTERS, type Counters } from './tables.js';

/** The S3 volume exists from the start, with the id 1. */
const INITIAL: Counters = {
  lastId: 1,
  volumes: 1,
  buckets: 0,
  accessKeys: 0,
  accessKeysEver: 0,
  openKeys: 0,
  leases: 0,
  multipartUploads: 0,
  deadlines: 0,
  garbage: 0,
  freedBlocks: 0,
};

export function countersOf(reader: Pick<Reader, 'get'>): Counters {
  return reader.get(COUNTERS, '') ?? INITIAL;
}

/** Returns the new value. */
export function addCount(tx: Transaction, name: keyof Counters, delta: number): number {
  const counters: Record<keyof Counters, number> = { ...countersOf(tx) };
  counters[name] += delta;
  tx.put(COUNTERS, '', counters);
  return counters[name];
}

/** Counts one more, within the limit. */
export function admit(tx: Transaction, name: keyof typeof MAX_COUNTS): void {
  if (addCount(tx, name, 1) <= MAX_COUNTS[name]) return;
  const what = name.replace(/[A-Z]/, (letter) => ` ${letter.toLowerCase()}`);
  const message = `the store has its limit of ${MAX_COUNTS[name]} ${what}: remove or finish some`;
  throw new StoreError('LimitExceeded', message);
}

export function nextId(tx: Transaction): number {
  return addCount(tx, 'lastId', 1);
}
