import { IDENTITY_BYTES, type IdentityClaim } from '../../protocol/identity.js';
import { IdentityClaimProtoSchema } from '../gen/ratis/common/server_pb.js';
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

/** IdentityClaimProto. */
export function encodeIdentityClaim(claim: IdentityClaim): Uint8Array {
  return serialize(IdentityClaimProtoSchema, {
    ...claim,
    id: bytesOf(claim.id),
    founders: bytesOf(claim.founders),
    ballot: toUint64(claim.ballot),
    foundedTerm: toUint64(claim.foundedTerm),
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
  };
}
