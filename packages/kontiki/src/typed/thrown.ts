/** Carries an error from a command or query to its caller. */
import { types } from 'node:util';
import { StateMachineException } from '../protocol/exceptions.js';
import { boundedCopy } from './bounded-copy.js';
import { toJsonText } from './codec.js';
import {
  CommandError,
  DatabaseFullError,
  InvalidInputError,
  QueryTimeoutError,
  ReadLimitError,
  SqlError,
  StateVersionError,
  UnknownCommandError,
  UnsupportedSqlError,
  UnsupportedValueError,
} from './errors.js';
import { encodeError } from './messages.js';
import { DATA_PROPERTY, isObject, setProperty } from './state/values.js';
import type { ErrorClasses } from './types.js';

const OWN_ERRORS: ErrorClasses = {
  DatabaseFullError,
  InvalidInputError,
  QueryTimeoutError,
  ReadLimitError,
  SqlError,
  StateVersionError,
  UnknownCommandError,
  UnsupportedSqlError,
  UnsupportedValueError,
};

/** An error is kept in the retry cache, and must fit in a reply. */
const CHARACTERS_MAX = 16_384;
const PROPERTIES_MAX = 1_000;

interface Description {
  /** The key of its class, if both ends may know it. */
  readonly type: string | undefined;
  readonly name: string;
  readonly message: string;
  readonly properties: Readonly<Record<string, unknown>>;
}

/** A proxy can make up a chain of prototypes without an end. */
const PROTOTYPES_MAX = 100;

/**
 * Anything can be thrown, and looking at it can throw again: it may be a revoked proxy, or have
 * getters. The caller then gets the error without that part.
 */
function orNothing<T>(look: () => T): T | undefined {
  try {
    return look();
  } catch {
    return undefined;
  }
}

function textAt(thrown: unknown, key: 'name' | 'message' | 'stack'): string | undefined {
  const value: unknown = orNothing(() => Reflect.get(Object(thrown), key));
  return typeof value === 'string' ? value.slice(0, CHARACTERS_MAX) : undefined;
}

/** Whether it has elements under integer keys, and may have too many to list those. */
function isIndexed(thrown: unknown): boolean {
  return Array.isArray(thrown) || types.isTypedArray(thrown) || types.isStringObject(thrown);
}

function messageOf(thrown: unknown): string {
  const text = orNothing(() => {
    const mayBeHuge =
      typeof thrown === 'bigint' || Array.isArray(thrown) || ArrayBuffer.isView(thrown);
    return (
      textAt(thrown, 'message') ?? String(mayBeHuge ? boundedCopy(thrown, CHARACTERS_MAX) : thrown)
    );
  });
  return text?.slice(0, CHARACTERS_MAX) ?? 'a value that cannot be described was thrown';
}

/** The key of the nearest class of `thrown` that is listed. */
function typeOf(thrown: unknown, classes: ErrorClasses): string | undefined {
  const listed = Object.entries({ ...OWN_ERRORS, ...classes });
  let one = thrown;
  for (let depth = 0; depth < PROTOTYPES_MAX && isObject(one); depth++) {
    one = orNothing(() => Object.getPrototypeOf(one));
    const found = listed.find(([, type]) => type.prototype === one);
    if (found !== undefined) return found[0];
  }
  return undefined;
}

function keysOf(thrown: object): string[] {
  const isLong = isIndexed(thrown) && (thrown as ArrayLike<unknown>).length > PROPERTIES_MAX;
  return isLong ? [] : Object.keys(thrown).slice(0, PROPERTIES_MAX);
}

/** The properties that can be sent, as far as they fit. */
function propertiesOf(thrown: object): Record<string, unknown> {
  const properties = {};
  let left = CHARACTERS_MAX;
  for (const key of new Set(['code', ...(orNothing(() => keysOf(thrown)) ?? [])])) {
    if (key === 'name' || key === 'message' || key === 'stack') continue;
    orNothing(() => {
      if (!(key in thrown)) return;
      const value = boundedCopy(Reflect.get(thrown, key), left);
      const size = key.length + toJsonText([[value]]).length;
      if (size > left) return;
      left -= size;
      setProperty(properties, key, value);
    });
  }
  return properties;
}

/** The reply that reports `thrown`, which may hold views of the state. It never throws. */
export function errorReply(thrown: unknown, classes: ErrorClasses): Uint8Array {
  const description: Description = {
    type: typeOf(thrown, classes),
    name: textAt(thrown, 'name') ?? 'Error',
    message: messageOf(thrown),
    properties: isObject(thrown) ? propertiesOf(thrown) : {},
  };
  return encodeError(description);
}

/** Whether it is what the language throws at a state of another shape than the code expects. */
export function isLikelyBug(thrown: unknown): boolean {
  const isBug = (): boolean =>
    thrown instanceof TypeError ||
    thrown instanceof ReferenceError ||
    (thrown instanceof SqlError && thrown.sqliteCode === 'SQLITE_ERROR');
  return orNothing(isBug) === true;
}

/** An ordinary error with the name, message and stack of `thrown`, which any logger can print. */
export function loggable(thrown: unknown): Error {
  const error = new Error(messageOf(thrown));
  error.name = textAt(thrown, 'name') ?? 'Error';
  error.stack = textAt(thrown, 'stack') ?? `${error.name}: ${error.message}`;
  return error;
}

/** Rebuilds the error that `errorReply` described. The constructor of its class is not called. */
export function errorOf(described: unknown, classes: ErrorClasses): Error {
  const { type = '', name, message, properties } = described as Description;
  const known = { ...OWN_ERRORS, ...classes };
  const errorClass = (Object.hasOwn(known, type) ? known[type] : undefined) ?? CommandError;
  const error: Error = Reflect.construct(Error, [message], errorClass);
  Object.defineProperty(error, 'name', { ...DATA_PROPERTY, enumerable: false, value: name });
  for (const [key, value] of Object.entries(properties)) {
    Object.defineProperty(error, key, { ...DATA_PROPERTY, value });
  }
  Error.captureStackTrace(error, errorOf);
  return error;
}

/** The exception with which the leader refuses to log a command. */
export function refusalOf(thrown: unknown): StateMachineException {
  const type = typeOf(thrown, {}) ?? 'InvalidInputError';
  return new StateMachineException(undefined, type, messageOf(thrown));
}

/** The error behind a `refusalOf`; any other failure is returned as it is. */
export function errorOfRefusal(failure: unknown): unknown {
  if (!(failure instanceof StateMachineException)) return failure;
  const { causeClass, causeMessage } = failure;
  const type = Object.hasOwn(OWN_ERRORS, causeClass) ? OWN_ERRORS[causeClass] : undefined;
  return type === undefined ? failure : Reflect.construct(type, [causeMessage]);
}
