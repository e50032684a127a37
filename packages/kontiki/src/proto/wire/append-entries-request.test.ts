import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  encodeAppendEntriesRequest,
  SEPARATE_ENTRY_BYTES,
  SEPARATE_PART_BYTES,
} from './append-entries-request.js';
import { createStateMachineEntry, decodeAppendEntriesRequest } from './index.js';

/** Sizes of an entry's log data and of its state machine data. */
const SIZES = [
  [100, 0],
  [SEPARATE_ENTRY_BYTES, 0],
  [10, SEPARATE_PART_BYTES],
  [SEPARATE_ENTRY_BYTES, 10],
  [10, 100],
  [SEPARATE_ENTRY_BYTES, 0],
] as const;

test('large entries and large data are sent in order without copying', () => {
  const entries = SIZES.map(([logBytes, dataBytes], i) =>
    createStateMachineEntry({
      term: 1,
      index: 10 + i,
      logData: new Uint8Array(logBytes).fill(i),
      data: new Uint8Array(dataBytes).fill(100 + i),
      type: 0,
      clientId: new Uint8Array(16).fill(3),
      callId: i,
    }),
  );
  const parts = encodeAppendEntriesRequest(
    {
      requestorId: 'n0',
      replyId: 'n1',
      raftGroupId: new Uint8Array(16).fill(9),
      callId: 5,
      leaderTerm: 1,
      previousTerm: 1,
      previousIndex: 9,
      leaderCommit: 8,
      initializing: true,
      commitInfos: [],
      spanContext: undefined,
    },
    entries,
  );
  const apart = [entries[1]?.stored, entries[2]?.data, entries[5]?.stored];
  assert.deepEqual(
    apart.map((bytes) => parts.indexOf(bytes as Uint8Array)),
    [1, 3, 5],
  );
  assert.equal(parts.length, 7);
  const request = decodeAppendEntriesRequest(Buffer.concat(parts));
  assert.equal(request.leaderCommit, 8);
  assert.equal(request.initializing, true);
  assert.deepEqual(
    request.entries.map(({ index, stored, data }) => [index, stored, data ?? new Uint8Array()]),
    entries.map(({ index, stored, data }) => [index, stored, data ?? new Uint8Array()]),
  );
});
