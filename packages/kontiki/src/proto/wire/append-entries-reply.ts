import { Reader } from './reader.js';
import {
  commonHeadSize,
  EXTENSION_TAG,
  extensionSize,
  readExtension,
  readServerHead,
  writeCommonHead,
  writeExtension,
} from './rpc-head.js';
import { utf8Of } from './text.js';
import type { AppendEntriesReplyMessage } from './types.js';
import { lengthFieldSize, numberFieldSize, Writer } from './writer.js';

const EMPTY = new Uint8Array(0);
/** Kontiki's field 1002, with a tag of two bytes. It has an offset, so that 0 means unknown. */
const APPLIED_TAG = 8016;
const APPLIED_OFFSET = 2;

/**
 * AppendEntriesReplyProto, in canonical form (spec: wire-grpc 2.2). Small results share a slab: do
 * not transfer them.
 */
export function encodeAppendEntriesReply(m: AppendEntriesReplyMessage): Uint8Array {
  const requestorId = utf8Of(m.requestorId);
  const replyId = utf8Of(m.replyId);
  const head =
    commonHeadSize(requestorId, replyId, m.raftGroupId, m.callId) +
    (m.success ? 2 : 0) +
    extensionSize(m.identity);
  const applied = m.appliedIndex === undefined ? 0 : m.appliedIndex + APPLIED_OFFSET;
  const writer = new Writer(
    lengthFieldSize(head) +
      numberFieldSize(m.term) +
      numberFieldSize(m.nextIndex) +
      numberFieldSize(m.result) +
      numberFieldSize(m.followerCommit) +
      numberFieldSize(m.matchIndex) +
      (m.isHeartbeat ? 2 : 0) +
      extensionSize(m.report) +
      (applied === 0 ? 0 : 1 + numberFieldSize(applied)),
  );
  writer.head(0x0a, head);
  writeCommonHead(writer, requestorId, replyId, m.raftGroupId, m.callId);
  writer.boolField(0x78, m.success);
  writeExtension(writer, m.identity);
  writer.numberField(0x10, m.term);
  writer.numberField(0x18, m.nextIndex);
  writer.numberField(0x20, m.result);
  writer.numberField(0x28, m.followerCommit);
  writer.numberField(0x30, m.matchIndex);
  writer.boolField(0x38, m.isHeartbeat);
  writeExtension(writer, m.report);
  if (applied !== 0) {
    writer.varint(APPLIED_TAG);
    writer.varint(applied);
  }
  return writer.bytes;
}

function readField(reader: Reader, m: AppendEntriesReplyMessage, tag: number): void {
  switch (tag) {
    case 0x0a:
      readServerHead(reader, m);
      break;
    case 0x10:
      m.term = reader.safeInteger();
      break;
    case 0x18:
      m.nextIndex = reader.safeInteger();
      break;
    case 0x20:
      m.result = reader.int32();
      break;
    case 0x28:
      m.followerCommit = reader.safeInteger();
      break;
    case 0x30:
      m.matchIndex = reader.safeInteger();
      break;
    case 0x38:
      m.isHeartbeat = reader.bool();
      break;
    case EXTENSION_TAG:
      m.report = readExtension(reader);
      break;
    case APPLIED_TAG: {
      const applied = reader.safeInteger();
      m.appliedIndex = applied === 0 ? undefined : applied - APPLIED_OFFSET;
      break;
    }
    default:
      reader.skip(tag);
  }
}

/** AppendEntriesReplyProto. Throws MalformedMessageError, NumberOutOfRangeException. */
export function decodeAppendEntriesReply(bytes: Uint8Array): AppendEntriesReplyMessage {
  const reader = new Reader(bytes);
  const m: AppendEntriesReplyMessage = {
    requestorId: '',
    replyId: '',
    raftGroupId: EMPTY,
    callId: 0,
    success: false,
    term: 0,
    nextIndex: 0,
    result: 0,
    followerCommit: 0,
    matchIndex: 0,
    isHeartbeat: false,
  };
  while (reader.pos < reader.end) readField(reader, m, reader.tag());
  return m;
}
