/** Converts between the store's keys and Ozone's. Ozone keeps the entity tag as metadata. */

import type { BlockRef } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import type { KeyAttributes, KeyInfo, KeySummary } from '../../model/namespace.js';
import type { Pipeline } from '../../proto/gen/hdds_pb.js';
import type { KeyArgs } from '../../proto/gen/om_types_pb.js';
import type { BucketRef, WrittenData } from '../../rpc/api/om-api.js';
import { openIdOf } from '../coding.js';
import type { Replication } from '../placement.js';
import { type Call, keyValuesOf, pairsOf } from './command.js';

const ETAG = 'ETag';
/** The metadata by which clients tell that a file is synced and still open. */
const SYNC_MARK = 'hsyncClientId';
const isOwn = (name: string): boolean => name === ETAG || name === SYNC_MARK;

export const syncMarkOf = (openId: number) => ({ key: SYNC_MARK, value: String(openId) });

/** The entity tag must fit between the quotes of S3's header. */
export function attributesOf(args: KeyArgs): { etag?: string; attributes: KeyAttributes } {
  const metadata = pairsOf(args.metadata.filter(({ key }) => !isOwn(key)));
  const attributes = { metadata, tags: pairsOf(args.tags) };
  const given = args.metadata.find(({ key }) => key === ETAG);
  if (given === undefined) return { attributes };
  const etag = withoutQuotes(given.value);
  if (/^[!#-~]{1,256}$/.test(etag)) return { etag, attributes };
  const rule = 'write 1 to 256 visible ASCII characters, without quotes';
  throw new StoreError('InvalidArgument', `the metadata ${ETAG} is no entity tag: ${rule}`);
}

export function withoutQuotes(etag: string): string {
  return etag.replace(/^"(.*)"$/, '$1');
}

/** The OM refuses numbers that are no safe integers. */
export function writtenDataOf({ dataSize, keyLocations }: KeyArgs, clientId: bigint): WrittenData {
  const blocks = keyLocations.map(({ blockID, length }) => ({
    containerId: Number(blockID?.containerBlockID?.containerID ?? 0),
    localId: Number(blockID?.containerBlockID?.localID ?? 0),
    length: Number(length),
    commitSequenceId: Number(blockID?.blockCommitSequenceId ?? 0),
  }));
  return { size: Number(dataSize), blocks, openId: openIdOf(clientId) };
}

/** Another thread may have written on, so a sync's blocks can be longer than what is durable. */
export function syncedDataOf(args: KeyArgs, clientId: bigint): WrittenData {
  const data = writtenDataOf(args, clientId);
  let left = data.size;
  const blocks = data.blocks.map((block) => {
    const length = Math.min(block.length, left);
    left -= length;
    return { ...block, length };
  });
  return { ...data, blocks };
}

export function locationMessage(block: BlockRef, pipeline: Pipeline | undefined) {
  return {
    blockID: {
      containerBlockID: { containerID: BigInt(block.containerId), localID: BigInt(block.localId) },
      blockCommitSequenceId: BigInt(block.commitSequenceId),
    },
    offset: 0n,
    length: BigInt(block.length),
    createVersion: 0n,
    ...(pipeline && { pipeline }),
  };
}

/** The part number of each block; 0 if the key was not uploaded in parts. */
function partNumbersOf({ blocks, parts = [] }: KeyInfo): number[] {
  let index = -1;
  let remaining = 0;
  return blocks.map(({ length }) => {
    while (remaining <= 0 && index < parts.length - 1) remaining = parts[++index]?.size ?? 0;
    remaining -= length;
    return parts[index]?.partNumber ?? 0;
  });
}

/** One part as if it were the key. A key without parts is its own part 1. */
export function partOf(key: KeyInfo, partNumber: number): KeyInfo {
  if (key.parts === undefined && partNumber === 1) return key;
  const numbers = partNumbersOf(key);
  const parts = key.parts?.filter((part) => part.partNumber === partNumber) ?? [];
  const blocks = key.blocks.filter((_, index) => numbers[index] === partNumber);
  return { ...key, parts, blocks, size: parts[0]?.size ?? 0 };
}

/** A key is created by its last write. */
export function basicMessage(key: KeySummary & { createdMs?: number }, replication: Replication) {
  return {
    keyName: key.key,
    dataSize: BigInt(key.size),
    creationTime: BigInt(key.createdMs ?? key.modifiedMs),
    modificationTime: BigInt(key.modifiedMs),
    ownerName: key.owner,
    isFile: !key.isDirectory,
    ...(!key.isDirectory && { eTag: key.etag }),
    ...replication,
  };
}

/** Returns a function that describes any of `keys`, with the places of its blocks. */
export async function describerOf(
  { placement }: Call,
  { volume, bucket }: BucketRef,
  keys: readonly KeyInfo[],
  isForced = false,
) {
  const containerIds = keys.flatMap(({ blocks }) => blocks.map((block) => block.containerId));
  const replication = await placement.replication();
  const pipelines = await placement.readPipelines(containerIds, isForced);
  return (key: KeyInfo) => {
    const { eTag, ...basic } = basicMessage(key, replication);
    const partNumbers = partNumbersOf(key);
    const keyLocations = key.blocks.map((block, index) => ({
      ...locationMessage(block, pipelines.get(block.containerId)),
      partNumber: partNumbers[index] ?? 0,
    }));
    const metadata = keyValuesOf(key.metadata?.filter(([name]) => !isOwn(name)));
    if (key.openId !== undefined) metadata.push(syncMarkOf(key.openId));
    return {
      ...basic,
      volumeName: volume,
      bucketName: bucket,
      objectID: BigInt(key.objectId),
      updateID: BigInt(key.objectId),
      latestVersion: 0n,
      keyLocationList: [{ version: 0n, keyLocations, isMultipartKey: key.parts !== undefined }],
      metadata: eTag === undefined ? metadata : [...metadata, { key: ETAG, value: eTag }],
      tags: keyValuesOf(key.tags),
    };
  };
}
