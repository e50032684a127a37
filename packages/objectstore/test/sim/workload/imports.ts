/**
 * Imports of buckets (O-100), whose commands may remove locked versions. The versions are empty, so
 * that they can stay for good without holding space.
 */

import { isStoreError } from '#src/model/errors.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import type { ImportRef } from '#src/rpc/om/imports.js';
import { DAY_MS } from '../settings.js';
import type { Client } from './client.js';
import { repairImport, SOURCE } from './import-repairs.js';
import type { Operation, OperationContext } from './operations.js';

const NAME = 'imports';
/** The name of one begins with that of another. */
const KEYS = ['a', 'ab', 'b'];
const SETTINGS = { versioning: 'enabled', objectLock: {} } as const;

async function importVersion({ cluster }: Client, ref: ImportRef, key: string): Promise<void> {
  const untilMs = Math.floor(cluster.runtime.clock.wallTimeMs()) + 3000 * DAY_MS;
  const content = { kind: 'data', data: { size: 0, blocks: [] } } as const;
  const lock = { retention: { mode: 'COMPLIANCE', untilMs } } as const;
  await cluster.om.call('importVersion', { ...ref, key, modifiedMs: 1, content, lock });
}

/** An importer begins one key again. It then gives up, or finishes while another one gives up. */
async function importBucket(context: OperationContext): Promise<undefined> {
  const { run, random, client } = context;
  const { om } = client.cluster;
  const startedMs = run.nowMs;
  const bucket = `imported-${random.nextUint32()}`;
  const { bucketId } = await om.call('beginImport', {
    source: SOURCE,
    bucket,
    fingerprint: 'one',
    owner: 'admin',
    createdMs: 1,
    hasVersions: true,
  });
  const ref: ImportRef = { volume: S3_VOLUME, bucket, bucketId };
  const expect = async (keys: readonly string[]): Promise<void> => {
    const { items } = await om.call('listVersions', { ...ref, prefix: '', limit: 10 });
    const found = items.map(({ key }) => key);
    if (`${found}` === `${keys}`) return;
    if (run.tolerance.mayBeUndone({ startedMs, endedMs: run.nowMs })) return;
    run.fail(NAME, `${bucket} has versions of [${found}], and not of [${keys}]`);
  };
  await Promise.all(KEYS.map((key) => importVersion(client, ref, key)));
  await om.call('discardImport', { ...ref, key: 'a' });
  await expect(KEYS.slice(1));
  if (random.chance(30)) {
    await om.call('discardImport', ref);
    run.reach('import discarded');
    return;
  }
  await om.call('finishImport', { ...ref, settings: SETTINGS, objects: KEYS.length - 1 });
  await om.call('discardImport', random.chance(50) ? ref : { ...ref, key: 'b' }).catch((error) => {
    if (!isStoreError(error, 'PreconditionFailed')) throw error;
    run.reach('late discard of an import refused');
  });
  await expect(KEYS.slice(1));
  await repairImport(context, ref, 'b', startedMs);
}

export const IMPORT_OPERATIONS: readonly Operation[] = [
  {
    name: 'import a bucket',
    weight: 2,
    run: (one) => one.run.history.call(one.client.process.host, [], () => importBucket(one)),
  },
];
