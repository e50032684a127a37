import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { loanOf, MessagePool } from 'kontiki/internal';
import { matchesChunk } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import { type DatanodeRequest, Result } from '../../proto/datanode-types.js';
import { overwriteReturnedBuffers } from '../loans.test-support.js';
import { ArrivingBlock } from './arriving-block.js';
import { writeCoded } from './coded-writes.js';

const PART_BYTES = 2 * 1024 * 1024;
const NODE = { id: 'a', address: 'a:1' };

/** Writes lent parts with `rs-2-1`, and then releases them, as a writer does whatever happened. */
async function write(lengths: readonly number[], onRequest: (request: DatanodeRequest) => void) {
  const buffers = new MessagePool(nodeRuntime().timers);
  const parts = lengths.map((length) => buffers.lend(length)!);
  for (const part of parts) part.set(randomBytes(part.length));
  const length = lengths.reduce((sum, one) => sum + one);
  const call = async (request: DatanodeRequest) => {
    onRequest(request);
    return { result: Result.SUCCESS };
  };
  try {
    await writeCoded({
      block: { containerId: 1, localId: 3 },
      layout: { k: 2, m: 1, firstId: 10 },
      members: [NODE, NODE, NODE],
      data: new ArrivingBlock(parts, length),
      signal: undefined,
      buffers,
      connect: () => ({ call, stream: () => assert.fail('a write reads') }),
    });
  } finally {
    for (const part of parts) loanOf(part)!.release();
  }
}

test('a segment is sent without a copy if one lent part has it', async (t) => {
  const returned = overwriteReturnedBuffers(t);
  const check = ({ chunk, data }: DatanodeRequest) => assert.ok(matchesChunk(chunk!, data!));
  await write([PART_BYTES, PART_BYTES], check);
  assert.equal(returned.count, 3, 'two parts and the parity');
  await write([PART_BYTES + 1, PART_BYTES - 1], check);
  assert.equal(returned.count, 3 + 4, 'and a copy of the second segment');
});

test('after a failure, the segments that connections may hold are not reused', async (t) => {
  overwriteReturnedBuffers(t);
  const held: DatanodeRequest[] = [];
  const failing = write([PART_BYTES, PART_BYTES], (request) => {
    held.push(request);
    throw new StoreError('Unavailable', 'no reply');
  });
  await assert.rejects(failing, { reason: 'Unavailable' });
  assert.deepEqual(
    held.map(({ chunk, data }) => matchesChunk(chunk!, data!)),
    [true, true, true],
  );
});
