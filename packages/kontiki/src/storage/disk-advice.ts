import { systemCodeOf } from '../runtime/vfs/errors.js';
import { causesOf, isOutOfSpace } from './errors.js';

/** SQLite's drivers hide the error of the system behind one of their own. */
function isFullDatabase(cause: unknown): boolean {
  const { code, errcode } = Object(cause) as { code?: unknown; errcode?: unknown };
  return code === 'SQLITE_FULL' || (code === 'ERR_SQLITE_ERROR' && errcode === 13);
}

/**
 * If a full or read-only disk caused the error, says so, with the folder and the next step. The
 * text is to be appended to the error's message, and is empty for any other cause.
 */
export function diskAdvice(error: unknown, folder: string): string {
  const causes = [...causesOf(error)];
  if (causes.some((cause) => isOutOfSpace(cause) || isFullDatabase(cause))) {
    return `; the disk of ${folder} is full: free space outside that folder, or enlarge it`;
  }
  if (!causes.some((cause) => systemCodeOf(cause) === 'EROFS')) return '';
  return `; the disk of ${folder} is read-only: check it for errors and mount it read-write`;
}

/** Completes the message of an error that stops a server, unless it has the advice already. */
export function withDiskAdvice<T>(error: T, folder: string): T {
  const advice = diskAdvice(error, folder);
  if (advice === '' || !(error instanceof Error) || error.message.includes('; the disk of ')) {
    return error;
  }
  const message = `${error.message}${advice}, then start the server again`;
  if (error.stack !== undefined) error.stack = error.stack.replace(error.message, () => message);
  error.message = message;
  return error;
}
