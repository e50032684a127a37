/** Carries an error from a command or query to its caller. */
import { messageOf } from '../common/errors.js';
import { StateMachineException } from '../protocol/exceptions.js';
import { toJsonText } from './codec.js';
import {
  CommandError,
  InvalidInputError,
  StateVersionError,
  UnknownCommandError,
  UnsupportedValueError,
} from './errors.js';
import { encodeError } from './messages.js';
import { DATA_PROPERTY, isObject, setProperty } from './state/values.js';
import type { ErrorClasses } from './types.js';

const OWN_ERRORS: ErrorClasses = {
  InvalidInputError,
  StateVersionError,
  UnknownCommandError,
  UnsupportedValueError,
};

/** An error is kept in the retry cache, and must fit in a reply. */
const CHARACTERS_MAX = 16_384;

interface Description {
  /** The key of its class, if both ends may know it. */
  readonly type: string | undefined;
  readonly name: string;
  readonly message: string;
  readonly properties: Readonly<Record<string, unknown>>;
}

/** The key of the nearest class of `thrown` that is listed. */
function typeOf(thrown: object, classes: ErrorClasses): string | undefined {
  const listed = Object.entries({ ...OWN_ERRORS, ...classes });
  for (let one = Object.getPrototypeOf(thrown); one !== null; one = Object.getPrototypeOf(one)) {
    const found = listed.find(([, type]) => type.prototype === one);
    if (found !== undefined) return found[0];
  }
  return undefined;
}

function propertiesOf(thrown: object, plain: (value: unknown) => unknown): Record<string, unknown> {
  const properties = {};
  let size = 0;
  for (const key of new Set(['code', ...Object.keys(thrown)])) {
    if (key === 'name' || key === 'message' || key === 'stack' || !(key in thrown)) continue;
    try {
      const value = plain(Reflect.get(thrown, key));
      size += key.length + toJsonText([[value]]).length;
      if (size > CHARACTERS_MAX) break;
      setProperty(properties, key, value);
    } catch {
      // The caller still gets the error, without the property that cannot be sent.
    }
  }
  return properties;
}

/** The reply that reports `thrown`. `plain` removes views of the state from a value. */
export function errorReply(
  thrown: unknown,
  classes: ErrorClasses,
  plain: (value: unknown) => unknown = (value) => value,
): Uint8Array {
  const { name, message } = Object(thrown) as Partial<Error>;
  const description: Description = {
    type: isObject(thrown) ? typeOf(thrown, classes) : undefined,
    name: typeof name === 'string' ? name.slice(0, CHARACTERS_MAX) : 'Error',
    message: String(typeof message === 'string' ? message : messageOf(thrown)).slice(
      0,
      CHARACTERS_MAX,
    ),
    properties: isObject(thrown) ? propertiesOf(thrown, plain) : {},
  };
  return encodeError(description);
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
  const type = (isObject(thrown) && typeOf(thrown, {})) || 'InvalidInputError';
  return new StateMachineException(undefined, type, messageOf(thrown).slice(0, CHARACTERS_MAX));
}

/** The error behind a `refusalOf`; any other failure is returned as it is. */
export function errorOfRefusal(failure: unknown): unknown {
  if (!(failure instanceof StateMachineException)) return failure;
  const { causeClass, causeMessage } = failure;
  const type = Object.hasOwn(OWN_ERRORS, causeClass) ? OWN_ERRORS[causeClass] : undefined;
  return type === undefined ? failure : Reflect.construct(type, [causeMessage]);
}
