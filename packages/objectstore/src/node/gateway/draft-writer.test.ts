import { deepEqual, rejects } from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { VirtualFile } from 'kontiki';
import { type Chunk, chunkOf } from '../../model/checksums.js';
import { decodeRequest } from '../../proto/datanode-request.js';
import { type DatanodeChannel, DraftWriter } from './draft-writer.js';

const BYTES = Buffer.alloc(40_000, 7);

/** A writer whose file takes anything. `finished` has the checksums that the datanode gets. */
function startWriter() {
  const finished: (readonly Chunk[])[] = [];
  const call = async (name: string, { attached }: { attached: Uint8Array }): Promise<void> => {
    if (name === 'finish') finished.push(decodeRequest(attached).chunks);
  };
  const channel = { call, notify: () => undefined } as DatanodeChannel;
  const file: Partial<VirtualFile> = { writev: async () => {}, close: async () => {} };
  const draft = { id: 1, path: '/disk/01.block.new', diskPath: '/disk', isUncached: false };
  const writer = new DraftWriter(draft, channel, { open: async () => file as VirtualFile });
  return { writer, finished };
}

describe('the writer of a draft', () => {
  it('brings the checksums of a stream, so that the datanode need not read it back', async () => {
    const { writer, finished } = startWriter();
    const chunk = chunkOf(0, BYTES);
    await writer.append([BYTES]);
    await writer.finish({ chunks: [chunk], whole: undefined });
    deepEqual(
      finished.flat().map(({ length, checksums }) => [length, checksums.toString('hex')]),
      [[BYTES.length, chunk.checksums.toString('hex')]],
    );
  });

  it('vouches for no bytes that it has not written', async () => {
    const { writer, finished } = startWriter();
    await writer.append([BYTES.subarray(1)]);
    const written = { chunks: [chunkOf(0, BYTES)], whole: undefined };
    await rejects(writer.finish(written), { reason: 'Internal' });
    deepEqual(finished, []);
  });
});
