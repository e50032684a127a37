/** The snapshots of a bucket. Their keys are read with the ordinary commands. */
import type { SnapshotChange, SnapshotInfo } from '../../model/snapshots.js';
import { Status } from '../../proto/gen/om_pb.js';
import {
  DiffReportEntryProto_DiffTypeProto as DiffType,
  SnapshotDiffResponse_JobStatusProto as JobStatus,
  SnapshotStatusProto,
} from '../../proto/gen/om_snapshots_pb.js';
import { required } from '../refusals.js';
import { type Call, type Commands, pageLimit } from './command.js';

const DIFF_TYPES = {
  delete: DiffType.DELETE,
  rename: DiffType.RENAME,
  create: DiffType.CREATE,
  modify: DiffType.MODIFY,
} as const;
const statuses = { InvalidName: Status.INVALID_SNAPSHOT_ERROR };

const refOf = (request: { volumeName: string; bucketName: string }) => ({
  volume: request.volumeName,
  bucket: request.bucketName,
});

/** Usage counts one replica, as it does for buckets. */
function snapshotMessage({ id, name, volume, bucket, createdMs, usedBytes }: SnapshotInfo) {
  return {
    snapshotID: { mostSigBits: BigInt(createdMs), leastSigBits: BigInt(id) },
    name,
    volumeName: volume,
    bucketName: bucket,
    snapshotStatus: SnapshotStatusProto.SNAPSHOT_ACTIVE,
    creationTime: BigInt(createdMs),
    snapshotPath: `${volume}/${bucket}`,
    referencedSize: BigInt(usedBytes),
    referencedReplicatedSize: BigInt(usedBytes),
  };
}

function entryMessage({ type, key, to }: SnapshotChange) {
  return {
    diffType: DIFF_TYPES[type],
    sourcePath: key,
    ...(to !== undefined && { targetPath: to }),
  };
}

/** The shell shows a single page, so the OM's short pages are joined until this one is full. */
async function fullPage(
  { om }: Call,
  range: { volume: string; bucket: string; from: string; to?: string },
  first: string,
  limit: number,
) {
  const changes: SnapshotChange[] = [];
  let token: string | undefined = first;
  while (token !== undefined && changes.length < limit) {
    const more: { limit: number; token?: string } = {
      limit: limit - changes.length,
      ...(token && { token }),
    };
    const page = await om.call('diffSnapshots', { ...range, ...more });
    changes.push(...page.items);
    token = page.next;
  }
  const order = Object.keys(DIFF_TYPES);
  return { changes: changes.sort((a, b) => order.indexOf(a.type) - order.indexOf(b.type)), token };
}

export const snapshotCommands: Commands = {
  CreateSnapshot: {
    statuses,
    async run({ createSnapshotRequest }, { om }) {
      const request = required(createSnapshotRequest, 'CreateSnapshotRequest');
      const name = request.snapshotName;
      const created = await om.call('createSnapshot', { ...refOf(request), ...(name && { name }) });
      return { createSnapshotResponse: { snapshotInfo: snapshotMessage(created) } };
    },
  },
  GetSnapshotInfo: {
    async run({ snapshotInfoRequest }, { om }) {
      const request = required(snapshotInfoRequest, 'SnapshotInfoRequest');
      const found = await om.call('getSnapshot', { ...refOf(request), name: request.snapshotName });
      return { snapshotInfoResponse: { snapshotInfo: snapshotMessage(found) } };
    },
  },
  ListSnapshot: {
    async run({ listSnapshotRequest }, { om }) {
      const request = required(listSnapshotRequest, 'ListSnapshotRequest');
      const { items, isTruncated } = await om.call('listSnapshots', {
        ...refOf(request),
        prefix: request.prefix,
        after: request.prevSnapshot,
        limit: pageLimit(request.maxListResult),
      });
      const last = isTruncated ? items.at(-1) : undefined;
      const snapshotInfo = items.map(snapshotMessage);
      return { listSnapshotResponse: { snapshotInfo, ...(last && { lastSnapshot: last.name }) } };
    },
  },
  RenameSnapshot: {
    statuses,
    async run({ renameSnapshotRequest }, { om }) {
      const request = required(renameSnapshotRequest, 'RenameSnapshotRequest');
      const names = { name: request.snapshotOldName, to: request.snapshotNewName };
      const renamed = await om.call('renameSnapshot', { ...refOf(request), ...names });
      return { renameSnapshotResponse: { snapshotInfo: snapshotMessage(renamed) } };
    },
  },
  DeleteSnapshot: {
    async run({ deleteSnapshotRequest }, { om }) {
      const request = required(deleteSnapshotRequest, 'DeleteSnapshotRequest');
      await om.call('deleteSnapshot', { ...refOf(request), name: request.snapshotName });
      return {};
    },
  },
  SnapshotDiff: {
    async run({ snapshotDiffRequest }, call) {
      const request = required(snapshotDiffRequest, 'snapshotDiffRequest');
      const { volumeName, bucketName, fromSnapshot, toSnapshot } = request;
      const range = { ...refOf(request), from: fromSnapshot, to: toSnapshot };
      const { changes, token } = await fullPage(
        call,
        range,
        request.token,
        pageLimit(request.pageSize),
      );
      const snapshotDiffReport = {
        volumeName,
        bucketName,
        fromSnapshot,
        toSnapshot,
        diffList: changes.map(entryMessage),
        ...(token !== undefined && { token }),
      };
      return {
        snapshotDiffResponse: { snapshotDiffReport, jobStatus: JobStatus.DONE, waitTimeInMs: 0n },
      };
    },
  },
};
