import { AccessDeniedException, GroupMismatchException } from '../protocol/exceptions.js';

/** Whether the servers reject this caller outright, so that a retry cannot help. */
export function isRejected(error: Error): boolean {
  return error instanceof GroupMismatchException || error instanceof AccessDeniedException;
}
