import type { TermIndex } from '../../protocol/term-index.js';
import { Reader } from './reader.js';
import {
  commonHeadSize,
  emptyServerHead,
  extensionSize,
  readServerHead,
  type ServerHead,
  writeCommonHead,
  writeExtension,
} from './rpc-head.js';
import { utf8Of } from './text.js';
import { lengthFieldSize, numberFieldSize, varintSize, Writer } from './writer.js';

/** RequestVoteRequestProto; its header has no `success`. */
export interface VoteRequestMessage {
  readonly head: ServerHead;
  candidateTerm: number;
  lastEntry: TermIndex | undefined;
  preVote: boolean;
  isTransferTarget: boolean;
  /** The configuration index plus one; 0 when not sent. */
  membersUpTo: number;
}

/** RequestVoteReplyProto. */
export interface VoteReplyMessage {
  readonly head: ServerHead;
  term: number;
  shouldShutdown: boolean;
  lastEntry: TermIndex | undefined;
}

/** Fields 1000 and 1001, which take tags of two bytes. */
const TRANSFER_TARGET_TAG = 8000;
const MEMBERS_TAG = 8008;

function headSize(head: ServerHead): number {
  const { raftGroupId, callId, success } = head;
  const size = commonHeadSize(utf8Of(head.requestorId), utf8Of(head.replyId), raftGroupId, callId);
  return size + (success ? 2 : 0) + extensionSize(head.identity);
}

function writeHead(writer: Writer, head: ServerHead, size: number): void {
  const { raftGroupId, callId } = head;
  writer.head(0x0a, size);
  writeCommonHead(writer, utf8Of(head.requestorId), utf8Of(head.replyId), raftGroupId, callId);
  writer.boolField(0x78, head.success);
  writeExtension(writer, head.identity);
}

function positionSize({ term, index }: TermIndex): number {
  return numberFieldSize(term) + numberFieldSize(index);
}

function writePosition(writer: Writer, tag: number, position: TermIndex | undefined): void {
  if (position === undefined) return;
  writer.head(tag, positionSize(position));
  writer.numberField(0x08, position.term);
  writer.numberField(0x10, position.index);
}

function optionalPositionSize(position: TermIndex | undefined): number {
  return position === undefined ? 0 : lengthFieldSize(positionSize(position));
}

/** Reads a TermIndexProto, merging it into any earlier occurrence of the field. */
function readPosition(reader: Reader, previous: TermIndex | undefined): TermIndex {
  let { term, index } = previous ?? { term: 0, index: 0 };
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x08) term = reader.safeInteger();
    else if (tag === 0x10) index = reader.safeInteger();
    else reader.skip(tag);
  }
  reader.leave(outer);
  return { term, index };
}

export function encodeVoteRequest(m: VoteRequestMessage): Uint8Array {
  const head = headSize(m.head);
  const writer = new Writer(
    lengthFieldSize(head) +
      numberFieldSize(m.candidateTerm) +
      optionalPositionSize(m.lastEntry) +
      (m.preVote ? 2 : 0) +
      (m.isTransferTarget ? 3 : 0) +
      (m.membersUpTo > 0 ? 2 + varintSize(m.membersUpTo) : 0),
  );
  writeHead(writer, m.head, head);
  writer.numberField(0x10, m.candidateTerm);
  writePosition(writer, 0x1a, m.lastEntry);
  writer.boolField(0x20, m.preVote);
  if (m.isTransferTarget) {
    writer.varint(TRANSFER_TARGET_TAG);
    writer.byte(1);
  }
  if (m.membersUpTo > 0) {
    writer.varint(MEMBERS_TAG);
    writer.varint(m.membersUpTo);
  }
  return writer.bytes;
}

/** Throws MalformedMessageError, NumberOutOfRangeException. */
export function decodeVoteRequest(bytes: Uint8Array): VoteRequestMessage {
  const reader = new Reader(bytes);
  const m: VoteRequestMessage = {
    head: emptyServerHead(),
    candidateTerm: 0,
    lastEntry: undefined,
    preVote: false,
    isTransferTarget: false,
    membersUpTo: 0,
  };
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x0a) readServerHead(reader, m.head);
    else if (tag === 0x10) m.candidateTerm = reader.safeInteger();
    else if (tag === 0x1a) m.lastEntry = readPosition(reader, m.lastEntry);
    else if (tag === 0x20) m.preVote = reader.bool();
    else if (tag === TRANSFER_TARGET_TAG) m.isTransferTarget = reader.bool();
    else if (tag === MEMBERS_TAG) m.membersUpTo = reader.safeInteger();
    else reader.skip(tag);
  }
  return m;
}

export function encodeVoteReply(m: VoteReplyMessage): Uint8Array {
  const head = headSize(m.head);
  const writer = new Writer(
    lengthFieldSize(head) +
      numberFieldSize(m.term) +
      (m.shouldShutdown ? 2 : 0) +
      optionalPositionSize(m.lastEntry),
  );
  writeHead(writer, m.head, head);
  writer.numberField(0x10, m.term);
  writer.boolField(0x18, m.shouldShutdown);
  writePosition(writer, 0x22, m.lastEntry);
  return writer.bytes;
}

/** Throws MalformedMessageError, NumberOutOfRangeException. */
export function decodeVoteReply(bytes: Uint8Array): VoteReplyMessage {
  const reader = new Reader(bytes);
  const m: VoteReplyMessage = {
    head: emptyServerHead(),
    term: 0,
    shouldShutdown: false,
    lastEntry: undefined,
  };
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x0a) readServerHead(reader, m.head);
    else if (tag === 0x10) m.term = reader.safeInteger();
    else if (tag === 0x18) m.shouldShutdown = reader.bool();
    else if (tag === 0x22) m.lastEntry = readPosition(reader, m.lastEntry);
    else reader.skip(tag);
  }
  return m;
}
