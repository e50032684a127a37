import { type KontikiError, messageOf, toError } from '../common/errors.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';
import { NoSpaceError, StorageUnavailableError, toStorageError } from './errors.js';

/** Matches system codes such as EIO, but not programming errors such as ERR_INVALID_ARG_TYPE. */
const ERRNO = /^E[A-Z\d]+$/;

/** Converts the error of a failed operation on a file other than the log to a KontikiError. */
export function toUnavailableError(thrown: unknown, action: string): KontikiError {
  const named = toStorageError(thrown, action);
  if (named === thrown || named instanceof NoSpaceError) return named;
  return new StorageUnavailableError(`${action}: ${messageOf(thrown)}`, { cause: thrown });
}

/**
 * Converts a file system error to a KontikiError, even one that a state machine raised. Other
 * errors are returned unchanged.
 */
export function namedError(thrown: unknown, action: string): Error {
  const isOfSystem = ERRNO.test(systemCodeOf(thrown) ?? '');
  return isOfSystem ? toUnavailableError(thrown, action) : toError(thrown);
}
