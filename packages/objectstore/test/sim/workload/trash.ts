/** The trash of Ozone's clients (O-59). Its files are empty, and are told apart by their ETags. */
import { S3_VOLUME } from '#src/model/namespace.js';
import type { Run } from '../run.js';
import { TRASH_OPERATION } from '../settings.js';
import type { Client } from './client.js';
import type { Operation, OperationContext } from './operations.js';

const REF = { volume: S3_VOLUME, bucket: 'with-trash' };
/** Only the first two are emptied. The second is a checkpoint that a client has named. */
const PLACES = ['.Trash/ann/Current', '.Trash/bob/200101000000', '.Trash/ann/notes', 'Current'];
const EMPTIED = /^\.Trash\/\w+\/(Current|\d)/;

function moveToTrash({ run, random, client }: OperationContext): Promise<unknown> {
  const { om } = client.cluster;
  const etag = `trash-${run.trashedAtMs.size}`;
  const place = PLACES[random.chance(60) ? 0 : random.below(PLACES.length)] ?? '';
  // A checkpoint of its own, because a file shares the age of the one that it is put into.
  const directory = /\d$/.test(place) ? `${place}-${run.trashedAtMs.size}` : place;
  run.trashedAtMs.set(etag, Infinity);
  return run.history.call(client.process.host, [], async () => {
    await client.store.createBucket(REF.bucket, { ifMissing: true, layout: 'directories' });
    const file = { ...REF, key: etag };
    await om.call('commitKey', { ...file, etag, owner: 'ann', data: { size: 0, blocks: [] } });
    if (EMPTIED.test(place)) run.trashedAtMs.set(etag, run.nowMs);
    const staged = `staged-${etag}`;
    if (directory === place) {
      await om.call('createDirectory', { ...REF, key: directory, owner: 'ann' });
      await om.call('renameKey', { ...file, to: `${directory}/${etag}` });
    } else {
      for (const key of [staged, '.Trash/bob'])
        await om.call('createDirectory', { ...REF, key, owner: 'bob' });
      await om.call('renameKey', { ...file, to: `${staged}/${etag}` });
      await om.call('renameKey', { ...REF, key: staged, to: directory });
    }
    return undefined;
  });
}

/** A file that is still in a trash. */
export async function leftInTrash(
  run: Run,
  { cluster: { om } }: Client,
): Promise<string | undefined> {
  if (run.trashedAtMs.size === 0) return undefined;
  const { items: buckets } = await om.call('listBuckets', {
    volume: REF.volume,
    prefix: REF.bucket,
    limit: 1,
  });
  if (buckets.length === 0) return undefined;
  const { items } = await om.call('listKeys', { ...REF, prefix: '.Trash/', limit: 1000 });
  const left = items.find(({ key }) => EMPTIED.test(key));
  return left && `${left.key} is still in the trash`;
}

export const TRASH_OPERATIONS: readonly Operation[] = [
  { name: TRASH_OPERATION, weight: 4, run: moveToTrash },
];
