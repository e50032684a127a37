import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { chunkOf } from '../model/checksums.js';
import { isStoreError } from '../model/errors.js';
import { decodeRequest, encodeRequest } from './datanode-request.js';
import { decodeResponse, encodeResponse } from './datanode-response.js';
import {
  Command,
  createRequest,
  type DatanodeRequest,
  type DatanodeResponse,
  Result,
} from './datanode-types.js';
import * as generated from './gen/datanode_pb.js';

const data = Buffer.alloc(600_000, 'abc');
const chunk = chunkOf(0, data);
const chunks = [chunk, chunkOf(data.length, data.subarray(0, 5))];
const block = { localId: 7, commitSequenceId: 9, chunks };
const committed = { commitSequenceId: 2 ** 40, length: 5 };
const page = { blocks: [block, block], isClosed: true, commitSequenceId: 3, deletionSequence: 4 };

const CASES: [keyof typeof Command, Partial<DatanodeRequest>, Partial<DatanodeResponse>][] = [
  ['WriteChunk', { chunk }, {}],
  ['PutBlock', { chunks, isLast: true }, { committed }],
  ['PutSmallFile', { chunk, chunks: [chunk] }, { committed }],
  ['GetBlock', { commitSequenceId: 2 ** 33 }, { block }],
  ['GetSmallFile', {}, { chunk, data }],
  ['ReadChunk', { chunk, isUncommitted: true }, { chunk, data }],
  ['ReadBlock', { offset: 1, length: 2, limit: 3, digest: 2 ** 32 - 1 }, { chunk, data }],
  ['ListBlock', { limit: 300, verify: true }, { page }],
  ['StreamInit', {}, {}],
];

function requestOf(name: keyof typeof Command, fields: Partial<DatanodeRequest>): DatanodeRequest {
  return { ...createRequest(Command[name], Number.MAX_SAFE_INTEGER, 7), traceId: 'é', ...fields };
}

test('commands and results have the numbers of the .proto file', () => {
  deepEqual({ ...Command }, { ...generated.Type });
  for (const [name, value] of Object.entries(Result)) {
    equal(generated.Result[name as keyof typeof Result], value);
  }
});

for (const [name, fields, body] of CASES) {
  test(`${name} is encoded as the generated code does, and decoded again`, () => {
    const options = { readUnknownFields: false };
    const request = requestOf(name, fields);
    const bytes = encodeRequest(request);
    const schema = generated.ContainerCommandRequestProtoSchema;
    ok(bytes.equals(toBinary(schema, fromBinary(schema, bytes, options))));
    deepEqual(decodeRequest(bytes), request);

    const head = encodeResponse(request, { result: Result.SUCCESS, ...body });
    const reply = Buffer.concat([head, body.data ?? Buffer.alloc(0)]);
    const replySchema = generated.ContainerCommandResponseProtoSchema;
    ok(reply.equals(toBinary(replySchema, fromBinary(replySchema, reply, options))));
    const decoded = decodeResponse(reply);
    ok(encodeResponse(request, decoded).equals(head));
    deepEqual([decoded.traceId, decoded.data], ['é', body.data]);
  });
}

test('a cut or altered request is decoded, or refused as malformed', () => {
  let refusals = 0;
  for (const [name, fields] of CASES) {
    const bytes = encodeRequest(requestOf(name, fields));
    for (let at = 0; at < Math.min(bytes.length, 100); at++) {
      const altered = [0, 0x7f, 0xff].map((value) => Buffer.from(bytes).fill(value, at, at + 1));
      for (const variant of [bytes.subarray(0, at), ...altered]) {
        try {
          decodeRequest(variant);
        } catch (error) {
          ok(isStoreError(error, 'InvalidArgument'), `${name} at ${at}: ${error}`);
          refusals++;
        }
      }
    }
  }
  ok(refusals > 500, `${refusals} refusals`);
});
