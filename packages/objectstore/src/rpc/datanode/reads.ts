import { type BlockId, type NodeRef, SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { matchesChunk } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import {
  type BlockPage,
  Command,
  createRequest,
  type DatanodeRequest,
  type DatanodeResponse,
} from '../../proto/datanode-types.js';
import type { StoredRef } from './local-blocks.js';
import type { ReadConnections, ReadSource } from './read-connections.js';

/** A page may have to wait for the disk to read all its blocks. */
const LISTING_TIMEOUT_MS = 60_000;

/** See `BlockClient.readBlock`. */
export async function* readBlock(
  connect: () => ReadSource,
  block: StoredRef,
  { start, end }: { readonly start: number; readonly end: number },
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array, void> {
  if (!Number.isSafeInteger(start) || start < 0 || !(start <= end && end <= block.length)) {
    throw new StoreError('InvalidRange', `${nameOf(block)} has no bytes from ${start} to ${end}`);
  }
  if (start === end) return;
  let position = start;
  if (block.length <= SMALL_BLOCK_BYTES) {
    const request = readRequestOf(Command.GetSmallFile, block);
    const source = connect();
    const data = verified(source, await source.call(request, signal), block, start, end);
    position += data.length;
    yield data;
    if (position === end) return;
  }
  const request = readRequestOf(Command.ReadBlock, block);
  request.offset = position;
  request.length = end - position;
  const source = connect();
  for await (const response of source.stream(request, signal)) {
    const data = verified(source, response, block, position, end);
    position += data.length;
    yield data;
  }
  if (position < end) throw tooShort(block, position);
}

/** A read that names all that its reader assumes of the block (spec: O-19, O-51). */
export function readRequestOf(command: number, block: StoredRef): DatanodeRequest {
  const { containerId, localId, commitSequenceId, digest = 0, wholeLength, shardPlace = 0 } = block;
  const request = createRequest(command, containerId, localId, commitSequenceId);
  request.digest = digest;
  request.whole = wholeLength === undefined ? undefined : { length: wholeLength, digest: 0 };
  request.shardPlace = shardPlace;
  return request;
}

/** The blocks from `from` on. The page may be shorter than `limit`; an empty one is the end. */
export async function listPage(
  connections: ReadConnections,
  node: NodeRef,
  from: BlockId,
  options: {
    readonly limit: number;
    readonly verify: boolean;
    readonly isBrief?: boolean;
    readonly signal?: AbortSignal;
  },
): Promise<BlockPage> {
  const request = createRequest(Command.ListBlock, from.containerId, from.localId);
  request.limit = options.limit;
  request.verify = options.verify;
  request.isBrief = options.isBrief === true;
  const timeoutMs = options.verify ? LISTING_TIMEOUT_MS : undefined;
  for await (const { page } of connections.to(node).stream(request, options.signal, timeoutMs)) {
    if (page !== undefined) return page;
  }
  throw new StoreError('Unavailable', `the datanode at ${node.address} sent no list of blocks`);
}

/** The bytes of a response from `start` up to `end` of the block. */
function verified(
  { isVerified }: ReadSource,
  { chunk, data }: DatanodeResponse,
  block: BlockId,
  start: number,
  end: number,
): Uint8Array {
  if (chunk === undefined || data === undefined || !(isVerified || matchesChunk(chunk, data))) {
    throw new StoreError('Corrupt', `${nameOf(block)} fails its checksum near byte ${start}`);
  }
  const { offset, length } = chunk;
  if (offset > start || offset + length <= start) throw tooShort(block, start);
  const isWhole = offset === start && offset + length <= end;
  return isWhole ? data : data.subarray(start - offset, end - offset);
}

function tooShort(block: BlockId, position: number): StoreError {
  return new StoreError('NoSuchBlock', `this replica of ${nameOf(block)} lacks byte ${position}`);
}

/**
 * Whether a failed read shows that the stored bytes are wrong or gone. EIO and EACCES do not, and
 * neither does any reply of release 0.4.0, which did not tell them apart (spec: O-29g).
 */
export const provesDamage = (error: unknown): boolean =>
  isStoreError(error) && error.details['isDamaged'] === true;

export function nameOf({ containerId, localId }: BlockId): string {
  return `block ${localId} of container ${containerId}`;
}
