/**
 * Makes the usage of an OM agree with its keys again, after a restore has lost some of its rows
 * (spec: O-137a). Otherwise a lost key would count against a quota for good, and its bucket or
 * directory could never be deleted.
 */

import { loopSize } from '../common/loop-size.js';
import type { Database } from '../db/database.js';
import { numberKey } from '../db/keys.js';
import type { Entry, Table } from '../db/types.js';
import { STORE_ID } from './state/buckets.js';
import { BUCKETS, HISTORY, IMPORTS, KEYS, UPLOADS, USAGE, type Usage } from './state/tables.js';

const PAGE_ROWS = loopSize(4096, 7);
const UNUSED: Usage = { bytes: 0, keys: 0 };

const sum = (a: Usage, b: Usage): Usage => ({ bytes: a.bytes + b.bytes, keys: a.keys + b.keys });

async function* rowsOf<Row>(om: Database, table: Table<Row>, id?: number) {
  const prefix = id === undefined ? '' : numberKey(id);
  for await (const page of om.pages(table, { prefix }, PAGE_ROWS)) yield* page as Entry<Row>[];
}

export async function recountUsage(om: Database): Promise<void> {
  const buckets = [];
  for await (const [, bucket] of rowsOf(om, BUCKETS)) buckets.push(bucket);
  for await (const [, { bucket }] of rowsOf(om, IMPORTS)) buckets.push(bucket);
  const totals = new Map<number, Usage>([[STORE_ID, UNUSED]]);
  for (const { id, volumeId } of buckets) {
    let usage = await recountBelow(om, id, new Set());
    for await (const [, { kind, size }] of rowsOf(om, HISTORY, id)) {
      if (kind !== 'marker') usage = sum(usage, { bytes: size, keys: 1 });
    }
    for await (const [, { bytes }] of rowsOf(om, UPLOADS, id)) {
      usage = sum(usage, { bytes, keys: 0 });
    }
    await setUsage(om, id, usage);
    for (const owner of [STORE_ID, volumeId]) {
      totals.set(owner, sum(totals.get(owner) ?? UNUSED, usage));
    }
  }
  for (const [id, usage] of totals) await setUsage(om, id, usage);
}

/**
 * Returns the usage of the current keys below a bucket or a directory, and corrects that of the
 * directories among them. An outdated row may name one of the `ancestors`, which is not followed.
 */
async function recountBelow(om: Database, id: number, ancestors: Set<number>): Promise<Usage> {
  let usage = UNUSED;
  ancestors.add(id);
  for await (const [key, row] of rowsOf(om, KEYS, id)) {
    if (row.kind !== 'directory') usage = sum(usage, { bytes: row.size, keys: 1 });
    // A directory has a second row, whose name ends with a slash.
    else if (!key.endsWith('/') && !ancestors.has(row.id)) {
      const below = await recountBelow(om, row.id, ancestors);
      await setUsage(om, row.id, below);
      usage = sum(usage, below);
    }
  }
  ancestors.delete(id);
  return usage;
}

async function setUsage(om: Database, id: number, usage: Usage): Promise<void> {
  const key = numberKey(id);
  const { bytes, keys } = (await om.load(USAGE, key)) ?? UNUSED;
  if (bytes === usage.bytes && keys === usage.keys) return;
  om.write((tx) => {
    if (usage.bytes === 0 && usage.keys === 0) tx.delete(USAGE, key);
    else tx.put(USAGE, key, usage);
  });
  await om.capacity();
}
