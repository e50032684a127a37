import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import { createPeer } from '../../protocol/peer.js';
import { index, uint64 } from '../arbitrary.test-support.js';
import { NotLeaderExceptionProtoSchema } from '../gen/ratis/common/exceptions_pb.js';
import {
  RequestVoteReplyProtoSchema,
  RequestVoteRequestProtoSchema,
} from '../gen/ratis/common/server_pb.js';
import { chances, mangle } from '../mangle.test-support.js';
import { toHex } from '../vectors.test-support.js';
import {
  decodeNotLeader,
  decodeVoteReply,
  decodeVoteRequest,
  encodeNotLeader,
  encodeVoteReply,
  encodeVoteRequest,
} from './index.js';
import { utf8Of } from './text.js';

const id = fc.string({ minLength: 1, maxLength: 12, unit: 'grapheme' });
const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined });
const headFields = {
  requestorId: id.map(utf8Of),
  replyId: id.map(utf8Of),
  raftGroupId: fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => ({ id: bytes })),
  callId: uint64,
};
const position = optional(fc.record({ term: index, index }));
const peer = fc.record({
  id,
  address: fc.string(),
  adminAddress: fc.string(),
  clientAddress: fc.string(),
  dataStreamAddress: fc.string(),
  priority: fc.nat(),
});

/** The handwritten codec reads any encoding from the generated code, and writes the same bytes. */
function agrees<T extends DescMessage>(
  schema: T,
  fields: fc.Arbitrary<object>,
  recode: (bytes: Uint8Array) => Uint8Array,
): void {
  it(`reads and writes ${schema.name} as the generated code does`, async () => {
    await fc.assert(
      fc.property(fields, fc.nat(), (init, seed) => {
        const bytes = toBinary(schema, create(schema, init as MessageInitShape<T>));
        assert.equal(toHex(recode(bytes)), toHex(bytes));
        const mangled = mangle(schema, bytes, chances(seed), true);
        assert.equal(toHex(recode(mangled)), toHex(bytes));
      }),
      { numRuns: 300 },
    );
  });
}

describe('The handwritten codec for election messages', () => {
  agrees(
    RequestVoteRequestProtoSchema,
    fc.record({
      serverRequest: fc.record(headFields),
      candidateTerm: index,
      candidateLastEntry: position,
      preVote: fc.boolean(),
      isTransferTarget: fc.boolean(),
      membersUpTo: fc.nat(),
    }),
    (bytes) => encodeVoteRequest(decodeVoteRequest(bytes)),
  );
  agrees(
    RequestVoteReplyProtoSchema,
    fc.record({
      serverReply: fc.record({ ...headFields, success: fc.boolean() }),
      term: index,
      shouldShutdown: fc.boolean(),
      lastEntry: position,
    }),
    (bytes) => encodeVoteReply(decodeVoteReply(bytes)),
  );
  const proto = peer.map((fields) => {
    const { id: name, ...rest } = createPeer(fields);
    return { ...rest, id: utf8Of(name) };
  });
  agrees(
    NotLeaderExceptionProtoSchema,
    fc.record({ suggestedLeader: optional(proto), peersInConf: fc.array(proto, { maxLength: 4 }) }),
    (bytes) => encodeNotLeader(decodeNotLeader(bytes)),
  );
});
