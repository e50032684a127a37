/** Packet headers of data streams, to and from bytes (spec: wire-netty B3 to B5). */
import { commitInfosFromWire, commitInfosToWire } from '../../proto/convert/commit-info.js';
import { requireClientId } from '../../proto/convert/peer.js';
import {
  COMMIT_INFO_TAG,
  commitInfosSize,
  NO_COMMIT_INFOS,
  readCommitInfos,
  writeCommitInfos,
} from '../../proto/wire/commit-infos.js';
import { MalformedMessageError } from '../../proto/wire/errors.js';
import { Reader } from '../../proto/wire/reader.js';
import { allocate, lengthFieldSize, numberFieldSize, Writer } from '../../proto/wire/writer.js';
import type { CommitInfo } from '../../protocol/requests.js';
import type { PacketHead } from './types.js';

export type Direction = 'request' | 'reply';
export type StreamIds = Pick<PacketHead, 'clientId' | 'streamId'>;
type MutableHead = { -readonly [K in keyof PacketHead]: PacketHead[K] };

export const NO_BYTES: Uint8Array = new Uint8Array(0);
/** The lengths in front of a header: of header and data (requests only), and of the header. */
export const PREFIX_BYTES = { request: 12, reply: 4 } as const;
/** Replies list the members of a group; requests have no field of variable size. */
const HEAD_BYTES_MAX = { request: 1024, reply: 256 * 1024 } as const;

const SYNC = 0;
const CLOSE = 1;
/** Field 1000 of a reply with the value 1, far beyond the fields of Ratis: see `asksToMove`. */
const MOVE_FIELD = Uint8Array.of(0xc0, 0x3e, 1);
const MOVE_TAG = 1000 << 3;

/** Names a stream in maps and messages. */
export function streamKey({ clientId, streamId }: StreamIds): string {
  return `${requireClientId(clientId).uuid}#${streamId}`;
}

/** A header without options and reply fields. All headers have this one shape. */
export function createHead(
  { clientId, streamId }: StreamIds,
  isHeader: boolean,
  offset: number,
  dataLength: number,
): MutableHead {
  return {
    clientId,
    streamId,
    isHeader,
    offset,
    dataLength,
    sync: false,
    close: false,
    success: false,
    bytesWritten: 0,
    asksToMove: false,
    commitInfos: NO_BYTES,
  };
}

/** Everything of a packet that precedes its data. */
export function encodeHead(head: PacketHead, direction: Direction): Uint8Array {
  const options = Number(head.sync) + Number(head.close);
  const inner =
    lengthFieldSize(head.clientId.length) +
    (head.isHeader ? 0 : 2) +
    numberFieldSize(head.streamId) +
    numberFieldSize(head.offset) +
    numberFieldSize(head.dataLength) +
    (options === 0 ? 0 : 2 + options);
  const replyBytes =
    numberFieldSize(head.bytesWritten) +
    (head.success ? 2 : 0) +
    (head.asksToMove ? MOVE_FIELD.length : 0) +
    head.commitInfos.length;
  const size = lengthFieldSize(inner) + replyBytes;
  const writer = new Writer(PREFIX_BYTES[direction] + size);
  if (direction === 'request') {
    writeUint32(writer, 0);
    writeUint32(writer, size + head.dataLength);
  }
  writeUint32(writer, size);
  writer.head(0x0a, inner);
  writer.lengthField(0x0a, head.clientId);
  writer.boolField(0x10, !head.isHeader);
  writer.numberField(0x18, head.streamId);
  writer.numberField(0x20, head.offset);
  writer.numberField(0x28, head.dataLength);
  if (options > 0) writer.head(0x32, options);
  if (head.sync) writer.byte(SYNC);
  if (head.close) writer.byte(CLOSE);
  writer.numberField(0x10, head.bytesWritten);
  writer.boolField(0x18, head.success);
  if (head.asksToMove) writer.raw(MOVE_FIELD);
  writer.raw(head.commitInfos);
  return writer.bytes;
}

function writeUint32(writer: Writer, value: number): void {
  for (let shift = 24; shift >= 0; shift -= 8) writer.byte((value >>> shift) & 0xff);
}

function uint32At(bytes: Uint8Array, position: number): number {
  let value = 0;
  for (let i = 0; i < 4; i++) value = value * 256 + (bytes[position + i] ?? 0);
  return value;
}

/** Bytes of prefix and header, from the prefix at `start`. Throws MalformedMessageError. */
export function headBytesAt(bytes: Uint8Array, start: number, direction: Direction): number {
  const prefix = PREFIX_BYTES[direction];
  const size = uint32At(bytes, start + prefix - 4);
  const limit = HEAD_BYTES_MAX[direction];
  if (size <= limit) return prefix + size;
  throw new MalformedMessageError(
    `a packet header of ${size} bytes exceeds the limit of ${limit}: ` +
      'is this a data stream connection, and do both ends agree on TLS?',
  );
}

/**
 * Decodes prefix and header in `bytes[start..end)`; keeps no view. Throws MalformedMessageError.
 */
export function decodeHead(
  bytes: Uint8Array,
  start: number,
  end: number,
  direction: Direction,
): PacketHead {
  const head = createHead({ clientId: NO_BYTES, streamId: 0 }, true, 0, 0);
  const reader = new Reader(bytes, start + PREFIX_BYTES[direction], end);
  const headSize = end - reader.pos;
  let infosStart = -1;
  while (reader.pos < end) {
    const position = reader.pos;
    const tag = reader.tag();
    if (tag === COMMIT_INFO_TAG && infosStart < 0) infosStart = position;
    if (tag === 0x0a) readPacketFields(reader, head);
    else if (direction === 'request') reader.skip(tag);
    else if (tag === 0x10) head.bytesWritten = readSize(reader);
    else if (tag === 0x18) head.success = reader.bool();
    else if (tag === MOVE_TAG) head.asksToMove = reader.bool();
    else reader.skip(tag);
  }
  if (head.clientId.length !== 16) throw new MalformedMessageError('a packet has no client id');
  if (direction === 'request') {
    const total = uint32At(bytes, start) * 2 ** 32 + uint32At(bytes, start + 4);
    if (total !== headSize + head.dataLength) {
      throw new MalformedMessageError('the lengths of a packet contradict each other');
    }
  } else if (infosStart >= 0) {
    head.commitInfos = allocate(end - infosStart);
    head.commitInfos.set(bytes.subarray(infosStart, end));
  }
  return head;
}

function readSize(reader: Reader): number {
  const value = reader.varint();
  if (typeof value === 'number' && value >= 0) return value;
  throw new MalformedMessageError(`${value} is not a length or an offset`);
}

function readPacketFields(reader: Reader, head: MutableHead): void {
  const outer = reader.enter();
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === 0x0a) head.clientId = reader.id();
    else if (tag === 0x10) head.isHeader = readEnum(reader, 'packet type') === 0;
    else if (tag === 0x18) head.streamId = reader.varint();
    else if (tag === 0x20) head.offset = readSize(reader);
    else if (tag === 0x28) head.dataLength = readSize(reader);
    else if (tag === 0x30) readOption(reader, head);
    else if (tag === 0x32) {
      const fields = reader.enter();
      while (reader.pos < reader.end) readOption(reader, head);
      reader.leave(fields);
    } else reader.skip(tag);
  }
  reader.leave(outer);
}

function readOption(reader: Reader, head: MutableHead): void {
  if (readEnum(reader, 'write option') === SYNC) head.sync = true;
  else head.close = true;
}

/** Both enums of a header have the values 0 and 1. */
function readEnum(reader: Reader, what: string): number {
  const value = reader.varint();
  if (value === 0 || value === 1) return value;
  throw new MalformedMessageError(`unknown ${what} ${value}`);
}

/** The value for `PacketHead.commitInfos`. */
export function encodeCommitInfos(infos: readonly CommitInfo[]): Uint8Array {
  const messages = commitInfosToWire(infos);
  const writer = new Writer(commitInfosSize(messages));
  writeCommitInfos(writer, messages);
  return writer.bytes;
}

/** Throws MalformedMessageError. */
export function decodeCommitInfos(bytes: Uint8Array): CommitInfo[] {
  const reader = new Reader(bytes);
  let messages = NO_COMMIT_INFOS;
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === COMMIT_INFO_TAG) messages = readCommitInfos(reader, messages);
    else reader.skip(tag);
  }
  return commitInfosFromWire(messages);
}
