/** How an import says what it could not bring. */
import { isStoreError, StoreError } from '../model/errors.js';

export interface Remark {
  /** Something is `left-out` that MinIO served. A `note` is any other difference. */
  readonly kind: 'left-out' | 'note';
  /** Such as `photos/cat.jpg` or `the user alice`. */
  readonly subject: string;
  readonly versionId?: string | undefined;
  /** The cause, and the next step if there is one. */
  readonly text: string;
}

export type Report = (remark: Remark) => void;

export const COPY_IT = 'Start MinIO, and copy it with `mc cp --preserve`';

/** The error of one file or object of MinIO's. The import names that, and goes on. */
export function unreadable(problem: string, cause?: unknown): StoreError {
  return new StoreError('Corrupt', problem, { cause, details: { isOfMinio: true } });
}

export function isUnreadable(error: unknown): error is StoreError {
  return isStoreError(error) && error.details['isOfMinio'] === true;
}

/** Returns the error of an unreadable file in place of the result. */
export function orUnreadable<Result>(read: () => Result): Result | StoreError {
  try {
    return read();
  } catch (error) {
    if (isUnreadable(error)) return error;
    throw error;
  }
}

/** The same for a promise: pass it to `catch`. */
export function asUnreadable(error: unknown): StoreError {
  if (isUnreadable(error)) return error;
  throw error;
}
