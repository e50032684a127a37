import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type DescMessage, equals, fromBinary } from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import { caseCount } from '../../common/case-count.test-support.js';
import { ARBITRARY, entryBytes } from '../arbitrary.test-support.js';
import { LogEntryProtoSchema } from '../gen/ratis/common/log_pb.js';
import { HOT_MESSAGES, type HotMessage, joinParts } from '../hot-messages.test-support.js';
import { chances, mangle } from '../mangle.test-support.js';
import { toHex } from '../vectors.test-support.js';
import { encodeAppendEntriesRequest, type LogEntry, parseWireEntry } from './index.js';

const RUNS = { numRuns: caseCount(80, 400) };
const seed = fc.nat();

function arbitraryOf(hot: HotMessage): fc.Arbitrary<Uint8Array> {
  const arbitrary = ARBITRARY[hot.type];
  assert.ok(arbitrary !== undefined);
  return arbitrary;
}

const HEADER = {
  requestorId: '',
  replyId: '',
  raftGroupId: new Uint8Array(0),
  callId: 0,
  leaderTerm: 0,
  previousTerm: undefined,
  previousIndex: undefined,
  leaderCommit: 0,
  initializing: false,
  commitInfos: [],
  spanContext: undefined,
};

/** The full form of an entry, extracted from a request. */
function fullForm(entry: LogEntry): Uint8Array {
  const request = joinParts(encodeAppendEntriesRequest(HEADER, [entry]));
  return request.subarray(request.length - entry.fullSizeBytes);
}

/** The meaning of a message, without its unknown fields. */
function known(schema: DescMessage, bytes: Uint8Array) {
  return fromBinary(schema, bytes, { readUnknownFields: false });
}

describe('The hand codec on random messages', () => {
  for (const hot of HOT_MESSAGES) {
    it(`reads and writes ${hot.type} as the generated code does`, async () => {
      await fc.assert(
        fc.property(arbitraryOf(hot), (bytes) => {
          assert.deepEqual(hot.decode(bytes), hot.flatten(bytes));
          assert.equal(toHex(hot.recode(bytes)), toHex(bytes));
        }),
        RUNS,
      );
    });

    it(`reads ${hot.type} with shuffled, repeated, split, unpacked, unknown fields`, async () => {
      await fc.assert(
        fc.property(arbitraryOf(hot), seed, (bytes, start) => {
          const mangled = mangle(hot.schema, bytes, chances(start), true);
          const recoded = hot.recode(mangled);
          const wanted = known(hot.schema, mangled);
          assert.ok(equals(hot.schema, known(hot.schema, recoded), wanted));
          // Nested messages that stay serialized keep their unknown fields, so only this one is
          // equal field by field.
          if (hot.type === 'AppendEntriesReplyProto') {
            assert.deepEqual(hot.decode(mangled), hot.flatten(mangled));
          }
        }),
        RUNS,
      );
    });
  }
});

describe('Log entries in unusual forms', () => {
  it('become canonical', async () => {
    await fc.assert(
      fc.property(entryBytes, seed, (bytes, start) => {
        const mangled = mangle(LogEntryProtoSchema, bytes, chances(start), false);
        assert.equal(toHex(fullForm(parseWireEntry(mangled))), toHex(bytes));
      }),
      RUNS,
    );
  });

  it('keep their unknown fields', async () => {
    await fc.assert(
      fc.property(entryBytes, seed, (bytes, start) => {
        const unknown = Uint8Array.from([...bytes, 0xa0, 0x06, 0x05, 0xaa, 0x06, 0x01, 0x09]);
        const mangled = mangle(LogEntryProtoSchema, unknown, chances(start), false);
        assert.equal(toHex(fullForm(parseWireEntry(mangled))), toHex(unknown));
      }),
      RUNS,
    );
  });

  it('are not changed by a second canonicalization', async () => {
    await fc.assert(
      fc.property(entryBytes, seed, (bytes, start) => {
        const mangled = mangle(LogEntryProtoSchema, bytes, chances(start), true);
        const once = fullForm(parseWireEntry(mangled));
        assert.equal(toHex(fullForm(parseWireEntry(once))), toHex(once));
      }),
      RUNS,
    );
  });
});
