/**
 * The stored form of a row: the CRC-32C of key and JSON text in eight hex digits, then that text.
 * LevelDB itself can return wrong bytes without an error.
 */
import { isOutOfSpace } from '../drive/errors.js';
import { crc32c } from '../model/crc.js';
import { messageOf, StoreError } from '../model/errors.js';
import { hex32 } from './keys.js';

const CRC_DIGITS = 8;

export function encodeRecord(key: string, row: unknown): string {
  const text = JSON.stringify(row);
  return hex32(crc32c(key + text)) + text;
}

export const isValidRecord = (key: string, record: string): boolean =>
  Number.parseInt(record.slice(0, CRC_DIGITS), 16) === crc32c(key + record.slice(CRC_DIGITS));

/** Returns the JSON text. `where` names the database in the error. */
export function verifyRecord(key: string, record: string, where: string): string {
  if (isValidRecord(key, record)) return record.slice(CRC_DIGITS);
  throw corruption(where, 'a record fails its checksum');
}

export function decodeRecord(key: string, record: string, where: string): unknown {
  return JSON.parse(verifyRecord(key, record, where));
}

/** A database cannot be read or written. Unlike other StoreErrors, never a command's result. */
export class DatabaseError extends StoreError {}

/** The next step for a node whose files are lost or corrupt. That command checks what is safe. */
export const RESTORE_ADVICE =
  'To replace what is lost, run `kontiki-objectstore restore` with the --dir and each --disk of ' +
  'this node, while any other nodes run. It keeps what is intact, and deletes nothing';

export function corruption(where: string, what: string, cause?: unknown): DatabaseError {
  const next = `Nothing was deleted. Check the disk. ${RESTORE_ADVICE}`;
  const problem = `the database ${where} is corrupt: ${what}`;
  const details = { problem, next, what };
  return new DatabaseError('Corrupt', `${problem}. ${next}`, { cause, details });
}

export function isCorrupt(error: unknown): error is DatabaseError {
  return error instanceof DatabaseError && error.reason === 'Corrupt';
}

/** LevelDB's errors have no code of the system, but its text. */
function remedyFor(message: string): string {
  if (/too many open files/i.test(message)) return 'Raise the limit on open files (`ulimit -n`)';
  if (!/no such device(?! or)/i.test(message))
    return 'Check that its disk works and has free space';
  return (
    'Its file system may refuse mmap, which the database needs. Mount mergerfs with ' +
    'cache.files=partial, and another FUSE file system without direct_io. Otherwise check the disk'
  );
}

/** For a `HostEnded` whose host was killed. */
const AFTER_KILL =
  'Its drive has not failed, and the commands `start` and `server` restart the node by ' +
  'themselves. Find out what has killed that process, such as a lack of memory';

const WITHOUT_SPACE =
  'Free space on its disk. The commands `start` and `server` then restart the node by themselves';

function nextStepAfter(cause: unknown): string {
  if (cause instanceof Error && 'isKilled' in cause && cause.isKilled === true) return AFTER_KILL;
  if (isOutOfSpace(cause)) return WITHOUT_SPACE;
  return `${remedyFor(messageOf(cause))}, then restart the node`;
}

/** Any failure of a database's engine or files, as a DatabaseError. */
export function unavailable(where: string, cause: unknown): DatabaseError {
  if (cause instanceof DatabaseError) return cause;
  const next = nextStepAfter(cause);
  const problem = `the database ${where} failed: ${messageOf(cause)}`;
  const details = { problem, next };
  return new DatabaseError('Unavailable', `${problem}. ${next}`, { cause, details });
}
