import type { DescField, DescMessage } from '@bufbuild/protobuf';
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';

/** Numbers in [0, 1) from a seed, for choices inside of one test case. */
export function chances(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), state | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  };
}

interface Part {
  readonly no: number;
  readonly bytes: Uint8Array;
}

function written(write: (writer: BinaryWriter) => void): Uint8Array {
  const writer = new BinaryWriter();
  write(writer);
  return writer.finish();
}

function lengthDelimited(no: number, content: Uint8Array): Uint8Array {
  return written((w) => w.tag(no, WireType.LengthDelimited).bytes(content));
}

function join(encoded: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(Buffer.concat(encoded));
}

function unpacked(no: number, content: Uint8Array): Uint8Array[] {
  const reader = new BinaryReader(content);
  const parts: Uint8Array[] = [];
  while (reader.pos < reader.len) {
    const value = reader.uint64() as bigint;
    parts.push(written((w) => w.tag(no, WireType.Varint).uint64(value)));
  }
  return parts;
}

function halve(desc: DescMessage, content: Uint8Array): [Uint8Array, Uint8Array] {
  const encoded = split(desc, content);
  const half = encoded.length >> 1;
  const part = (list: readonly Part[]) => join(list.map((item) => item.bytes));
  return [part(encoded.slice(0, half)), part(encoded.slice(half))];
}

/** Splits a message into its encoded fields. */
function split(_desc: DescMessage, bytes: Uint8Array): Part[] {
  const reader = new BinaryReader(bytes);
  const encoded: Part[] = [];
  while (reader.pos < reader.len) {
    const start = reader.pos;
    const [no, wireType] = reader.tag();
    reader.skip(wireType, no);
    encoded.push({ no, bytes: bytes.slice(start, reader.pos) });
  }
  return encoded;
}

function contentOf(item: Part): Uint8Array {
  const reader = new BinaryReader(item.bytes);
  reader.tag();
  return reader.bytes();
}

/** Other ways to write one field with the same meaning. */
function vary(field: DescField, item: Part, next: () => number, unknown: boolean): Uint8Array[] {
  if (field.fieldKind === 'message' && field.message !== undefined) {
    const content = contentOf(item);
    if (next() < 0.5)
      return [lengthDelimited(item.no, mangle(field.message, content, next, unknown))];
    const [first, second] = halve(field.message, content);
    return [lengthDelimited(item.no, first), lengthDelimited(item.no, second)];
  }
  if (field.fieldKind === 'list' && field.listKind === 'message') {
    return [lengthDelimited(item.no, mangle(field.message, contentOf(item), next, unknown))];
  }
  if (field.fieldKind === 'list' && field.listKind === 'scalar') {
    return next() < 0.5 ? unpacked(item.no, contentOf(item)) : [item.bytes];
  }
  if (field.fieldKind === 'map' || next() < 0.6) return [item.bytes];
  const wireType = (item.bytes[0] ?? 0) & 7;
  const earlier =
    wireType === WireType.Varint
      ? written((w) => w.tag(item.no, WireType.Varint).uint32(1))
      : lengthDelimited(item.no, Uint8Array.of(0x7a, 0x7a));
  return [earlier, item.bytes];
}

function unknownField(next: () => number): Part {
  const no = 100 + Math.floor(next() * 4);
  const write = [
    (w: BinaryWriter) => w.tag(no, WireType.Varint).uint64(BigInt(Math.floor(next() * 1e9))),
    (w: BinaryWriter) => w.tag(no, WireType.Bit64).fixed64(7n),
    (w: BinaryWriter) => w.tag(no, WireType.LengthDelimited).bytes(Uint8Array.of(1, 2, 3)),
    (w: BinaryWriter) => w.tag(no, WireType.Bit32).fixed32(9),
    (w: BinaryWriter) =>
      w.tag(no, WireType.StartGroup).tag(1, WireType.Varint).uint32(5).tag(no, WireType.EndGroup),
  ];
  const chosen = write[Math.floor(next() * write.length)] as (w: BinaryWriter) => BinaryWriter;
  return { no, bytes: written(chosen) };
}

/** Shuffles the fields, keeping the occurrences of each field in order. */
function shuffled(encoded: readonly Part[], next: () => number): Part[] {
  const places = new Map<number, number[]>();
  for (const { no } of encoded) places.set(no, [...(places.get(no) ?? []), next()]);
  for (const list of places.values()) list.sort((a, b) => b - a);
  const keyed = encoded.map((item) => ({ item, key: places.get(item.no)?.pop() ?? 0 }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}

/**
 * Re-encodes a message without changing its meaning: reordered fields, overwritten scalars, split
 * messages, unpacked lists and, optionally, unknown fields of every wire type.
 */
export function mangle(
  desc: DescMessage,
  bytes: Uint8Array,
  next: () => number,
  unknown: boolean,
): Uint8Array {
  const encoded: Part[] = [];
  for (const item of split(desc, bytes)) {
    const field = desc.fields.find((candidate) => candidate.number === item.no);
    const parts = field === undefined ? [item.bytes] : vary(field, item, next, unknown);
    encoded.push(...parts.map((part) => ({ no: item.no, bytes: part })));
  }
  if (unknown && next() < 0.7) encoded.push(unknownField(next));
  return join(shuffled(encoded, next).map((item) => item.bytes));
}
