/** What the error of a file operation says about its drive. */
import { codeOf } from '../common/files.js';

const OF_PROCESS = ['EMFILE', 'ENFILE', 'ENOMEM'];
/** These concern one name, the space or the process. */
const HARMLESS = new Set(['ENOENT', 'EEXIST', 'ENOTEMPTY', 'ENOSPC', 'EDQUOT', ...OF_PROCESS]);

/** Whether the process has run out of descriptors or memory. */
export const isProcessError = (error: unknown): boolean =>
  OF_PROCESS.some((code) => code === codeOf(error));

/**
 * Whether a file or its drive is broken. File systems differ in the codes that they use for that,
 * so every system error counts that is not known to mean something else.
 */
export function isDriveError(error: unknown): boolean {
  const code = codeOf(error);
  // Node has no name for some numbers, such as that of EUCLEAN.
  const isOfSystem = typeof code === 'string' && /^(E[A-Z\d]+$|unknown)/i.test(code);
  return isOfSystem && !HARMLESS.has(code);
}

/** LevelDB has only the system's text for it. */
const NO_SPACE = /\bENOSPC\b|\bEDQUOT\b|No space left on device|quota exceeded/i;

export function isOutOfSpace(error: unknown): boolean {
  if (codeOf(error) === 'ENOSPC' || codeOf(error) === 'EDQUOT') return true;
  return error instanceof Error && (NO_SPACE.test(error.message) || isOutOfSpace(error.cause));
}

const isForbidden = (error: unknown): boolean =>
  codeOf(error) === 'EACCES' || codeOf(error) === 'EPERM';

/** Whether the drive refuses writes, and may well be read. */
export const isReadOnly = (error: unknown): boolean =>
  codeOf(error) === 'EROFS' || isForbidden(error);

/** The next step if permissions have caused an error, so that nobody replaces a healthy drive. */
export function permissionAdviceFor(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  // LevelDB has only the system's text for it.
  if (!isForbidden(error) && !error.message.endsWith(': Permission denied')) {
    return permissionAdviceFor(error.cause);
  }
  return (
    "Give the node's user all files of each --disk and --dir, as with `chown -R`. " +
    'A start or a copy by root leaves files that other users may not use'
  );
}

export const isTimeout = (error: unknown): boolean => codeOf(error) === 'ETIMEDOUT';
