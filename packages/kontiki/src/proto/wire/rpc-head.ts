import type { CallId } from '../../protocol/ids.js';
import type { Reader } from './reader.js';
import { bytesFieldSize, lengthFieldSize, numberFieldSize, type Writer } from './writer.js';

const EMPTY = new Uint8Array(0);

/** Fields 1 to 4, which requests and replies have in common (spec: wire-grpc 1.4.2). */
export function commonHeadSize(
  requestorId: Uint8Array,
  replyId: Uint8Array,
  groupId: Uint8Array,
  callId: CallId,
): number {
  return (
    bytesFieldSize(requestorId.length) +
    bytesFieldSize(replyId.length) +
    (groupId.length === 0 ? 0 : lengthFieldSize(lengthFieldSize(groupId.length))) +
    numberFieldSize(callId)
  );
}

export function writeCommonHead(
  writer: Writer,
  requestorId: Uint8Array,
  replyId: Uint8Array,
  groupId: Uint8Array,
  callId: CallId,
): void {
  writer.bytesField(0x0a, requestorId);
  writer.bytesField(0x12, replyId);
  if (groupId.length > 0) {
    writer.head(0x1a, lengthFieldSize(groupId.length));
    writer.lengthField(0x0a, groupId);
  }
  writer.numberField(0x20, callId);
}

/** Kontiki's field 1001, with a tag of two bytes: a head's identity, or an append's report. */
export const EXTENSION_TAG = 8010;

export function extensionSize(bytes: Uint8Array | undefined): number {
  return bytes === undefined || bytes.length === 0 ? 0 : 1 + lengthFieldSize(bytes.length);
}

export function writeExtension(writer: Writer, bytes: Uint8Array | undefined): void {
  if (bytes === undefined || bytes.length === 0) return;
  writer.varint(EXTENSION_TAG);
  writer.varint(bytes.length);
  writer.raw(bytes);
}

/** A view; undefined for an empty field, which is the same as none. */
export function readExtension(reader: Reader): Uint8Array | undefined {
  const bytes = reader.view();
  return bytes.length === 0 ? undefined : bytes;
}

/** Reads a RaftGroupIdProto, merging it into any earlier occurrence of the field. */
export function readGroupId(reader: Reader, previous: Uint8Array): Uint8Array {
  let id = previous;
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x0a) id = reader.id();
    else reader.skip(tag);
  }
  reader.leave(outer);
  return id;
}

/** The header of a server-to-server message. Only replies have `success`. */
export interface ServerHead {
  requestorId: string;
  replyId: string;
  raftGroupId: Uint8Array;
  callId: CallId;
  success: boolean;
  identity?: Uint8Array | undefined;
}

export function emptyServerHead(): ServerHead {
  return { requestorId: '', replyId: '', raftGroupId: EMPTY, callId: 0, success: false };
}

/** Reads the header, merging it into any earlier occurrence. */
export function readServerHead(reader: Reader, head: ServerHead): void {
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 0x0a:
        head.requestorId = reader.text();
        break;
      case 0x12:
        head.replyId = reader.text();
        break;
      case 0x1a:
        head.raftGroupId = readGroupId(reader, head.raftGroupId);
        break;
      case 0x20:
        head.callId = reader.varint();
        break;
      case 0x78:
        head.success = reader.bool();
        break;
      case EXTENSION_TAG:
        head.identity = readExtension(reader);
        break;
      default:
        reader.skip(tag);
    }
  }
  reader.leave(outer);
}
