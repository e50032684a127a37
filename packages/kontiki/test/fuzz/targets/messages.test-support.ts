import assert from 'node:assert/strict';
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import {
  clientReplyFromWire,
  clientRequestFromWire,
  decodeAdminRequest,
  decodeGroupInfoReply,
  decodeGroupListReply,
  decodeInstallSnapshotReply,
  decodeInstallSnapshotRequest,
  decodeReadIndexReply,
  decodeReadIndexRequest,
  decodeRequestVoteReply,
  decodeRequestVoteRequest,
  decodeStartLeaderElectionRequest,
} from '#src/proto/convert/index.js';
import { HOT_MESSAGES, type HotMessage } from '#src/proto/hot-messages.test-support.js';
import { loadVectors, readTestData } from '#src/proto/vectors.test-support.js';
import {
  decodeAppendEntriesRequest,
  decodeClientReply,
  decodeClientRequest,
  MalformedMessageError,
  parseStoredEntry,
  parseWireEntry,
} from '#src/proto/wire/index.js';
import {
  IllegalArgumentException,
  IllegalStateException,
  NumberOutOfRangeException,
} from '#src/protocol/exceptions.js';
import { type FuzzTarget, orRefused } from '../target.test-support.js';
import { isWellTyped } from './well-typed.test-support.js';

const REFUSALS = [MalformedMessageError, NumberOutOfRangeException] as const;
const CONVERT_REFUSALS = [...REFUSALS, IllegalArgumentException, IllegalStateException] as const;

function recorded(...types: string[]): Uint8Array[] {
  return types.flatMap((type) => loadVectors(type).map(({ bytes }) => bytes));
}

/**
 * A message as the generated code decodes it. Undefined if that code rejects it, which it may
 * because it parses parts that the hand-written codec passes through.
 */
function meaningOf(hot: HotMessage, bytes: Uint8Array): unknown {
  try {
    if (!isWellTyped(hot.schema, bytes)) return undefined;
    const message = fromBinary(hot.schema, bytes, { readUnknownFields: false });
    return hot.flatten(toBinary(hot.schema, message));
  } catch {
    return undefined;
  }
}

/**
 * Compares the hand-written codec with the generated one: a message that both accept must mean the
 * same to both, also after the hand-written codec has re-encoded it.
 */
function hotTarget(hot: HotMessage): FuzzTarget {
  return {
    name: `codec-${hot.type.replace(/Proto$/, '')}`,
    seeds: recorded(hot.type),
    run: (input) => {
      const recoded = orRefused(() => hot.recode(input), ...REFUSALS);
      const meaning = recoded === undefined ? undefined : meaningOf(hot, input);
      if (recoded === undefined || meaning === undefined) return;
      assert.deepEqual(meaningOf(hot, recoded), meaning);
    },
  };
}

/** An entry's stored form is a fixed point: what is written to the log is read as the same. */
const ENTRIES: FuzzTarget = {
  name: 'log-entry',
  seeds: [
    ...recorded('AppendEntriesRequestProto').flatMap((bytes) =>
      decodeAppendEntriesRequest(bytes).entries.map(({ stored }) => stored),
    ),
    readTestData('storage/entries/statemachine-data-full.bin'),
  ],
  run: (input) => {
    const wire = orRefused(() => parseWireEntry(input), ...REFUSALS);
    if (wire !== undefined) {
      const stored = parseStoredEntry(wire.stored);
      assert.deepEqual(stored.stored, wire.stored);
      assert.deepEqual([stored.term, stored.index], [wire.term, wire.index]);
      assert.equal(stored.kind, wire.kind);
    }
    const entry = orRefused(() => parseStoredEntry(input), ...REFUSALS);
    if (entry !== undefined) {
      assert.deepEqual(parseStoredEntry(entry.stored).stored, entry.stored);
    }
  },
};

const CONVERSIONS: Readonly<Record<string, (bytes: Uint8Array) => unknown>> = {
  RaftClientRequestProto: (bytes) => clientRequestFromWire(decodeClientRequest(bytes)),
  RaftClientReplyProto: (bytes) => clientReplyFromWire(decodeClientReply(bytes)),
  RequestVoteRequestProto: decodeRequestVoteRequest,
  RequestVoteReplyProto: decodeRequestVoteReply,
  ReadIndexRequestProto: decodeReadIndexRequest,
  ReadIndexReplyProto: decodeReadIndexReply,
  StartLeaderElectionRequestProto: decodeStartLeaderElectionRequest,
  InstallSnapshotRequestProto: decodeInstallSnapshotRequest,
  InstallSnapshotReplyProto: decodeInstallSnapshotReply,
  SetConfigurationRequestProto: (bytes) => decodeAdminRequest('setConfiguration', bytes),
  TransferLeadershipRequestProto: (bytes) => decodeAdminRequest('transferLeadership', bytes),
  GroupManagementRequestProto: (bytes) => decodeAdminRequest('groupManagement', bytes),
  SnapshotManagementRequestProto: (bytes) => decodeAdminRequest('snapshotManagement', bytes),
  LeaderElectionManagementRequestProto: (bytes) =>
    decodeAdminRequest('leaderElectionManagement', bytes),
  GroupListReplyProto: decodeGroupListReply,
  GroupInfoReplyProto: decodeGroupInfoReply,
};

/** Every message that a server or client decodes, regardless of the type it was sent as. */
const CONVERSION: FuzzTarget = {
  name: 'messages',
  seeds: recorded(...Object.keys(CONVERSIONS)),
  run: (input) => {
    for (const convert of Object.values(CONVERSIONS)) {
      orRefused(() => convert(input), ...CONVERT_REFUSALS);
    }
  },
};

export const MESSAGE_TARGETS: readonly FuzzTarget[] = [
  ...HOT_MESSAGES.map(hotTarget),
  ENTRIES,
  CONVERSION,
];
