import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename } from 'node:path';
import { describe, it } from 'node:test';
import { RaftGroupId } from 'kontiki';
import { type Chunk, chunkOf } from '../../model/checksums.js';
import { frameRequest } from '../../proto/datanode-request.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import { Datanodes, KIB, until } from '../datanodes.test-support.js';

const BYTES = randomBytes(40 * KIB);
const written = { chunks: [chunkOf(0, BYTES)], whole: undefined };

async function start(settings = {}) {
  const cluster = await Datanodes.start(1, { isReal: true, settings });
  const pipeline = await cluster.pipeline();
  const node = cluster.node(0);
  const group = RaftGroupId.parse(pipeline.id);
  const localId = cluster.newLocalId();
  const header = frameRequest(createRequest(Command.StreamInit, 1, localId));
  const draft = await node.role!.drafts.openStream(group, header);
  writeFileSync(draft.file.path, BYTES, { flag: 'r+' });
  const putBlock = async (chunks: Chunk[]) => {
    const request = { ...createRequest(Command.PutBlock, 1, localId), chunks, isLast: true };
    return await node.role!.writes.submit(group, frameRequest(request))!;
  };
  const dispose = () => cluster[Symbol.asyncDispose]();
  return { cluster, pipeline, node, localId, draft, putBlock, [Symbol.asyncDispose]: dispose };
}

describe('the draft of a block (O-110)', () => {
  it('counts only once it is finished, and outlasts a sweep until then', async () => {
    await using one = await start();
    const { cluster, pipeline, node, localId, draft, putBlock } = one;
    const stray = `${node.containerDirectory(1)}/07.block.new`;
    writeFileSync(stray, '');
    const other = await cluster.write(pipeline, 1, 100);
    await node.deleteBlocks(1, [other.localId], pipeline);
    await until('the sweep', () => !existsSync(stray));
    ok((await putBlock(written.chunks)).exception);
    await draft.finish(written);
    const { exception, logIndex: commitSequenceId } = await putBlock(written.chunks);
    equal(exception, undefined);
    const block = { containerId: 1, localId, length: BYTES.length, commitSequenceId };
    deepEqual(await cluster.read(node, block), BYTES);
    ok(!node.filesOf(1).includes(basename(draft.file.path)));
  });

  it('never replaces, or writes into, the block that was written in its place', async () => {
    await using one = await start();
    const { cluster, pipeline, node, localId, draft } = one;
    await using late = await open(draft.file.path, 'r+');
    const bytes = randomBytes(700 * KIB);
    const target = { containerId: 1, localId, pipeline };
    // A chunk that comes through Raft ends the stream.
    const chunk = chunkOf(0, bytes);
    const request = { ...createRequest(Command.WriteChunk, 1, localId), chunk };
    const frame = frameRequest(request, [bytes]);
    await node.role!.writes.submit(RaftGroupId.parse(pipeline.id), frame);
    await rejects(draft.finish(written), { message: /no longer takes this data stream/ });
    const block = await cluster.client.writeBlock(target, [bytes], { path: 'raft' });
    await late.write(BYTES, 0, BYTES.length, 0);
    deepEqual(await cluster.read(node, block), bytes);
    await until('its removal', () => !existsSync(draft.file.path));
  });

  it('is refused, and removed, once its container is closed', async () => {
    await using one = await start();
    const { cluster, pipeline, node, draft } = one;
    await cluster.write(pipeline, 1, 100);
    await cluster.closeContainer(pipeline, 1);
    throws(() => draft.account(1), { reason: 'ContainerClosed' });
    await rejects(draft.finish(written), { reason: 'ContainerClosed' });
    await until('its removal', () => node.filesOf(1).every((name) => !name.includes('.block')));
  });

  it('keeps its name in a closed container, which a repair may fill before its sweep', async () => {
    await using one = await start({ compactionDelayMs: 3_600_000 });
    const { cluster, pipeline, draft } = one;
    await cluster.write(pipeline, 1, 100);
    await cluster.closeContainer(pipeline, 1);
    await rejects(draft.finish(written), { reason: 'ContainerClosed' });
  });

  it('fails the disk on which its writer has timed out', async () => {
    await using one = await start();
    const { node, draft } = one;
    draft.abandon(Object.assign(new Error('it has not answered'), { code: 'ETIMEDOUT' }));
    equal(node.role!.describeDisk(draft.file.diskPath).state, 'hung');
  });
});
