import { MalformedMessageError } from '../../proto/wire/errors.js';
import { Reader } from '../../proto/wire/reader.js';
import { commonHeadSize, readGroupId, writeCommonHead } from '../../proto/wire/rpc-head.js';
import { utf8Of } from '../../proto/wire/text.js';
import { ClientRequestCase } from '../../proto/wire/types.js';
import { lengthFieldSize, Writer } from '../../proto/wire/writer.js';
import type { CallId } from '../../protocol/ids.js';
import type { OutgoingMessage } from '../transport.js';

const EMPTY = new Uint8Array(0);
const ENTRIES_FIELD = 4;

/** Field 1 of every request and reply (spec: wire-netty A2). It does not pin the message. */
export interface MessageHead {
  requestorId: Uint8Array;
  replyId: string;
  groupId: Uint8Array;
  callId: CallId;
  toLeader: boolean;
  success: boolean;
  /** The position in a sliding window, from 1; 0 outside of one. */
  seqNum: CallId;
  isFirst: boolean;
  /** A bit for each of the message's fields below 32 that is present. */
  fields: number;
}

export function emptyHead(): MessageHead {
  return {
    requestorId: EMPTY,
    replyId: '',
    groupId: EMPTY,
    callId: 0,
    toLeader: false,
    success: false,
    seqNum: 0,
    isFirst: false,
    fields: 0,
  };
}

function readWindow(reader: Reader, head: MessageHead): void {
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x08) head.seqNum = reader.varint();
    else if (tag === 0x10) head.isFirst = reader.bool();
    else reader.skip(tag);
  }
  reader.leave(outer);
}

function readHead(reader: Reader, head: MessageHead): void {
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x0a) head.requestorId = reader.id();
    else if (tag === 0x12) head.replyId = reader.text();
    else if (tag === 0x1a) head.groupId = readGroupId(reader, head.groupId);
    else if (tag === 0x20) head.callId = reader.varint();
    else if (tag === 0x28) head.toLeader = reader.bool();
    else if (tag === 0x78) head.success = reader.bool();
    else if (tag === 0x7a) readWindow(reader, head);
    else reader.skip(tag);
  }
  reader.leave(outer);
}

/**
 * Throws MalformedMessageError, also for a message without a head. Only an append request comes in
 * parts, and it is split inside of its entries.
 */
export function headOf(message: OutgoingMessage): MessageHead {
  const isWhole = message instanceof Uint8Array || message.length === 1;
  const reader = new Reader(message instanceof Uint8Array ? message : (message[0] ?? EMPTY));
  const head = emptyHead();
  let hasHead = false;
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    const field = tag >>> 3;
    if (field < 32) head.fields |= 1 << field;
    if (tag === 0x0a) {
      readHead(reader, head);
      hasHead = true;
    } else if (!isWhole && field === ENTRIES_FIELD) break;
    else reader.skip(tag);
  }
  if (!hasHead) throw new MalformedMessageError('a message without a head');
  return head;
}

function has({ fields }: MessageHead, field: number): boolean {
  return (fields & (1 << field)) !== 0;
}

/** For an append request. */
export function isHeartbeat(head: MessageHead): boolean {
  return !has(head, ENTRIES_FIELD);
}

/** For a client request. */
export function isWatch(head: MessageHead): boolean {
  return has(head, ClientRequestCase.WATCH);
}

/** For a client request. */
export function isQuery(head: MessageHead): boolean {
  return has(head, ClientRequestCase.READ) || has(head, ClientRequestCase.STALE_READ);
}

/** A message that has only a head, with the ids and the call id. */
export function encodeHead(
  head: Pick<MessageHead, 'requestorId' | 'replyId' | 'groupId' | 'callId'>,
): Uint8Array {
  const { requestorId, groupId, callId } = head;
  const replyId = utf8Of(head.replyId);
  const size = commonHeadSize(requestorId, replyId, groupId, callId);
  const writer = new Writer(lengthFieldSize(size));
  writer.head(0x0a, size);
  writeCommonHead(writer, requestorId, replyId, groupId, callId);
  return writer.bytes;
}
