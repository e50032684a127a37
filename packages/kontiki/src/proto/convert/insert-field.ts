import type { DescField } from '@bufbuild/protobuf';
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';

/**
 * Adds a length-delimited field to a serialized message, in the order of the fields' numbers.
 * Returns the parts of the result, so that `value` is not copied.
 */
export function insertField(
  message: Uint8Array,
  { number }: DescField,
  value: readonly Uint8Array[],
): Uint8Array[] {
  const reader = new BinaryReader(message);
  let at = 0;
  while (at < message.length) {
    const [next, type] = reader.tag();
    if (next > number) break;
    reader.skip(type);
    at = reader.pos;
  }
  const length = value.reduce((sum, part) => sum + part.length, 0);
  const head = new BinaryWriter().tag(number, WireType.LengthDelimited).uint32(length).finish();
  const parts = [message.subarray(0, at), head, ...value, message.subarray(at)];
  return parts.filter((part) => part.length > 0);
}
