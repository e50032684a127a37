/** The properties of a volume, safe mode, open files and leases. */
import { isFieldSet } from '@bufbuild/protobuf';
import { isStoreError, StoreError } from '../../model/errors.js';
import { SafeMode, SetVolumePropertyRequestSchema } from '../../proto/gen/om_commands_pb.js';
import { Status } from '../../proto/gen/om_pb.js';
import { nameOf, required, unsupported } from '../refusals.js';
import { type Commands, pageLimit } from './command.js';
import { syncMarkOf } from './key-messages.js';

/** -1 clears a quota. As in Ozone, 0 and other negative numbers leave it as it is. */
function changeOf(name: 'bytes' | 'keys', given: bigint) {
  const value = Math.min(Number(BigInt.asIntN(64, given)), Number.MAX_SAFE_INTEGER);
  return value === -1 ? { [name]: null } : value > 0 && { [name]: value };
}

function scopeOf(path: string) {
  if (/^\/*$/.test(path)) return {};
  const [, volume, bucket, prefix = ''] = /^\/*([^/]+)\/+([^/]+)(?:\/+(.*))?$/s.exec(path) ?? [];
  if (volume && bucket) return { within: { volume, bucket, prefix } };
  const message = 'open files are listed for / or within a bucket: write /VOLUME/BUCKET';
  throw new StoreError('InvalidName', message);
}

export const administrationCommands: Commands = {
  SetVolumeProperty: {
    async run({ setVolumePropertyRequest }, { om }) {
      const request = required(setVolumePropertyRequest, 'setVolumePropertyRequest');
      const { volumeName: volume, ownerName: owner, quotaInBytes, quotaInNamespace } = request;
      const quota = { ...changeOf('bytes', quotaInBytes), ...changeOf('keys', quotaInNamespace) };
      const hasOwner = isFieldSet(request, SetVolumePropertyRequestSchema.field.ownerName);
      const change = hasOwner ? { owner } : { quota };
      const { isChanged } = await om.call('updateVolume', { volume, ...change });
      return { setVolumePropertyResponse: { response: isChanged } };
    },
  },
  SetSafeMode: {
    async run({ SetSafeModeRequest }) {
      const { safeMode } = required(SetSafeModeRequest, 'SetSafeModeRequest');
      if (safeMode === SafeMode.GET) return { SetSafeModeResponse: { response: false } };
      // Here the reply says whether the store is out of safe mode afterwards.
      if (safeMode === SafeMode.FORCE_EXIT) return { SetSafeModeResponse: { response: true } };
      const what = `SetSafeMode with ${nameOf(SafeMode, safeMode)}`;
      throw unsupported(what, 'it has no safe mode; kontiki-objectstore freeze stops deletion');
    },
  },
  ListOpenFiles: {
    statuses: { InvalidName: Status.INVALID_PATH },
    async run({ ListOpenFilesRequest }, { om, placement }) {
      const { path, count, token } = required(ListOpenFilesRequest, 'ListOpenFilesRequest');
      if (!/^\d{0,15}$/.test(token)) {
        throw new StoreError('InvalidArgument', 'the token is not from a listing: start without');
      }
      const page = { ...scopeOf(path), after: Number(token), limit: pageLimit(count) };
      const { items, isTruncated, total } = await om.call('listOpenFiles', page);
      const replication = await placement.replication();
      const keyInfo = items.map(
        ({ volume, bucket, key, owner, openedMs, openId, parentId, syncedBytes }) => ({
          ...(syncedBytes !== undefined && { metadata: [syncMarkOf(openId)] }),
          volumeName: volume,
          bucketName: bucket,
          keyName: key,
          ownerName: owner,
          creationTime: BigInt(openedMs),
          modificationTime: BigInt(openedMs),
          dataSize: BigInt(syncedBytes ?? 0),
          objectID: BigInt(openId),
          parentID: BigInt(parentId),
          isFile: true,
          ...replication,
          keyLocationList: [{ version: 0n }],
        }),
      );
      return {
        ListOpenFilesResponse: {
          totalOpenKeyCount: BigInt(total),
          hasMore: isTruncated,
          keyInfo,
          ...(isTruncated && { continuationToken: String(items.at(-1)?.openId) }),
          clientID: items.map(({ openId }) => BigInt(openId)),
        },
      };
    },
  },
  RecoverLease: {
    statuses: { InvalidName: Status.INVALID_KEY_NAME },
    // The OM does all of the recovery, and the client takes this status as success.
    async run({ RecoverLeaseRequest }, { om }) {
      const request = required(RecoverLeaseRequest, 'RecoverLeaseRequest');
      const { volumeName: volume, bucketName: bucket, keyName: key, force } = request;
      if (key === '') throw new StoreError('InvalidName', 'a bucket has no lease: name a file');
      const name = JSON.stringify(key);
      await om.call('recoverLease', { volume, bucket, key, force }).catch(async (error) => {
        if (!isStoreError(error, 'NoSuchKey')) throw error;
        // For this status the client says "Path is not a file", as Hadoop's contract demands.
        const found = await om.call('getKey', { volume, bucket, key, withBlocks: false });
        if (!found.isDirectory) throw error;
        throw new StoreError('NotAFile', `${name} is a directory, and has no lease: name a file`);
      });
      return { status: Status.KEY_ALREADY_CLOSED, message: `${name} is closed, and has no lease` };
    },
  },
};
