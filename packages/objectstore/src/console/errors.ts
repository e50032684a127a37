import { ConsoleError, type ConsoleErrorReason } from 'kontiki-console';
import { isStoreError, type Reason, StoreError } from '../model/errors.js';

/** Every other reason but `Internal` is a conflict with the state of the store. */
const REASONS: Partial<Readonly<Record<Reason, ConsoleErrorReason>>> = {
  InvalidArgument: 'BadRequest',
  InvalidName: 'BadRequest',
  LimitExceeded: 'BadRequest',
  NotSupported: 'BadRequest',
  AccessDenied: 'Forbidden',
  NoSuchBucket: 'NotFound',
  NoSuchKey: 'NotFound',
  NoSuchVersion: 'NotFound',
  NoSuchAccessKey: 'NotFound',
  NoSuchSnapshot: 'NotFound',
  NoSuchNode: 'NotFound',
  Unavailable: 'Unavailable',
  Closed: 'Unavailable',
};

/** Turns a refusal of the store into one that the console shows. */
export async function shown<Result>(result: Promise<Result>): Promise<Result> {
  try {
    return await result;
  } catch (cause) {
    if (!isStoreError(cause) || cause.reason === 'Internal') throw cause;
    const message = cause.message.replace(/^(the|a|an|no|there) /, (word) =>
      word.replace(/^./, (first) => first.toUpperCase()),
    );
    const reason = cause.details['isCaller'] ? 'LoginRequired' : REASONS[cause.reason];
    throw new ConsoleError(reason ?? 'Conflict', message, { cause });
  }
}

export const missing = ({
  bucket,
  key,
}: {
  readonly bucket: string;
  readonly key: string;
}): StoreError =>
  new StoreError('NoSuchKey', `there is no key ${key} in ${bucket}: it may have been deleted`);
