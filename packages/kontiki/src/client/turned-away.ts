import { AccessDeniedException, GroupMismatchException } from '../protocol/exceptions.js';

/** The servers have nothing for this caller: no other attempt helps. */
export function isRejected(error: Error): boolean {
  return error instanceof GroupMismatchException || error instanceof AccessDeniedException;
}
