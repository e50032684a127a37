/** The errors of a read from a datanode. */
import { type Reason, StoreError } from '../../model/errors.js';
import { type DatanodeResponse, Result } from '../../proto/datanode-types.js';

const REASONS = new Map<number, Reason>([
  [Result.UNSUPPORTED_REQUEST, 'NotSupported'],
  [Result.MALFORMED_REQUEST, 'InvalidArgument'],
  [Result.CONTAINER_NOT_FOUND, 'NoSuchBlock'],
  [Result.NO_SUCH_BLOCK, 'NoSuchBlock'],
  [Result.UNABLE_TO_FIND_CHUNK, 'NoSuchBlock'],
  [Result.UNKNOWN_BCSID, 'NoSuchBlock'],
  [Result.CHECKSUM_MISMATCH, 'Corrupt'],
  [Result.CONTAINER_NOT_OPEN, 'ContainerClosed'],
  [Result.OTHER_BLOCK_LENGTH, 'InvalidRange'],
]);

export function refusalOf(address: string, response: DatanodeResponse): StoreError {
  const { result, message = `result ${result}`, wholeLength, isDamaged } = response;
  const text = `the datanode at ${address}: ${message}`;
  const details = {
    ...(wholeLength !== undefined && { wholeLength }),
    ...(isDamaged === true && { isDamaged }),
  };
  return new StoreError(REASONS.get(result) ?? 'Unavailable', text, { details });
}

export function unreachable(address: string, why: string): StoreError {
  const text = `cannot read from the datanode at ${address}: ${why}`;
  return new StoreError('Unavailable', text, { details: { isUnreachable: true } });
}
