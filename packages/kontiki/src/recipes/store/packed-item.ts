import type { Item } from './gen/store_pb.js';

/**
 * An item as the tree holds it. A small one is a single Latin-1 string: four varints, then the
 * value. That takes about 30 bytes besides the value, where an object with a Uint8Array takes over
 * 300. A large value stays outside the JavaScript heap.
 */
export type PackedItem = string | Item;

const PACKED_VALUE_MAX = 256;
/** The heap of an item besides its key and value: string headers, numbers and tree nodes. */
const ITEM_BYTES = 128;
const OBJECT_BYTES = 320;

const scratch = Buffer.alloc(4 * 8 + PACKED_VALUE_MAX);
/** The next byte to write in `scratch`, or to read in a string. */
let position = 0;

function writeNumber(value: number): void {
  let left = value;
  for (; left >= 128; left = Math.floor(left / 128)) scratch[position++] = 128 + (left % 128);
  scratch[position++] = left;
}

function readNumber(text: string): number {
  let value = 0;
  for (let factor = 1; ; factor *= 128) {
    const byte = text.charCodeAt(position++);
    value += (byte & 127) * factor;
    if (byte < 128) return value;
  }
}

/** The result does not share memory with `item.value` unless that has a buffer of its own. */
export function pack(item: Item): PackedItem {
  const { value } = item;
  if (value.length > PACKED_VALUE_MAX) {
    const isOwn = value.length === value.buffer.byteLength;
    return isOwn ? item : { ...item, value: new Uint8Array(value) };
  }
  position = 0;
  writeNumber(item.createdRevision);
  writeNumber(item.revision);
  writeNumber(item.version);
  writeNumber(item.leaseId);
  scratch.set(value, position);
  return scratch.toString('latin1', 0, position + value.length);
}

export function unpack(key: string, packed: PackedItem): Item {
  if (typeof packed !== 'string') return packed;
  position = 0;
  const createdRevision = readNumber(packed);
  const revision = readNumber(packed);
  const version = readNumber(packed);
  const leaseId = readNumber(packed);
  const value = new Uint8Array(packed.length - position);
  for (let i = 0; i < value.length; i++) value[i] = packed.charCodeAt(position + i);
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

/** An estimate of memory: in all, and the part of it on the JavaScript heap. */
export interface Footprint {
  bytes: number;
  heapBytes: number;
}

/** Adds the memory of an item to `sum`, or subtracts it if `sign` is -1. */
export function addItem(sum: Footprint, key: string, valueLength: number, sign: 1 | -1): void {
  const isAscii = Buffer.byteLength(key) === key.length;
  const fixed = ITEM_BYTES + key.length * (isAscii ? 1 : 2);
  const isPacked = valueLength <= PACKED_VALUE_MAX;
  sum.heapBytes += sign * (fixed + (isPacked ? valueLength : OBJECT_BYTES));
  sum.bytes += sign * (fixed + valueLength + (isPacked ? 0 : OBJECT_BYTES));
}

export function valueLengthOf(packed: PackedItem): number {
  if (typeof packed !== 'string') return packed.value.length;
  position = 0;
  for (let i = 0; i < 4; i++) readNumber(packed);
  return packed.length - position;
}
