/** The methods for snapshots of buckets. */
import * as v from 'valibot';
import type { Commands, Queries } from '../../db/definition.js';
import { numberKey } from '../../db/keys.js';
import type { PolicyTags } from '../../model/access/rights.js';
import { StoreError } from '../../model/errors.js';
import { SNAPSHOT_ROOT } from '../../model/snapshots.js';
import type { BucketRef } from '../../rpc/api/om-api.js';
import type { SnapshotCommands, SnapshotQueries } from '../../rpc/api/snapshot-api.js';
import type { Empty } from '../../rpc/control/service.js';
import {
  removeSnapshot,
  renameSnapshot,
  requireAdministrator,
  requireSnapshot,
  takeSnapshot,
} from '../snapshots/catalog.js';
import { differenceOf } from '../snapshots/difference.js';
import { RestoreStep, startRestore } from '../snapshots/restore.js';
import { noteScheduleRun, runSchedule } from '../snapshots/schedule.js';
import { requireBucket } from '../state/buckets.js';
import { MAX_PAGE_ITEMS } from '../state/limits.js';
import { RESTORED, RESTORES, SNAPSHOTS } from '../state/snapshot-tables.js';
import { childKey } from '../state/tables.js';
import { fields, pageOf } from './method-types.js';
import { between, bucketRef, name, optionalName, pageArgs } from './schemas.js';

const snapshotRef = { ...bucketRef, name };

function checkPrefix(prefix: string): void {
  if (!prefix.startsWith(SNAPSHOT_ROOT)) return;
  const message = `a prefix names keys as the bucket has them: leave out ${SNAPSHOT_ROOT}NAME/`;
  throw new StoreError('InvalidArgument', message);
}

export const snapshotCommands: Commands<SnapshotCommands> = {
  createSnapshot: {
    since: 2,
    parse: fields({ ...bucketRef, name: optionalName }),
    apply: (tx, args, { timeMs }) =>
      takeSnapshot(tx, requireBucket(tx, args), { name: args.name, origin: 'manual', timeMs }),
  },
  renameSnapshot: {
    since: 2,
    parse: fields({ ...snapshotRef, to: name }),
    async apply(tx, args) {
      requireAdministrator(tx, args, 'rename a snapshot');
      const bucket = requireBucket(tx, args);
      return await renameSnapshot(
        tx,
        bucket,
        await requireSnapshot(tx, bucket, args.name),
        args.to,
      );
    },
  },
  deleteSnapshot: {
    since: 2,
    parse: fields(snapshotRef),
    async apply(tx, args) {
      requireAdministrator(tx, args, 'delete a snapshot');
      const bucket = requireBucket(tx, args);
      await removeSnapshot(tx, bucket, await requireSnapshot(tx, bucket, args.name));
      return {};
    },
  },
  restoreSnapshot: {
    since: 2,
    parse: fields({ ...snapshotRef, prefix: optionalName }),
    async apply(tx, args, { timeMs }) {
      requireAdministrator(tx, args, 'restore a snapshot');
      const bucket = requireBucket(tx, args);
      const snapshot = await requireSnapshot(tx, bucket, args.name);
      checkPrefix(args.prefix ?? '');
      return startRestore(tx, bucket, { snapshot, prefix: args.prefix ?? '', timeMs });
    },
  },
};

export const snapshotQueries: Queries<SnapshotQueries> = {
  getSnapshot: {
    parse: fields(snapshotRef),
    run: (reader, args) => requireSnapshot(reader, requireBucket(reader, args), args.name),
  },
  listSnapshots: {
    parse: fields({ ...bucketRef, ...pageArgs }),
    run(reader, { prefix = '', after = '', limit, ...ref }) {
      const { id } = requireBucket(reader, ref);
      const range = { prefix: childKey(id, prefix), from: `${childKey(id, after)}\0` };
      return pageOf(reader.scan(SNAPSHOTS, range), limit, (snapshot) => snapshot);
    },
  },
  diffSnapshots: {
    parse: fields({
      ...bucketRef,
      from: name,
      to: optionalName,
      prefix: optionalName,
      token: v.optional(name),
      limit: between(1, MAX_PAGE_ITEMS),
    }),
    async run(reader, { from, to, prefix = '', token, limit, ...ref }) {
      const bucket = requireBucket(reader, ref);
      const fromId = (await requireSnapshot(reader, bucket, from)).id;
      const toId = to === undefined ? undefined : (await requireSnapshot(reader, bucket, to)).id;
      if (toId !== undefined && toId < fromId) {
        const message = `the snapshot ${to} is older than ${from}: name the older one first`;
        throw new StoreError('InvalidArgument', message);
      }
      checkPrefix(prefix);
      return differenceOf(reader, bucket, { fromId, toId, prefix, token, limit });
    },
  },
  getRestore: {
    parse: fields(bucketRef),
    async run(reader, ref) {
      const id = numberKey(requireBucket(reader, ref).id);
      const restore = (await reader.load(RESTORES, id))?.info ?? (await reader.load(RESTORED, id));
      return restore === undefined ? {} : { restore };
    },
  },
};

export interface InternalSnapshotCommands {
  /** Does the next step of a bucket's restore, if one is running. The leader reads the policies. */
  continueRestore(args: BucketRef & { budget: number; policyTags?: PolicyTags }): Empty;
  /** Takes the snapshot that a bucket's schedule asks for, if it is due. */
  runSnapshotSchedule(args: BucketRef & { bucketId: number }): Empty;
}

const trusted = <Args>(args: unknown): Args => args as Args;

export const internalSnapshotCommands: Commands<InternalSnapshotCommands> = {
  continueRestore: {
    since: 2,
    parse: trusted,
    async apply(tx, args, { timeMs }) {
      const bucket = requireBucket(tx, args);
      const job = await tx.load(RESTORES, numberKey(bucket.id));
      if (job === undefined) return {};
      await new RestoreStep(tx, bucket, job, timeMs, args.policyTags).run(args.budget);
      return {};
    },
  },
  runSnapshotSchedule: {
    since: 2,
    parse: trusted,
    apply: (tx, ref, { timeMs }) => runSchedule(tx, ref, timeMs).then(() => ({})),
    // The next attempt comes after an interval, so that failures do not fill the log.
    onRefusal: (tx, { bucketId }, { timeMs }) => noteScheduleRun(tx, bucketId, timeMs),
  },
};
