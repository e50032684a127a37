import { KontikiError, messageOf } from '../common/errors.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';

/**
 * Another process, or another server in this one, has the directory open.
 *
 * What to do: stop it; two servers never share a directory.
 */
export class StorageLockedError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_LOCKED';
}

/**
 * The directory of the group is neither empty nor formatted.
 *
 * What to do: check the path; move foreign files away.
 */
export class StorageNotFormattedError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_NOT_FORMATTED';
}

/**
 * The group was to be formatted, but has a directory already.
 *
 * What to do: start with RECOVER or AUTO, or move the directory away.
 */
export class StorageExistsError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_EXISTS';
}

/**
 * The group to recover is on none of several volumes, or on more than one.
 *
 * What to do: give the volumes of before; remove the wrong copy.
 */
export class StorageVolumeError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_VOLUME';
}

/**
 * The directory cannot be created, or is none, or a file in it cannot be read or written.
 *
 * What to do: check path, permissions and disk, then start again: nothing was changed.
 */
export class StorageUnavailableError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_UNAVAILABLE';
}

/**
 * The disk is full, or has less room than `raft.server.storage.free-space.min`.
 *
 * What to do: make room, then restart.
 */
export class NoSpaceError extends KontikiError {
  readonly code = 'KONTIKI_NO_SPACE';
}

/**
 * A file is damaged; `file` and `position` say where. Nothing was changed.
 *
 * What to do: replace the member by a new one, which gets all from the others. Coming back empty,
 * it would have forgotten its votes.
 */
export class StorageCorruptedError extends KontikiError {
  readonly code = 'KONTIKI_STORAGE_CORRUPTED';
  readonly file: string;
  /** Byte position in the file, when known. */
  readonly position: number | undefined;

  constructor(file: string, position: number | undefined, what: string, cause?: unknown) {
    const where = position === undefined ? file : `${file} at byte ${position}`;
    super(`${where} is damaged: ${what}`, cause === undefined ? undefined : { cause });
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
 * The log cannot be written or read. It stays failed until it is opened again.
 *
 * What to do: look at the disk, then restart the server.
 */
export class RaftLogIOException extends KontikiError {
  readonly code = 'KONTIKI_LOG_IO';
}

/**
 * Pieces of a snapshot that a leader sends do not fit together, or a file arrived damaged. The
 * transfer starts over.
 *
 * What to do: nothing; when it goes on, look at the leader's disk.
 */
export class SnapshotTransferError extends KontikiError {
  readonly code = 'KONTIKI_SNAPSHOT_TRANSFER';
}

/**
 * The state machine did not write its data in time.
 *
 * What to do: look at its storage; `raft.server.log.statemachine.data.sync.timeout` is the limit.
 */
export class StateMachineDataTimeoutError extends KontikiError {
  readonly code = 'KONTIKI_DATA_SYNC_TIMEOUT';
}

/** Whether the disk, or the user's share of it, is full. */
export function isOutOfSpace(thrown: unknown): boolean {
  const code = systemCodeOf(thrown);
  return code === 'ENOSPC' || code === 'EDQUOT';
}

/** What a failed file operation means to the user. */
export function toStorageError(thrown: unknown, action: string): KontikiError {
  if (thrown instanceof KontikiError) return thrown;
  const message = `${action}: ${messageOf(thrown)}`;
  if (isOutOfSpace(thrown)) return new NoSpaceError(message, { cause: thrown });
  return new RaftLogIOException(message, { cause: thrown });
}

/** Codes of what a process lacks for a moment, whatever the disk has. */
const OF_PROCESS = ['EMFILE', 'ENFILE', 'ENOMEM'];

/** An error and its causes: what fails below is named anew above. */
function* causesOf(thrown: unknown): Generator<unknown> {
  for (let error = thrown; error !== undefined; ) {
    yield error;
    error = error instanceof Error ? error.cause : undefined;
  }
}

/** Whether a file is damaged, by whatever name that is told. */
export function isDamage(thrown: unknown): boolean {
  return [...causesOf(thrown)].some((error) => error instanceof StorageCorruptedError);
}

/** Whether it may work in a moment: the process had no descriptor or memory left. */
export function isOfProcess(thrown: unknown): boolean {
  return [...causesOf(thrown)].some((error) => OF_PROCESS.includes(systemCodeOf(error) ?? ''));
}
