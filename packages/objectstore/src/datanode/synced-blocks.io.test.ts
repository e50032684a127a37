import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { Result, Type } from '../proto/gen/datanode_pb.js';
import { Datanodes } from './datanodes.test-support.js';
import {
  blockId,
  type ChunkInfo,
  chunkInfo,
  OzoneClient,
  putBlock,
  writeChunk,
} from './ozone-client.test-support.js';
import { MAX_SMALL_CHUNKS } from './write/admission.js';

const RECORD = Buffer.from('abc');
const recordAt = (index: number): ChunkInfo => chunkInfo(index * RECORD.length, RECORD);

test('only the leader measures an open block, and a finalized one takes no write', async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline();
  await using client = new OzoneClient(pipeline);
  const chunks = [recordAt(0), recordAt(1)] as const;
  await client.send(writeChunk(1, chunks[0]), RECORD);
  await client.send(putBlock(1, [chunks[0]], false));
  await client.send(writeChunk(1, chunks[1]), RECORD);
  const body = { blockID: blockId(1) };
  for (const node of pipeline.members) {
    const ask = { cmdType: Type.GetCommittedBlockLength, getCommittedBlockLength: body };
    const { getCommittedBlockLength: length, result } = await client.read(node, ask);
    if (node.id !== pipeline.leaderId) {
      equal(result, Result.IO_EXCEPTION);
      continue;
    }
    equal(length?.blockLength, 3n);
    const final = await client.read(node, { cmdType: Type.FinalizeBlock, finalizeBlock: body });
    equal(final.finalizeBlock?.blockData?.size, 3n);
  }
  await rejects(client.send(putBlock(1, [...chunks], false)), /finalized/);
  await rejects(client.send(writeChunk(1, recordAt(2)), RECORD), /finalized/);
  equal((await client.send(writeChunk(2, chunks[0]), RECORD)).result, Result.SUCCESS);
});

test('a block takes a bounded number of small chunks', async () => {
  await using cluster = await Datanodes.start(1);
  await using client = new OzoneClient(await cluster.pipeline());
  const chunks = Array.from({ length: MAX_SMALL_CHUNKS }, (_, index) => recordAt(index));
  await Promise.all(chunks.map((chunk) => client.send(writeChunk(1, chunk), RECORD)));
  await client.send(putBlock(1, chunks, false));
  await rejects(client.send(writeChunk(1, recordAt(chunks.length)), RECORD), /small chunks/);
});
