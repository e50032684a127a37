/** Writes a file as Ozone's client does with hsync: only the first sync of a block tells the OM. */
import { NO_RETRY, NULL_LOGGER, RaftClient } from 'kontiki';
import type { AllocatedBlock, BlockRef } from '#src/model/blocks.js';
import { type Chunk, chunkOf, lengthOf } from '#src/model/checksums.js';
import { messageOf, StoreError } from '#src/model/errors.js';
import { frameRequest } from '#src/proto/datanode-request.js';
import { decodeResponse } from '#src/proto/datanode-response.js';
import { Command, createRequest } from '#src/proto/datanode-types.js';
import { groupOf } from '#src/rpc/datanode/pipeline-group.js';
import { SharedTransport } from '#src/rpc/datanode/shared-transport.js';
import { checkFile, SYNC_REF, type SyncedFile } from '../invariants/synced-files.js';
import { SYNC_OPERATION } from '../settings.js';
import type { Operation, OperationContext } from './operations.js';

/** A whole file is smaller than any body of the ledger, which tells commits apart by their size. */
const [RECORD_BYTES, MOST_RECORDS] = [3, 8];

/** Appends a chunk to a block, and commits it. */
async function append(
  { client }: OperationContext,
  { containerId, localId, pipeline }: AllocatedBlock,
  chunks: Chunk[],
  data: Buffer,
): Promise<BlockRef> {
  const { runtime } = client.cluster;
  const raft = RaftClient.create({
    ...{ group: groupOf(pipeline), retryPolicy: NO_RETRY, runtime, logger: NULL_LOGGER },
    ...(pipeline.leaderId !== undefined && { leaderId: pipeline.leaderId }),
    transport: new SharedTransport(runtime),
  });
  const chunk = chunkOf(lengthOf(chunks), data);
  chunks.push(chunk);
  try {
    const write = { ...createRequest(Command.WriteChunk, containerId, localId), chunk };
    await raft.async().send(frameRequest(write, [data]));
    const put = { ...createRequest(Command.PutBlock, containerId, localId), chunks };
    const { message = new Uint8Array(0) } = await raft.async().send(frameRequest(put));
    const { committed } = decodeResponse(message);
    if (committed === undefined) throw new Error('the block was not committed');
    return { containerId, localId, ...committed };
  } catch (error) {
    throw new StoreError('Unavailable', messageOf(error));
  } finally {
    await raft.close();
  }
}

/** What others do to the file between two syncs. */
async function interfere({ run, random, client }: OperationContext, file: SyncedFile) {
  const { om } = client.cluster;
  const ref = { ...SYNC_REF, key: file.key };
  if (random.chance(30)) await checkFile(run, client, file);
  if (random.chance(10)) {
    const { bytes, startedMs, containerIds } = file;
    const copy = {
      key: `copy-${run.syncedFiles.length}`,
      bytes,
      startedMs,
      containerIds,
      syncedBytes: 0,
    };
    run.syncedFiles.push(copy);
    const { size } = await om.call('copyKey', { ...ref, key: copy.key, source: ref, owner: 'bob' });
    copy.syncedBytes = size;
  } else if (random.chance(12)) {
    await om.call('recoverLease', { ...ref, force: true });
    run.reach('lease recovered');
  } else if (random.chance(5)) {
    file.mayBeDeleted = true;
    await om.call('deleteKeys', { ...SYNC_REF, keys: [{ key: file.key }] });
  }
}

async function writeFile(context: OperationContext, file: SyncedFile): Promise<undefined> {
  const { random, client } = context;
  const { om } = client.cluster;
  const target = { ...SYNC_REF, key: file.key };
  await client.store.createBucket(target.bucket, { ifMissing: true });
  const opened = await om.call('openKey', { blockCount: 1, target, isLongLived: true });
  const { openId } = opened;
  const blocks: BlockRef[] = [];
  let [[block], chunks] = [opened.blocks, [] as Chunk[]];
  for (let size = RECORD_BYTES; size <= file.bytes.length; size += RECORD_BYTES) {
    if (chunks.length > 0 && random.chance(25)) {
      [block] = (await om.call('allocateBlocks', { openId, blockCount: 1 })).blocks;
      chunks = [];
    }
    file.containerIds.add((block as AllocatedBlock).containerId);
    const isFirst = chunks.length === 0;
    const record = file.bytes.subarray(size - RECORD_BYTES, size);
    blocks[blocks.length - Number(!isFirst)] = await append(
      context,
      block as AllocatedBlock,
      chunks,
      record,
    );
    if (isFirst) await om.call('syncFile', { ...target, data: { openId, size, blocks } });
    file.syncedBytes = size;
    await interfere(context, file);
  }
  // The others are abandoned.
  if (random.chance(50)) {
    const data = { openId, size: file.bytes.length, blocks };
    await om.call('commitKey', { ...target, owner: 'ann', data });
  }
  return undefined;
}

function syncFile(context: OperationContext): Promise<unknown> {
  const { run, random, client } = context;
  const length = RECORD_BYTES * (1 + random.below(MOST_RECORDS));
  const bytes = Buffer.from(Array.from({ length }, () => random.below(256)));
  const file = {
    key: `log-${run.syncedFiles.length}`,
    bytes,
    startedMs: run.nowMs,
    containerIds: new Set<number>(),
    syncedBytes: 0,
  };
  run.syncedFiles.push(file);
  return run.history.call(client.process.host, [], () => writeFile(context, file));
}

export const SYNC_OPERATIONS: readonly Operation[] = [
  { name: SYNC_OPERATION, weight: 3, run: syncFile },
];
