/** The store's targets for `npm run fuzz`, whose fuzzer is in the tests of `kontiki`. */
import assert from 'node:assert/strict';
import { MINIO_TARGETS } from '#src/minio/test/fuzz-targets.test-support.js';
import { chunkOf } from '#src/model/checksums.js';
import { isStoreError } from '#src/model/errors.js';
import { callFrame, PREAMBLE, requestBytes } from '#src/ozone/fixture.test-support.js';
import { FrameReader } from '#src/ozone/hadoop-frames.js';
import {
  decodeRequest,
  encodeRequest,
  frameRequest,
  splitFrame,
} from '#src/proto/datanode-request.js';
import { decodeResponse, encodeResponse } from '#src/proto/datanode-response.js';
import { Command, createRequest, Result } from '#src/proto/datanode-types.js';

function orMalformed<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (isStoreError(error, 'InvalidArgument')) return undefined;
    throw error;
  }
}

function hadoopFrames(input: Uint8Array, chunkBytes: number): unknown[] {
  const reader = new FrameReader(2_000);
  const frames: unknown[] = [];
  for (let at = 0; at < input.length; at += chunkBytes) {
    reader.push(Buffer.from(input.subarray(at, at + chunkBytes)));
    for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
      frames.push(frame);
      if (frame.kind === 'fault') return frames;
    }
  }
  return frames;
}

const data = Buffer.from('some bytes');
const chunk = chunkOf(0, data);
const block = { localId: 7, commitSequenceId: 9, chunks: [chunk] };
const { PutBlock, GetBlock, ListBlock, ReadChunk, PutSmallFile, GetSmallFile, ReadBlock } = Command;
const requestOf = (command: number) => ({
  ...createRequest(command, 1, 7),
  chunk,
  chunks: [chunk],
});
const page = { blocks: [block], isClosed: true, commitSequenceId: 3, deletionSequence: 4 };
const RESPONSES = [
  [PutBlock, { committed: { commitSequenceId: 2, length: 5 } }],
  [GetBlock, { block }],
  [ListBlock, { page }],
  [ReadChunk, { chunk, data }],
  [GetSmallFile, { chunk, data }],
  [ReadBlock, { chunk, data }],
] as const;
const call = (id: number) => callFrame(id, requestBytes('ServiceList'));

export const TARGETS = [
  ...MINIO_TARGETS,
  {
    name: 'hadoop-rpc',
    seeds: [new Uint8Array(Buffer.concat([PREAMBLE, call(1), call(-4), call(-3)]))],
    run: (input: Uint8Array): void => {
      assert.deepEqual(hadoopFrames(input, 3), hadoopFrames(input, input.length));
    },
  },
  {
    name: 'datanode-requests',
    seeds: Object.values(Command).map(
      (one) => new Uint8Array(frameRequest(requestOf(one), [data])),
    ),
    run: (input: Uint8Array): void => {
      orMalformed(() => decodeRequest(input.subarray(4)));
      const request = orMalformed(() => decodeRequest(splitFrame(input).header));
      // A small file without its chunk is refused by the datanode, and never encoded.
      if (request === undefined || (request.command === PutSmallFile && !request.chunk)) return;
      const bytes = encodeRequest(request);
      assert.deepEqual(encodeRequest(decodeRequest(bytes)), bytes);
    },
  },
  {
    name: 'datanode-responses',
    seeds: RESPONSES.map(([command, body]) => {
      const head = encodeResponse(requestOf(command), { result: Result.SUCCESS, ...body });
      return new Uint8Array(Buffer.concat('data' in body ? [head, data] : [head]));
    }),
    run: (input: Uint8Array): void => {
      const response = orMalformed(() => decodeResponse(input));
      assert.ok((response?.data?.length ?? 0) <= input.length);
    },
  },
];
