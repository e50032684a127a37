import { KontikiError } from '../common/errors.js';

/**
 * A typed state machine was given a value that it cannot store or send, such as a function or an
 * instance of a class. Nothing was changed.
 *
 * What to do: use plain objects, arrays, Map, Set, Date, Uint8Array and primitives.
 */
export class UnsupportedValueError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_UNSUPPORTED_VALUE';
}

/**
 * The input of a command or query cannot be decoded, or does not match its schema. Nothing was
 * logged.
 *
 * What to do: correct the input; the message names the fields.
 */
export class InvalidInputError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_INVALID_INPUT';
}

/**
 * The server's definition has no command or query of this name. A leader rejects the call. A server
 * that finds the command in its log stops serving the group, since skipping it would corrupt its
 * state.
 *
 * What to do: upgrade all servers before the clients that use a new command.
 */
export class UnknownCommandError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_UNKNOWN_COMMAND';
}

/**
 * A call, a log entry or a snapshot needs a version or a command that a member does not have, or
 * the state was migrated while the call was in flight. Nothing was changed.
 *
 * What to do: follow the message: upgrade the members that it names, give their definition
 * `previous`, or call again.
 */
export class StateVersionError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_STATE_VERSION';
}

/**
 * SQLite refused a statement, for example because of a constraint or its syntax. Unless the command
 * catches it, nothing was changed.
 *
 * What to do: correct the input or the statement; `sqliteCode` names the kind of error.
 */
export class SqlError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_SQL';
  /** Such as `SQLITE_CONSTRAINT_UNIQUE`. It is the same with both drivers. */
  readonly sqliteCode: string;

  constructor(message: string, sqliteCode: string) {
    super(message);
    this.sqliteCode = sqliteCode;
  }
}

/**
 * A statement would have different effects on different members, as SQL's `random()` does, or it
 * controls transactions, or a query tries to write, or a row would lose one of two columns with
 * the same name.
 *
 * What to do: follow the message, which names what to use instead.
 */
export class UnsupportedSqlError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_UNSUPPORTED_SQL';
}

/**
 * A command or query has read more rows or bytes from SQLite than its `limits` allow. Nothing was
 * changed.
 *
 * What to do: read in pages, with `WHERE id > ? ORDER BY id LIMIT ?`, or raise the limit.
 */
export class ReadLimitError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_READ_LIMIT';
}

/**
 * A command, a migration or a slow query needs more space in SQLite than the disk of a member can
 * spare. Nothing was changed. Queries and deletions still work.
 *
 * What to do: write less with each command, delete rows, a few thousand with each command, or
 * enlarge the members' volumes.
 */
export class DatabaseFullError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_DATABASE_FULL';
}

/**
 * A query on SQLite ran for longer than its `limits` allow, and was ended.
 *
 * What to do: add an index, or make it one of `slowQueries`, which do not block the server.
 */
export class QueryTimeoutError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_QUERY_TIMEOUT';
}

/**
 * A call of a typed client got no reply in time; `cause` is the last failure. A command may have
 * been applied, or may still be.
 *
 * What to do: check that a majority of the servers is running, or raise `timeoutMs`.
 */
export class CallTimeoutError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_CALL_TIMEOUT';
}

/**
 * The input of a call does not fit in a log entry or a request. Nothing was changed.
 *
 * What to do: split the input, or raise the limits as `docs/large-values.md` describes.
 */
export class InputTooLargeError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_INPUT_TOO_LARGE';
}

/**
 * The result of a call does not fit in a reply. A command has been applied all the same.
 *
 * What to do: return less, or raise `raft.grpc.message.size.max` on servers and clients.
 */
export class ResultTooLargeError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_RESULT_TOO_LARGE';
}

/**
 * A member ended, or became unreachable, after it had a query for some time. The client did not
 * take the query to another member, because the query may be the cause.
 *
 * What to do: read that member's log. Call again if it failed for another reason.
 */
export class QueryInterruptedError extends KontikiError {
  /** Identifies this kind of error in every release. */
  readonly code = 'KONTIKI_QUERY_INTERRUPTED';
}

/**
 * An error that a command or query threw on the server, with its `name`, `message`, `code` and
 * other enumerable properties. The state is unchanged.
 */
export class CommandError extends Error {
  /** The `code` of the error that the state machine has thrown, if it had one. */
  declare readonly code?: string | number;
}
