/** The snapshots of a bucket, within the limits of one access key. */
import type { SnapshotAction, SnapshotListing, SnapshotSource } from 'kontiki-console';
import type { ClusterClient } from '../client/cluster-client.js';
import { scheduleChange } from '../client/keys/snapshots.js';
import { allPages, PAGE_SIZE } from '../client/pages.js';
import { isUnlimited } from '../model/access/rights.js';
import { type SnapshotInfo, snapshotPrefix } from '../model/snapshots.js';
import type { Authorizer } from './authorizer.js';
import { shown } from './errors.js';
import { requireAdministrator } from './settings.js';

const ROWS_PER_PAGE = 100;
const KINDS = {
  create: 'created',
  modify: 'modified',
  delete: 'deleted',
  rename: 'renamed',
} as const;
/** A difference names keys of the whole bucket, so it needs the right to list them all. */
const WHOLE_BUCKET = { values: { 's3:prefix': '' } };

type Cluster = Pick<ClusterClient, 'om'>;

export function snapshotSourceOf(cluster: Cluster, access: Authorizer): SnapshotSource {
  return {
    list: (bucket, cursor) => shown(list(cluster, access, bucket, cursor)),
    diff: (bucket, name, cursor) => shown(diff(cluster, access, { bucket, from: name }, cursor)),
    act: (bucket, action) => shown(act(cluster, access, bucket, action)),
  };
}

/** The newest comes first. The cursor is the id of the last one shown. */
async function list(
  { om }: Cluster,
  access: Authorizer,
  name: string,
  cursor: string | undefined,
): Promise<SnapshotListing> {
  // The usage of a snapshot is that of its bucket, which only those see who may read its settings.
  const { bucket, ref } = await access.open('GetBucketVersioning', { bucket: name });
  const all = await allPages((last: SnapshotInfo | undefined) =>
    om.call('listSnapshots', { ...ref, limit: PAGE_SIZE, ...(last && { after: last.name }) }),
  );
  const rest = all.filter(({ id }) => cursor === undefined || id < Number(cursor));
  const page = rest.sort((a, b) => b.id - a.id).slice(0, ROWS_PER_PAGE);
  const plan = bucket.snapshotSchedule;
  return {
    items: page.map(({ name, createdMs, keyCount, usedBytes }) => ({
      name,
      createdMs,
      objects: keyCount,
      bytes: usedBytes,
    })),
    next: rest.length > page.length ? `${page.at(-1)?.id}` : null,
    schedule: plan ? { everyMinutes: plan.intervalMs / 60_000, keep: plan.keep } : null,
    canCreate: access.may('PutBucketVersioning', { bucket }),
    canManage: access.key.isAdmin === true && isUnlimited(access.key),
  };
}

async function diff(
  { om }: Cluster,
  access: Authorizer,
  { bucket, from }: { bucket: string; from: string },
  token: string | undefined,
) {
  const { ref, bucket: found } = await access.open('ListBucket', { bucket }, WHOLE_BUCKET);
  access.authorize('ListBucket', { bucket: found, values: { 's3:prefix': snapshotPrefix(from) } });
  const page = await om.call('diffSnapshots', {
    ...ref,
    from,
    limit: ROWS_PER_PAGE,
    ...(token && { token }),
  });
  const items = page.items.map(({ type, key, to = null }) => ({ kind: KINDS[type], key, to }));
  return { items, next: page.next ?? null };
}

async function act(
  { om }: Cluster,
  access: Authorizer,
  bucket: string,
  request: SnapshotAction,
): Promise<string> {
  const { ref } = await access.open('PutBucketVersioning', { bucket });
  if (request.action !== 'create') requireAdministrator(access.key, 'This');
  switch (request.action) {
    case 'create': {
      const made = await om.call('createSnapshot', {
        ...ref,
        ...(request.name && { name: request.name }),
      });
      return `Created the snapshot ${made.name}`;
    }
    case 'delete':
      await om.call('deleteSnapshot', { ...ref, name: request.name });
      return `Deleted the snapshot ${request.name}`;
    case 'restore': {
      const { name, prefix } = request;
      const { undoSnapshot } = await om.call('restoreSnapshot', {
        ...ref,
        name,
        ...(prefix && { prefix }),
      });
      return `The restore has begun. The state before it is kept as ${undoSnapshot}.`;
    }
    case 'schedule': {
      const plan = request.schedule;
      const change = scheduleChange(
        plan && { intervalMs: plan.everyMinutes * 60_000, keep: plan.keep },
      );
      await om.call('updateBucket', { ...ref, ...change });
      return plan ? 'Saved the schedule' : 'Ended the schedule';
    }
  }
}
