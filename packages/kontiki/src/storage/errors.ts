import { KontikiError, messageOf } from '../common/errors.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';

/**
 * Another process, or another server in this process, has locked the storage directory.
 *
 * What to do: stop the other server; two servers cannot share a directory.
 */
export class StorageLockedError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_LOCKED';
}

/**
 * The group's directory is neither empty nor formatted.
 *
 * What to do: check the path, and move unrelated files out of the directory.
 */
export class StorageNotFormattedError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_NOT_FORMATTED';
}

/**
 * The group was started with FORMAT, but its directory already exists.
 *
 * What to do: start with RECOVER or AUTO, or move the directory away.
 */
export class StorageExistsError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_EXISTS';
}

/**
 * The group to recover was found on none of the storage volumes, or on more than one.
 *
 * What to do: configure the same volumes as in the last run, or remove the wrong copy.
 */
export class StorageVolumeError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_VOLUME';
}

/**
 * The storage path cannot be created or is not a directory, or a file in it cannot be read or
 * written. Nothing was changed.
 *
 * What to do: check the path, permissions and disk, then restart.
 */
export class StorageUnavailableError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_UNAVAILABLE';
}

/**
 * The disk is full, or has less free space than `raft.server.storage.free-space.min`.
 *
 * What to do: free disk space, then restart.
 */
export class NoSpaceError extends KontikiError {
  readonly code = 'KONTIKI_NO_SPACE';
}

/**
 * The group's leader lacks or contradicts entries that this member has committed, as when a
 * majority was restored from older copies. The member has stopped, keeps its data, and does not
 * start again.
 *
 * What to do: choose the history to keep. For the group's, move the member's directory away and
 * replace the member. For the member's, stop all members and run `kontiki storage recover` on it.
 */
export class OtherHistoryError extends KontikiError {
  readonly code = 'KONTIKI_OTHER_HISTORY';
}

/**
 * A file is corrupt; `file` and `position` say where. Nothing was changed.
 *
 * What to do: replace the member with a new one, which gets the data from the others. Do not
 * restart it with empty storage: it would have forgotten its votes.
 */
export class StorageCorruptedError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_CORRUPTED';
  readonly file: string;
  /** Byte position in the file, when known. */
  readonly position: number | undefined;

  constructor(file: string, position: number | undefined, what: string, cause?: unknown) {
    const where = position === undefined ? file : `${file} at byte ${position}`;
    super(`${where} is corrupt: ${what}`, cause === undefined ? undefined : { cause });
    this.file = file;
    this.position = position;
  }
}

/**
 * A file has a format version that this release cannot read; a newer one has probably written it.
 * The file is not corrupt, and nothing was changed.
 *
 * What to do: run the release that wrote it, or a newer one. Do not delete the file.
 */
export class UnsupportedFormatError extends KontikiError {
  readonly code = 'KONTIKI_UNSUPPORTED_FORMAT';
  readonly file: string;
  /** The version that the file has. */
  readonly version: number;

  constructor(file: string, version: number, supportedVersion: number) {
    super(
      `${file} has format version ${version}, but this release reads version ` +
        `${supportedVersion}: run the release that wrote it, or a newer one`,
    );
    this.file = file;
    this.version = version;
  }
}

/**
 * The log cannot be written or read. It stays failed until it is reopened.
 *
 * What to do: check the disk, then restart the server.
 */
export class RaftLogIOException extends KontikiError {
  readonly code = 'KONTIKI_LOG_IO';
}

/**
 * The snapshot chunks from the leader are inconsistent, or a file arrived corrupt. The transfer
 * starts over.
 *
 * What to do: nothing. If it keeps happening, check the leader's disk.
 */
export class SnapshotTransferError extends KontikiError {
  readonly code = 'KONTIKI_SNAPSHOT_TRANSFER';
}

/**
 * The state machine did not write its data in time.
 *
 * What to do: check its storage, or raise `raft.server.log.statemachine.data.sync.timeout`.
 */
export class StateMachineDataTimeoutError extends KontikiError {
  readonly code = 'KONTIKI_DATA_SYNC_TIMEOUT';
}

/** Whether the disk is full or the user's quota is exceeded. */
export function isOutOfSpace(thrown: unknown): boolean {
  const code = systemCodeOf(thrown);
  return code === 'ENOSPC' || code === 'EDQUOT';
}

/** Converts the error of a failed file operation to a KontikiError. */
export function toStorageError(thrown: unknown, action: string): KontikiError {
  if (thrown instanceof KontikiError) return thrown;
  const message = `${action}: ${messageOf(thrown)}`;
  if (isOutOfSpace(thrown)) return new NoSpaceError(message, { cause: thrown });
  return new RaftLogIOException(message, { cause: thrown });
}

/** System error codes for a temporary lack of file descriptors or memory. */
const EXHAUSTION_CODES = ['EMFILE', 'ENFILE', 'ENOMEM'];

/** Yields an error and its chain of causes, since higher layers wrap errors. */
export function* causesOf(thrown: unknown): Generator<unknown> {
  for (let error = thrown; error !== undefined; ) {
    yield error;
    error = error instanceof Error ? error.cause : undefined;
  }
}

/** Whether the error or one of its causes is a StorageCorruptedError. */
export function isCorruption(thrown: unknown): boolean {
  return [...causesOf(thrown)].some((error) => error instanceof StorageCorruptedError);
}

/** @deprecated Use {@link isCorruption}. */
export function isDamage(thrown: unknown): boolean {
  return isCorruption(thrown);
}

/** Whether the process ran out of file descriptors or memory, so that a retry may succeed. */
export function isOfProcess(thrown: unknown): boolean {
  return [...causesOf(thrown)].some((error) =>
    EXHAUSTION_CODES.includes(systemCodeOf(error) ?? ''),
  );
}
