import type { Item } from './gen/store_pb.js';

/**
 * The snapshot record of an item, written and read by hand: a store has millions of them, and the
 * generated code takes several times as long. A test compares the two.
 */
const ITEM_TAG = 0x12;
const KEY_TAG = 0x0a;
const VALUE_TAG = 0x12;
/** The tags of the four doubles, in field order. */
const NUMBER_TAGS = [0x19, 0x21, 0x29, 0x31] as const;
const DOUBLE_BYTES = 8;

function varintSize(value: number): number {
  let size = 1;
  for (let left = value; left >= 128; left >>>= 7) size++;
  return size;
}

function writeVarint(buffer: Buffer, start: number, value: number): number {
  let at = start;
  let left = value;
  for (; left >= 128; left >>>= 7) buffer[at++] = 128 | (left & 127);
  buffer[at] = left;
  return at + 1;
}

/** The varint at `at`; -1 if the buffer ends within it, or if it is too long for a length. */
export function readLength(buffer: Uint8Array, at: number): number {
  let value = 0;
  for (let i = 0; i < 5 && at + i < buffer.length; i++) {
    const byte = buffer[at + i] ?? 0;
    value += (byte & 127) * 128 ** i;
    if (byte < 128) return value;
  }
  return -1;
}

/** The position after the varint at `at`. */
export function afterLength(buffer: Uint8Array, at: number): number {
  let end = at;
  while ((buffer[end] ?? 0) >= 128) end++;
  return end + 1;
}

function fieldSize(length: number): number {
  return length === 0 ? 0 : 1 + varintSize(length) + length;
}

/** The item as a SnapshotRecord, prefixed by its length. */
export function encodeItemRecord(item: Item): Uint8Array {
  const { key, value } = item;
  const numbers = [item.createdRevision, item.revision, item.version, item.leaseId];
  const keyBytes = Buffer.byteLength(key);
  let size = fieldSize(keyBytes) + fieldSize(value.length);
  for (const number of numbers) if (number !== 0) size += 1 + DOUBLE_BYTES;
  const recordSize = 1 + varintSize(size) + size;
  const buffer = Buffer.allocUnsafe(varintSize(recordSize) + recordSize);
  let at = writeVarint(buffer, 0, recordSize);
  buffer[at] = ITEM_TAG;
  at = writeVarint(buffer, at + 1, size);
  if (keyBytes > 0) {
    buffer[at] = KEY_TAG;
    at = writeVarint(buffer, at + 1, keyBytes);
    at += buffer.write(key, at);
  }
  if (value.length > 0) {
    buffer[at] = VALUE_TAG;
    at = writeVarint(buffer, at + 1, value.length);
    buffer.set(value, at);
    at += value.length;
  }
  for (const [i, tag] of NUMBER_TAGS.entries()) {
    const number = numbers[i] ?? 0;
    if (number === 0) continue;
    buffer[at] = tag;
    at = buffer.writeDoubleLE(number, at + 1);
  }
  return buffer;
}

/**
 * The item in a SnapshotRecord without its length prefix; its value is a view of `record`.
 * Undefined for any other record, or an unusual layout: the generated code reads those.
 */
export function decodeItemRecord(record: Buffer): Item | undefined {
  let at = afterLength(record, 1);
  if (record[0] !== ITEM_TAG || at + readLength(record, 1) !== record.length) return undefined;
  const field = (tag: number): number => {
    if (record[at] !== tag) return at;
    const start = afterLength(record, at + 1);
    const length = readLength(record, at + 1);
    at = length < 0 ? Number.POSITIVE_INFINITY : start + length;
    return start;
  };
  const key = record.toString('utf8', field(KEY_TAG), at);
  const value = record.subarray(field(VALUE_TAG), at);
  const [createdRevision = 0, revision = 0, version = 0, leaseId = 0] = NUMBER_TAGS.map((tag) => {
    if (record[at] !== tag || at + DOUBLE_BYTES >= record.length) return 0;
    at += 1 + DOUBLE_BYTES;
    return record.readDoubleLE(at - DOUBLE_BYTES);
  });
  if (at !== record.length) return undefined;
  return {
    $typeName: 'kontiki.store.Item',
    key,
    value,
    createdRevision,
    revision,
    version,
    leaseId,
  };
}
