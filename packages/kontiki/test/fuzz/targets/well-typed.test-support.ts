import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';

const FIXED: Readonly<Partial<Record<ScalarType, WireType>>> = {
  [ScalarType.DOUBLE]: WireType.Bit64,
  [ScalarType.FIXED64]: WireType.Bit64,
  [ScalarType.FLOAT]: WireType.Bit32,
  [ScalarType.FIXED32]: WireType.Bit32,
  [ScalarType.STRING]: WireType.LengthDelimited,
  [ScalarType.BYTES]: WireType.LengthDelimited,
};

function isTypeOf(field: DescField, wireType: WireType): boolean {
  if (field.fieldKind === 'enum') return wireType === WireType.Varint;
  if (field.fieldKind === 'scalar') return wireType === (FIXED[field.scalar] ?? WireType.Varint);
  const isNumbers = field.fieldKind === 'list' && field.listKind !== 'message';
  return wireType === WireType.LengthDelimited || (isNumbers && wireType === WireType.Varint);
}

/**
 * Whether all known fields have their declared wire type, including in nested messages. Ratis and
 * the hand-written codec treat mismatches as unknown fields; the generated code misreads what
 * follows them.
 */
export function isWellTyped(desc: DescMessage, bytes: Uint8Array): boolean {
  const reader = new BinaryReader(bytes);
  while (reader.pos < reader.len) {
    const [no, wireType] = reader.tag();
    const field = desc.fields.find(({ number }) => number === no);
    if (field !== undefined && !isTypeOf(field, wireType)) return false;
    if (field?.message === undefined) reader.skip(wireType, no);
    else if (!isWellTyped(field.message, reader.bytes())) return false;
  }
  return true;
}
