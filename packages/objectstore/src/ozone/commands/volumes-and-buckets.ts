import { isFieldSet } from '@bufbuild/protobuf';
import { StoreError } from '../../model/errors.js';
import {
  aclEntriesOf,
  type BucketInfo,
  type BucketLayout,
  type Quota,
  S3_VOLUME,
} from '../../model/namespace.js';
import { NodeType, StorageTypeProto } from '../../proto/gen/hdds_pb.js';
import { ListVolumeRequest_Scope as Scope } from '../../proto/gen/om_commands_pb.js';
import { Status } from '../../proto/gen/om_pb.js';
import {
  BucketArgsSchema,
  BucketInfoSchema,
  BucketLayoutProto,
  type BucketInfo as BucketMessage,
} from '../../proto/gen/om_types_pb.js';
import type { CountedVolume } from '../../rpc/api/om-api.js';
import { defaultReplicationOf } from '../coding.js';
import { nameOf, required, unsupported } from '../refusals.js';
import { aclMessage } from './acl-messages.js';
import { addFirstAcl } from './acls.js';
import { type Call, type Commands, keyValuesOf, pageLimit, pairsOf } from './command.js';

/**
 * That of Ozone 2.2.0. A version includes all lower ones, so a lower number would take away light
 * listings, tags and conditional writes.
 */
const OM_VERSION = 12;
const NO_QUOTA = -1n;

export function volumeMessage(volume: CountedVolume) {
  const { name, id, owner, createdMs, metadata, quota, bucketCount = 0 } = volume;
  return {
    volume: name,
    adminName: volume.creator ?? owner,
    ownerName: owner,
    objectID: BigInt(id),
    creationTime: BigInt(createdMs),
    modificationTime: BigInt(volume.modifiedMs ?? createdMs),
    volumeAcls: aclEntriesOf(volume).map(aclMessage),
    quotaInBytes: BigInt.asUintN(64, BigInt(quota.bytes ?? NO_QUOTA)),
    quotaInNamespace: BigInt(quota.keys ?? NO_QUOTA),
    usedNamespace: BigInt(bucketCount),
    metadata: keyValuesOf(metadata),
  };
}

function bucketMessage(bucket: BucketInfo) {
  const { OBJECT_STORE, FILE_SYSTEM_OPTIMIZED } = BucketLayoutProto;
  const source = bucket.link?.source;
  return {
    volumeName: bucket.volume,
    bucketName: bucket.name,
    ...defaultReplicationOf(bucket.redundancy),
    owner: bucket.owner,
    objectID: BigInt(bucket.id),
    isVersionEnabled: bucket.versioning === 'enabled',
    storageType: StorageTypeProto.DISK,
    bucketLayout: bucket.layout === 'flat' ? OBJECT_STORE : FILE_SYSTEM_OPTIMIZED,
    creationTime: BigInt(bucket.createdMs),
    modificationTime: BigInt(bucket.createdMs),
    usedBytes: BigInt(bucket.usedBytes),
    usedNamespace: BigInt(bucket.keyCount),
    quotaInBytes: BigInt(bucket.quota?.bytes ?? NO_QUOTA),
    quotaInNamespace: BigInt(bucket.quota?.keys ?? NO_QUOTA),
    metadata: keyValuesOf(bucket.metadata),
    ...(source && { sourceVolume: source.volume, sourceBucket: source.bucket }),
  };
}

/** A negative number means none, also in an unsigned field; so does the 0 of an absent field. */
function quotaOf(given: { quotaInBytes: bigint; quotaInNamespace: bigint }): Quota {
  const limit = (value: bigint): number =>
    Math.min(Number(BigInt.asIntN(64, value)), Number.MAX_SAFE_INTEGER);
  const bytes = limit(given.quotaInBytes);
  const keys = limit(given.quotaInNamespace);
  return { ...(bytes > 0 && { bytes }), ...(keys > 0 && { keys }) };
}

function layoutOf(info: BucketMessage): BucketLayout {
  if (!isFieldSet(info, BucketInfoSchema.field.bucketLayout)) return 'directories';
  if (info.bucketLayout === BucketLayoutProto.OBJECT_STORE) return 'flat';
  if (info.bucketLayout === BucketLayoutProto.FILE_SYSTEM_OPTIMIZED) return 'directories';
  const what = `the bucket layout ${nameOf(BucketLayoutProto, info.bucketLayout)}`;
  throw unsupported(what, 'use FILE_SYSTEM_OPTIMIZED or OBJECT_STORE');
}

function refuseBucketOptions(info: BucketMessage): void {
  const refuse = (what: string) => unsupported(what, 'create the bucket without');
  if (info.beinfo !== undefined) throw refuse('bucket encryption');
  if (info.metadata.some(({ key, value }) => key === 'gdprEnabled' && /^true$/i.test(value))) {
    throw refuse('GDPR encryption');
  }
  if (info.isVersionEnabled) throw refuse("Ozone's bucket versioning");
  if (info.storageType !== StorageTypeProto.DISK) {
    throw refuse(`the storage type ${nameOf(StorageTypeProto, info.storageType)}`);
  }
}

/** Everything that a link shows is its source's, so other options have no effect, as in Ozone. */
async function createLink({ om, user }: Call, info: BucketMessage) {
  await om.call('createLink', {
    volume: info.volumeName,
    bucket: info.bucketName,
    owner: info.owner || user,
    source: { volume: info.sourceVolume, bucket: info.sourceBucket },
    metadata: pairsOf(info.metadata),
  });
  return {};
}

export const volumeCommands: Commands = {
  ServiceList: {
    run: async (_request, { host }) => ({
      serviceListResponse: {
        serviceInfo: [
          { nodeType: NodeType.OM, hostname: host, OMVersion: OM_VERSION, serverDefaults: {} },
        ],
      },
    }),
  },
  GetS3VolumeContext: {
    async run(_request, { om, user }) {
      const volumeInfo = volumeMessage(await om.call('getVolume', { volume: S3_VOLUME }));
      return { getS3VolumeContextResponse: { volumeInfo, userPrincipal: user } };
    },
  },
  CreateVolume: {
    statuses: { InvalidName: Status.INVALID_VOLUME_NAME },
    async run({ createVolumeRequest }, call) {
      const { om, user } = call;
      const info = required(createVolumeRequest?.volumeInfo, 'volumeInfo');
      await om.call('createVolume', {
        volume: info.volume,
        owner: info.ownerName || user,
        metadata: pairsOf(info.metadata),
        quota: quotaOf(info),
      });
      await addFirstAcl(call, { volume: info.volume }, info.volumeAcls);
      return {};
    },
  },
  InfoVolume: {
    async run({ infoVolumeRequest }, { om }) {
      const volume = required(infoVolumeRequest, 'infoVolumeRequest').volumeName;
      const volumeInfo = volumeMessage(await om.call('getVolume', { volume, countBuckets: true }));
      return { infoVolumeResponse: { volumeInfo } };
    },
  },
  DeleteVolume: {
    async run({ deleteVolumeRequest }, { om }) {
      const volume = required(deleteVolumeRequest, 'deleteVolumeRequest').volumeName;
      await om.call('deleteVolume', { volume });
      return {};
    },
  },
  ListVolume: {
    async run({ listVolumeRequest }, { om, user }) {
      const request = required(listVolumeRequest, 'listVolumeRequest');
      const { items } = await om.call('listVolumes', {
        ...(request.scope !== Scope.VOLUMES_BY_CLUSTER && { owner: request.userName || user }),
        prefix: request.prefix,
        after: request.prevKey,
        limit: pageLimit(request.maxKeys),
        countBuckets: true,
      });
      return { listVolumeResponse: { volumeInfo: items.map(volumeMessage) } };
    },
  },
};

export const bucketCommands: Commands = {
  CreateBucket: {
    statuses: { InvalidName: Status.INVALID_BUCKET_NAME },
    async run({ createBucketRequest }, call) {
      const { om, placement, user } = call;
      const info = required(createBucketRequest?.bucketInfo, 'bucketInfo');
      refuseBucketOptions(info);
      if (info.sourceVolume || info.sourceBucket) return await createLink(call, info);
      const asked = info.defaultReplicationConfig;
      const redundancy = asked && (await placement.check(asked));
      const quota = quotaOf(info);
      const settings = {
        ...(Object.keys(quota).length > 0 && { quota }),
        ...(redundancy && { redundancy }),
      };
      await om.call('createBucket', {
        volume: info.volumeName,
        bucket: info.bucketName,
        owner: info.owner || user,
        layout: layoutOf(info),
        metadata: pairsOf(info.metadata),
        ...(Object.keys(settings).length > 0 && { settings }),
      });
      await addFirstAcl(call, { volume: info.volumeName, bucket: info.bucketName }, info.acls);
      return {};
    },
  },
  InfoBucket: {
    async run({ infoBucketRequest }, { om }) {
      const request = required(infoBucketRequest, 'infoBucketRequest');
      const ref = { volume: request.volumeName, bucket: request.bucketName };
      return { infoBucketResponse: { bucketInfo: bucketMessage(await om.call('getBucket', ref)) } };
    },
  },
  SetBucketProperty: {
    async run({ setBucketPropertyRequest }, { om, placement }) {
      const args = required(setBucketPropertyRequest?.bucketArgs, 'bucketArgs');
      if (isFieldSet(args, BucketArgsSchema.field.ownerName)) {
        // As in Ozone, such a request changes nothing else.
        const change = { volume: args.volumeName, bucket: args.bucketName, owner: args.ownerName };
        const { isChanged } = await om.call('setBucketOwner', change);
        return { setBucketPropertyResponse: { response: isChanged } };
      }
      const given = BucketArgsSchema.fields.filter((one) => isFieldSet(args, one));
      const names = given.map(({ name }) => name);
      const other = names.find(
        (name) => !/^(volumeName|bucketName|quotaIn\w+|defaultReplicationConfig)$/.test(name),
      );
      if (other !== undefined) {
        const next = 'change the owner, the quota or the replication';
        throw unsupported(`SetBucketProperty with ${other}`, next);
      }
      if (given.some(({ name }) => args[name as keyof typeof args] === 0n)) {
        throw new StoreError('InvalidArgument', 'a quota cannot be 0: give 1 or more, or clear it');
      }
      const ref = { volume: args.volumeName, bucket: args.bucketName };
      const bucket = await om.call('getBucket', ref);
      if (bucket.link !== undefined) {
        const real = bucket.link.real ?? bucket.link.source;
        const next = `set it on /${real.volume}/${real.bucket}`;
        throw unsupported("a link's own quota or replication", next);
      }
      const chosen = (name: 'quotaInBytes' | 'quotaInNamespace'): bigint =>
        (names.includes(name) ? args : bucketMessage(bucket))[name];
      const quota = quotaOf({
        quotaInBytes: chosen('quotaInBytes'),
        quotaInNamespace: chosen('quotaInNamespace'),
      });
      const asked = args.defaultReplicationConfig;
      const redundancy = asked && (await placement.check(asked));
      await om.call('updateBucket', {
        ...ref,
        bucketId: bucket.id,
        set: {
          ...(names.some((name) => name.startsWith('quota')) && { quota }),
          ...(redundancy && { redundancy }),
        },
        ...(asked && !redundancy && { unset: ['redundancy'] }),
      });
      return {};
    },
  },
  DeleteBucket: {
    async run({ deleteBucketRequest }, { om }) {
      const request = required(deleteBucketRequest, 'deleteBucketRequest');
      await om.call('deleteBucket', { volume: request.volumeName, bucket: request.bucketName });
      return {};
    },
  },
  ListBuckets: {
    async run({ listBucketsRequest }, { om }) {
      const request = required(listBucketsRequest, 'listBucketsRequest');
      const { volumeName: volume, prefix, hasSnapshot } = request;
      const limit = pageLimit(request.count);
      // An empty page ends the client's listing, so pages without a match are passed over.
      for (let after = request.startKey; ; ) {
        const { items, isTruncated } = await om.call('listBuckets', {
          volume,
          prefix,
          after,
          limit,
        });
        const shown = hasSnapshot ? items.filter((one) => one.snapshotCount && !one.link) : items;
        if (shown.length > 0 || !isTruncated) {
          return { listBucketsResponse: { bucketInfo: shown.map(bucketMessage) } };
        }
        after = items.at(-1)?.name ?? after;
      }
    },
  },
};
