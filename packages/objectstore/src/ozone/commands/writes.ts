/** The commands that write a key or a file. */

import type { AllocatedBlock, Exclusions } from '../../model/blocks.js';
import { isStoreError } from '../../model/errors.js';
import type { Redundancy } from '../../model/redundancy.js';
import type { ExcludeListProto, PipelineID } from '../../proto/gen/hdds_pb.js';
import { Status } from '../../proto/gen/om_pb.js';
import type { KeyArgs } from '../../proto/gen/om_types_pb.js';
import type { Conditions, OmCommands } from '../../rpc/api/om-api.js';
import { isUpgradeNeeded } from '../../rpc/api/upgrade.js';
import type { ArgsOf } from '../../rpc/control/service.js';
import { clientIdOf, openIdOf, policyOfClientId } from '../coding.js';
import { pipelineMessage, replicationOf } from '../placement.js';
import { required, unsupported } from '../refusals.js';
import { type Call, type Commands, keyArgsOf } from './command.js';
import { conditionsOf, IF_ABSENT } from './conditions.js';
import { attributesOf, locationMessage, syncedDataOf, writtenDataOf } from './key-messages.js';

type Target = NonNullable<ArgsOf<OmCommands, 'openKey'>['target']>;

const MAX_EXCLUSIONS = 1000;

function emptyBlockMessage(block: AllocatedBlock, { settings }: Call) {
  const empty = { ...block, length: settings.blockBytes, commitSequenceId: 0 };
  return locationMessage(empty, pipelineMessage(block.pipeline));
}

/** The request's own policy wins over that of its multipart upload, and that over the bucket's. */
async function policyFor({ om, placement }: Call, args: KeyArgs, target: Target) {
  const { volume, bucket, key, uploadId } = target;
  const upload =
    uploadId === undefined
      ? undefined
      : await om.call('getMultipartUpload', { volume, bucket, key, uploadId });
  const { redundancy } = upload?.redundancy
    ? upload
    : await om.call('getBucket', { volume, bucket });
  return (await placement.check(args, redundancy)) ?? redundancy;
}

const wishFor = (redundancy: Redundancy | undefined) => redundancy && { wish: { redundancy } };

/** One block is allocated at a time, so that each is on a pipeline that works when it is needed. */
async function open(call: Call, args: KeyArgs, target: Target, conditions?: Conditions) {
  const policy = await policyFor(call, args, target);
  const owner = args.ownerName || call.user;
  const { openId, blocks } = await call.om.call('openKey', {
    blockCount: 1,
    ...wishFor(policy),
    target,
    isLongLived: true,
    intent: { owner, ...attributesOf(args), ...(conditions && { conditions }) },
  });
  const block = blocks[0] as AllocatedBlock;
  const { members } = block.pipeline;
  // Without a block, the client sends AllocateBlock.
  const isUsable = (await call.stoppedNodes.among(members)).length === 0;
  const keyLocations = isUsable ? [emptyBlockMessage(block, call)] : [];
  const keyInfo = {
    volumeName: args.volumeName,
    bucketName: args.bucketName,
    keyName: args.keyName,
    dataSize: args.dataSize,
    ownerName: owner,
    metadata: args.metadata,
    ...replicationOf(members.length),
    // The OM sets both when the key is committed.
    creationTime: 0n,
    modificationTime: 0n,
    keyLocationList: [{ version: 0n, keyLocations }],
  };
  return { keyInfo, ID: clientIdOf(openId, policy), openVersion: 0n };
}

function uuidOf({ id, uuid128 }: PipelineID): string {
  if (uuid128 === undefined) return id;
  return [uuid128.mostSigBits, uuid128.leastSigBits]
    .map((half) => BigInt.asUintN(64, half).toString(16).padStart(16, '0'))
    .join('')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function exclusionsOf(list: ExcludeListProto): Exclusions {
  return {
    containerIds: list.containerIds
      .map(Number)
      .sort((a, b) => b - a)
      .slice(0, MAX_EXCLUSIONS),
    pipelineIds: list.pipelineIds.slice(-MAX_EXCLUSIONS).map(uuidOf),
    nodeIds: list.datanodes.slice(-MAX_EXCLUSIONS),
  };
}

/**
 * A client never takes a container again that has refused it, and each block of many small syncs
 * ends with a refusal. So that a log needs no new container each time, only the last ones count.
 */
async function withoutOldContainers({ om }: Call, clientId: bigint, given: Exclusions) {
  if ((given.containerIds?.length ?? 0) < 2) return given;
  try {
    const { containerIds } = await om.call('getRecentContainers', { openId: openIdOf(clientId) });
    return containerIds === undefined ? given : { ...given, containerIds };
  } catch (error) {
    // No file is synced while a member runs 0.1.0.
    if (isUpgradeNeeded(error)) return given;
    throw error;
  }
}

/** A block on running datanodes, if there is one. The commit frees those that were not used. */
async function allocate({ om, stoppedNodes }: Call, clientId: bigint, given: Exclusions) {
  const args = {
    openId: openIdOf(clientId),
    blockCount: 1,
    ...wishFor(policyOfClientId(clientId)),
  };
  const hasFailed = Object.values(given).some((ids) => ids.length > 0);
  let exclude = given;
  for (let attempt = 0; attempt < 2; attempt++) {
    const { blocks } = await om.call('allocateBlocks', { ...args, exclude });
    const block = blocks[0] as AllocatedBlock;
    const nodeIds = await stoppedNodes.among(block.pipeline.members, hasFailed);
    if (nodeIds.length === 0) return block;
    exclude = { ...given, nodeIds };
  }
  return undefined;
}

export const writeCommands: Commands = {
  CreateKey: {
    isConditional: true,
    async run({ createKeyRequest }, call) {
      const { args, ref } = keyArgsOf(createKeyRequest);
      const target = args.isMultipartKey ? { ...ref, uploadId: args.multipartUploadID } : ref;
      const conditions = conditionsOf(args);
      if (conditions && args.isMultipartKey) {
        throw unsupported('a condition on a part', 'give it when the upload is completed');
      }
      try {
        return { createKeyResponse: await open(call, args, target, conditions) };
      } catch (error) {
        if (!isStoreError(error, 'PreconditionFailed')) throw error;
        const other = conditions?.ifMatch ? Status.ETAG_MISMATCH : Status.KEY_NOT_FOUND;
        const status = conditions?.ifNoneMatch ? Status.KEY_ALREADY_EXISTS : other;
        return { status, message: error.message };
      }
    },
  },
  CreateFile: {
    isConditional: true,
    statuses: { KeyExists: Status.FILE_ALREADY_EXISTS },
    async run({ createFileRequest }, call) {
      const { args, ref } = keyArgsOf(createFileRequest);
      const request = required(createFileRequest, 'createFileRequest');
      const file = { overwrite: request.isOverwrite, parents: request.isRecursive };
      // Of two writers that must not overwrite, the second one to commit fails.
      const conditions = file.overwrite
        ? conditionsOf(args)
        : { ...conditionsOf(args), ...IF_ABSENT };
      return { createFileResponse: await open(call, args, { ...ref, file }, conditions) };
    },
  },
  AllocateBlock: {
    // The commit decides them.
    isConditional: true,
    async run({ allocateBlockRequest }, call) {
      const { clientID, excludeList } = required(allocateBlockRequest, 'allocateBlockRequest');
      const exclude = excludeList === undefined ? {} : exclusionsOf(excludeList);
      const block = await allocate(
        call,
        clientID,
        await withoutOldContainers(call, clientID, exclude),
      );
      if (block !== undefined) {
        return { allocateBlockResponse: { keyLocation: emptyBlockMessage(block, call) } };
      }
      // With this status the client asks again, once a second for 90 seconds.
      const message = 'a datanode has stopped, and there is no pipeline without it yet: try again';
      return { status: Status.SCM_IN_SAFE_MODE, message };
    },
  },
  CommitKey: {
    isConditional: true,
    async run({ commitKeyRequest }, { om, user }) {
      const { args, ref } = keyArgsOf(commitKeyRequest);
      const { clientID, hsync, recovery } = required(commitKeyRequest, 'commitKeyRequest');
      if (recovery) throw unsupported('a commit for a recovery', 'RecoverLease closes the file');
      const conditions = conditionsOf(args);
      if (hsync) {
        const synced = syncedDataOf(args, clientID);
        await om.call('syncFile', { ...ref, data: synced, ...(conditions && { conditions }) });
        return {};
      }
      const data = writtenDataOf(args, clientID);
      const rest = { ...attributesOf(args), ...(conditions && { conditions }) };
      await om.call('commitKey', { ...ref, data, owner: user, ...rest });
      return {};
    },
  },
};
