/** The commands of the file system, for buckets of directories. */
import { isStoreError, StoreError } from '../../model/errors.js';
import type { KeyInfo } from '../../model/namespace.js';
import type { ListStatusRequest } from '../../proto/gen/om_commands_pb.js';
import { Status } from '../../proto/gen/om_pb.js';
import type { KeyRef } from '../../rpc/api/om-api.js';
import { required, unsupported } from '../refusals.js';
import { type Call, type Commands, keyArgsOf, pageLimit } from './command.js';
import { basicMessage, describerOf } from './key-messages.js';
import { describeKey } from './keys.js';

const statuses = { NoSuchKey: Status.FILE_NOT_FOUND };

/** Undefined instead of `NoSuchKey`. */
async function ifFound<Result>(result: Promise<Result>): Promise<Result | undefined> {
  try {
    return await result;
  } catch (error) {
    if (isStoreError(error, 'NoSuchKey')) return undefined;
    throw error;
  }
}

/** With `allowPartialPrefix`, a path that is no directory lists the siblings that start with it. */
async function listStatus(
  { om }: Call,
  given: ListStatusRequest | undefined,
  withBlocks: boolean,
): Promise<{ ref: KeyRef; items: readonly KeyInfo[] }> {
  const request = required(given, 'listStatusRequest');
  const { ref } = keyArgsOf(request);
  if (request.recursive) throw unsupported('a recursive ListStatus', 'list each directory');
  const start = request.startKey.replace(/\/$/, '');
  const list = async (key: string, from: string) => {
    const limit = pageLimit(request.numEntries);
    return (await om.call('listDirectory', { ...ref, key, from, limit, withBlocks })).items;
  };
  const isDirectory = async () =>
    (await ifFound(om.call('getKey', { ...ref, withBlocks: false })))?.isDirectory;
  if (!request.allowPartialPrefix || (await isDirectory())) {
    return { ref, items: await list(ref.key, start) };
  }
  const parent = ref.key.slice(0, ref.key.lastIndexOf('/') + 1);
  const isStartLater = Buffer.compare(Buffer.from(start), Buffer.from(ref.key)) > 0;
  const siblings = (await ifFound(list(parent, isStartLater ? start : ref.key))) ?? [];
  return { ref, items: siblings.filter(({ key }) => key.startsWith(ref.key)) };
}

export const fileCommands: Commands = {
  CreateDirectory: {
    statuses: { KeyExists: Status.FILE_ALREADY_EXISTS },
    async run({ createDirectoryRequest }, { om, user }) {
      const { args, ref } = keyArgsOf(createDirectoryRequest);
      await om.call('createDirectory', { ...ref, owner: args.ownerName || user });
      return {};
    },
  },
  GetFileStatus: {
    statuses,
    async run({ getFileStatusRequest }, call) {
      const { args, ref } = keyArgsOf(getFileStatusRequest);
      const keyInfo = await describeKey(call, args, ref);
      const status = {
        ...(ref.key !== '' && { keyInfo }),
        blockSize: BigInt(call.settings.blockBytes),
        isDirectory: !keyInfo.isFile,
      };
      return { getFileStatusResponse: { status } };
    },
  },
  LookupFile: {
    statuses,
    async run({ lookupFileRequest }, call) {
      const { args, ref } = keyArgsOf(lookupFileRequest);
      const keyInfo = await describeKey(call, args, ref);
      if (keyInfo.isFile) return { lookupFileResponse: { keyInfo } };
      throw new StoreError('NotAFile', `${JSON.stringify(ref.key)} is a directory: list it`);
    },
  },
  ListStatus: {
    statuses,
    async run({ listStatusRequest }, call) {
      const { ref, items } = await listStatus(call, listStatusRequest, true);
      const describe = await describerOf(call, ref, items);
      const statuses = items.map((key) => ({
        keyInfo: describe(key),
        blockSize: BigInt(call.settings.blockBytes),
        isDirectory: key.isDirectory === true,
      }));
      return { listStatusResponse: { statuses } };
    },
  },
  ListStatusLight: {
    statuses,
    async run({ listStatusRequest }, call) {
      const { ref, items } = await listStatus(call, listStatusRequest, false);
      const replication = await call.placement.replication();
      const statuses = items.map((key) => ({
        volumeName: ref.volume,
        bucketName: ref.bucket,
        basicKeyInfo: basicMessage(key, replication),
        blockSize: BigInt(call.settings.blockBytes),
        isDirectory: key.isDirectory === true,
      }));
      return { listStatusLightResponse: { statuses } };
    },
  },
};
