import { IDENTITY_BYTES, type IdentityClaim } from '../../protocol/identity.js';
import { LINEAGE_MAX, type Lineage, MARK_BYTES } from '../../protocol/lineage.js';
import { IdentityClaimProtoSchema, type LineageProto } from '../gen/ratis/common/server_pb.js';
import { MalformedMessageError } from '../wire/errors.js';
import { parseMessage, serialize } from './message.js';
import { toInteger, toUint64 } from './numbers.js';

/** Claims are kept for each peer, and parts of them are logged and stored. */
const CLAIM_MAX_BYTES = 4096;

function bytesOf(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Lower-case hexadecimal. */
export function hexOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

const NO_MARK = '00'.repeat(MARK_BYTES);

function lineageFields({ leaderships, commitIndex }: Lineage) {
  return {
    terms: leaderships.map(({ term }) => toUint64(term)),
    firstIndices: leaderships.map(({ firstIndex }) => toUint64(firstIndex)),
    marks: bytesOf(leaderships.map(({ mark }) => mark || NO_MARK).join('')),
    committed: toUint64(commitIndex + 1),
  };
}

function lineageOf({ terms, firstIndices, marks, committed }: LineageProto): Lineage {
  const { length } = terms;
  const malformed = () => new MalformedMessageError('an identity claim with an invalid lineage');
  const isComplete = firstIndices.length === length && marks.length === length * MARK_BYTES;
  const commitIndex = toInteger(committed) - 1;
  if (!isComplete || length > LINEAGE_MAX || commitIndex < -1) throw malformed();
  let later = { term: Number.POSITIVE_INFINITY, firstIndex: Number.POSITIVE_INFINITY };
  const leaderships = terms.map((wireTerm, position) => {
    const [term, firstIndex] = [toInteger(wireTerm), toInteger(firstIndices[position] as bigint)];
    const isInOrder = term < later.term && firstIndex < later.firstIndex;
    if (term < 1 || firstIndex < 0 || !isInOrder) throw malformed();
    later = { term, firstIndex };
    const mark = hexOf(marks.subarray(position * MARK_BYTES, (position + 1) * MARK_BYTES));
    return { term, firstIndex, mark: mark === NO_MARK ? '' : mark };
  });
  return { leaderships, commitIndex };
}

/** IdentityClaimProto. */
export function encodeIdentityClaim(claim: IdentityClaim): Uint8Array {
  return serialize(IdentityClaimProtoSchema, {
    ...claim,
    id: bytesOf(claim.id),
    founders: bytesOf(claim.founders),
    ballot: toUint64(claim.ballot),
    foundedTerm: toUint64(claim.foundedTerm),
    lineage: claim.lineage && lineageFields(claim.lineage),
  });
}

/** Throws MalformedMessageError, NumberOutOfRangeException. */
export function decodeIdentityClaim(bytes: Uint8Array): IdentityClaim {
  if (bytes.length > CLAIM_MAX_BYTES) {
    throw new MalformedMessageError(`an identity claim of more than ${CLAIM_MAX_BYTES} bytes`);
  }
  const proto = parseMessage(IdentityClaimProtoSchema, bytes);
  const [ballot, foundedTerm] = [toInteger(proto.ballot), toInteger(proto.foundedTerm)];
  if (proto.id.length !== IDENTITY_BYTES || ballot < 0 || foundedTerm < 0) {
    throw new MalformedMessageError('an identity claim with an invalid identity or term');
  }
  const { isRooted, isEstablished, isEmpty, isDurable, address, isProbe, refusal } = proto;
  return {
    id: hexOf(proto.id),
    ballot,
    foundedTerm,
    founders: hexOf(proto.founders),
    isRooted,
    isEstablished,
    isEmpty,
    isDurable,
    address,
    isProbe,
    refusal,
    ...(proto.lineage && { lineage: lineageOf(proto.lineage) }),
  };
}
