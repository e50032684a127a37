/** The commands that read, list, change and delete keys. */
import { fromErrorRecord } from '../../model/errors.js';
import { type KeyInfo, type Pairs, S3_VOLUME } from '../../model/namespace.js';
import type { ListKeysRequest } from '../../proto/gen/om_commands_pb.js';
import { Status } from '../../proto/gen/om_pb.js';
import type { KeyArgs } from '../../proto/gen/om_types_pb.js';
import type { Deleted, KeyRef } from '../../rpc/api/om-api.js';
import { nameOf, required, statusOf, unsupported } from '../refusals.js';
import { type Call, type Commands, keyArgsOf, keyValuesOf, pageLimit, pairsOf } from './command.js';
import { conditionsOf } from './conditions.js';
import { basicMessage, describerOf, partOf } from './key-messages.js';
import { volumeMessage } from './volumes-and-buckets.js';

const KEYS_PER_DELETE = 1000;

export async function describeKey(call: Call, args: KeyArgs, ref: KeyRef) {
  const whole = await call.om.call('getKey', { ...ref, withBlocks: !args.headOp });
  const key = args.multipartNumber > 0 ? partOf(whole, args.multipartNumber) : whole;
  return (await describerOf(call, ref, [key], args.forceUpdateContainerCacheFromSCM))(key);
}

/** Outside the commands of the file system, the name of a directory ends with a slash. */
async function describeAsKey(call: Call, args: KeyArgs, ref: KeyRef) {
  const info = await describeKey(call, args, ref);
  return info.isFile || info.keyName === '' ? info : { ...info, keyName: `${info.keyName}/` };
}

async function listKeys({ om }: Call, given: ListKeysRequest | undefined) {
  const request = required(given, 'listKeysRequest');
  const ref = { volume: request.volumeName, bucket: request.bucketName };
  const range = { prefix: request.prefix, after: request.startKey };
  return {
    ref,
    ...(await om.call('listKeys', { ...ref, ...range, limit: pageLimit(request.count) })),
  };
}

/** For Ozone, deleting a key that is not there is an error. */
function failureOf(key: string, { existed, error }: Deleted) {
  const message = `there is no key ${JSON.stringify(key)}: check its name`;
  return error ?? (existed ? undefined : ({ reason: 'NoSuchKey', message } as const));
}

async function setTags({ om }: Call, ref: KeyRef, tags: Pairs) {
  await om.call('updateKey', { ...ref, tags });
  return {};
}

export const keyCommands: Commands = {
  GetKeyInfo: {
    async run({ getKeyInfoRequest }, call) {
      const { args, ref } = keyArgsOf(getKeyInfoRequest);
      if (!getKeyInfoRequest?.assumeS3Context) {
        return { getKeyInfoResponse: { keyInfo: await describeAsKey(call, args, ref) } };
      }
      const keyInfo = await describeAsKey(call, args, { ...ref, volume: S3_VOLUME });
      const volumeInfo = volumeMessage(await call.om.call('getVolume', { volume: S3_VOLUME }));
      return { getKeyInfoResponse: { keyInfo, volumeInfo, UserPrincipal: call.user } };
    },
  },
  LookupKey: {
    async run({ lookupKeyRequest }, call) {
      const { args, ref } = keyArgsOf(lookupKeyRequest);
      return { lookupKeyResponse: { keyInfo: await describeAsKey(call, args, ref) } };
    },
  },
  ListKeys: {
    async run({ listKeysRequest }, call) {
      const { ref, items, isTruncated } = await listKeys(call, listKeysRequest);
      const keys = items.map(
        (key): KeyInfo => ({ ...key, objectId: 0, createdMs: key.modifiedMs, blocks: [] }),
      );
      const keyInfo = keys.map(await describerOf(call, ref, keys));
      return { listKeysResponse: { keyInfo, isTruncated } };
    },
  },
  ListKeysLight: {
    async run({ listKeysRequest }, call) {
      const { items, isTruncated } = await listKeys(call, listKeysRequest);
      const replication = await call.placement.replication();
      const basicKeyInfo = items.map((key) => basicMessage(key, replication));
      return { listKeysLightResponse: { basicKeyInfo, isTruncated } };
    },
  },
  RenameKey: {
    statuses: {
      InvalidArgument: Status.KEY_RENAME_ERROR,
      NoSuchDirectory: Status.KEY_RENAME_ERROR,
      NotADirectory: Status.KEY_RENAME_ERROR,
    },
    async run({ renameKeyRequest }, { om }) {
      const { ref } = keyArgsOf(renameKeyRequest);
      const to = required(renameKeyRequest, 'renameKeyRequest').toKeyName;
      await om.call('renameKey', { ...ref, to, intoDirectory: true });
      return {};
    },
  },
  DeleteKey: {
    isConditional: true,
    statuses: { PreconditionFailed: Status.ETAG_MISMATCH },
    async run({ deleteKeyRequest }, { om }) {
      const { args, ref } = keyArgsOf(deleteKeyRequest);
      const { key, ...bucket } = ref;
      const { ifMatch, ...others } = conditionsOf(args) ?? {};
      if (Object.keys(others).length > 0) {
        throw unsupported('a deletion that expects a generation', 'expect an ETag');
      }
      const keys = [{ key, recursive: args.recursive, ...(ifMatch && { ifMatch }) }];
      const { results } = await om.call('deleteKeys', { ...bucket, keys });
      const failure = failureOf(key, results[0] as Deleted);
      if (failure !== undefined) throw fromErrorRecord(failure);
      return {};
    },
  },
  DeleteKeys: {
    async run({ deleteKeysRequest }, { om }) {
      const { volumeName, bucketName, keys } = required(
        deleteKeysRequest?.deleteKeys,
        'deleteKeys',
      );
      const errors = [];
      for (let start = 0; start < keys.length; start += KEYS_PER_DELETE) {
        // The file system empties a bucket by naming its top-level directories.
        const names = keys.slice(start, start + KEYS_PER_DELETE);
        const batch = names.map((key) => ({ key, recursive: true }));
        const args = { volume: volumeName, bucket: bucketName, keys: batch };
        const { results } = await om.call('deleteKeys', args);
        for (const [index, { key }] of batch.entries()) {
          const failure = failureOf(key, results[index] as Deleted);
          if (failure === undefined) continue;
          const errorCode = nameOf(Status, statusOf(failure.reason));
          errors.push({ key, errorCode, errorMsg: failure.message });
        }
      }
      const [first] = errors;
      const unDeletedKeys = { volumeName, bucketName, keys: errors.map(({ key }) => key) };
      const deleteKeysResponse = { unDeletedKeys, status: first === undefined, errors };
      if (first === undefined) return { deleteKeysResponse };
      const message = `${errors.length} of ${keys.length} keys were not deleted; ${first.errorMsg}`;
      return { deleteKeysResponse, status: Status.PARTIAL_DELETE, message };
    },
  },
  SetTimes: {
    async run({ setTimesRequest }, { om }) {
      const { ref } = keyArgsOf(setTimesRequest);
      // -1 keeps the time. There is no access time.
      const mtime = BigInt.asIntN(64, required(setTimesRequest, 'setTimesRequest').mtime);
      await om.call('updateKey', { ...ref, ...(mtime !== -1n && { modifiedMs: Number(mtime) }) });
      return {};
    },
  },
  GetObjectTagging: {
    async run({ getObjectTaggingRequest }, { om }) {
      const { ref } = keyArgsOf(getObjectTaggingRequest);
      const { tags } = await om.call('getKey', { ...ref, withBlocks: false });
      return { getObjectTaggingResponse: { tags: keyValuesOf(tags) } };
    },
  },
  PutObjectTagging: {
    run({ putObjectTaggingRequest }, call) {
      const { args, ref } = keyArgsOf(putObjectTaggingRequest);
      return setTags(call, ref, pairsOf(args.tags));
    },
  },
  DeleteObjectTagging: {
    run: ({ deleteObjectTaggingRequest }, call) =>
      setTags(call, keyArgsOf(deleteObjectTaggingRequest).ref, []),
  },
};
