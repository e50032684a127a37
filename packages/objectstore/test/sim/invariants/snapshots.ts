/** A snapshot keeps its keys and their bytes until it is deleted (O-70, O-71, O-74). */
import { S3_VOLUME } from '#src/model/namespace.js';
import { snapshotPrefix } from '#src/model/snapshots.js';
import { identify, type Value } from '../../chaos/contents.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Span } from '../setbacks.js';
import { clearBucket } from '../workload/buckets.js';
import type { Client } from '../workload/client.js';
import { describeBlock } from '../workload/copies.js';
import { type Endpoint, storeEndpoint } from '../workload/endpoints.js';
import { holdsItsValue } from './removals.js';

const NAME = 'snapshots';

export type Keys = ReadonlyMap<string, Value>;

export interface Snapshot {
  readonly bucket: string;
  readonly name: string;
  readonly keys: Keys;
  /** From the creation of its bucket to its own. */
  readonly made: Span;
}

/** The OM frees no block of a key that a snapshot has. */
export function snapshots(run: Run): Observer {
  return {
    onDeletion(block) {
      if (!holdsItsValue(run, block)) return;
      for (const { bucket, name, keys, made } of run.snapshots) {
        if (![...keys.values()].includes(block.value) || run.tolerance.mayBeUndone(made)) continue;
        run.fail(NAME, `the OM deletes ${describeBlock(block)} of ${bucket}'s snapshot ${name}`);
      }
    },
  };
}

/** Lists and reads a snapshot, or without a name the present, and compares it with `keys`. */
export async function checkKeys(
  run: Run,
  { client, endpoint }: { readonly client: Client; readonly endpoint: Endpoint },
  { bucket, name, keys, made }: Omit<Snapshot, 'name'> & { readonly name?: string },
): Promise<void> {
  const prefix = name === undefined ? '' : snapshotPrefix(name);
  const fail = (what: string): void => {
    if (!run.tolerance.mayBeUndone(made)) run.fail(NAME, `${bucket}/${prefix} ${what}`);
  };
  const args = { volume: S3_VOLUME, bucket, prefix, limit: 1000 };
  const { items } = await client.cluster.om.call('listKeys', args);
  const listed = items.map(({ key }) => key.slice(prefix.length)).join();
  const wanted = [...keys.keys()].sort().join();
  if (listed !== wanted) fail(`lists [${listed}], and must have [${wanted}]`);
  for (const [key, value] of keys) {
    if (run.tolerance.mayBeUndone(made) || run.ledger.mayBeLost(value)) continue;
    const bytes = await endpoint.get(`${bucket}/${prefix}${key}`);
    const found = bytes && identify(bytes).value;
    if (found !== value) fail(`has ${found} in ${key}, and must have ${value}`);
    if (name !== undefined) run.reach('bucket snapshot read');
  }
}

/** After the faults, each snapshot must be whole. All are then deleted, with the buckets' keys. */
export async function clearSnapshots(run: Run, client: Client): Promise<undefined> {
  for (const snapshot of run.snapshots) {
    if (!run.tolerance.mayBeUndone(snapshot.made)) {
      await checkKeys(run, { client, endpoint: storeEndpoint(client) }, snapshot);
    }
    run.snapshots.delete(snapshot);
  }
  for (const bucket of run.snapshotBuckets) await clearBucket(client, bucket);
  return undefined;
}
