/**
 * Base class of every error that the library throws deliberately. `code` is stable across versions
 * and unique per class; check it (or use `instanceof`), never the message.
 */
export abstract class KontikiError extends Error {
  abstract readonly code: string;

  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = new.target.name;
  }
}

// The object store's tarball has its own copy of the library, so a program can have two. An error
// of either is a KontikiError of both. Subclasses keep the ordinary test.
const BRAND = Symbol.for('kontiki.error');
const isOrdinaryInstance = Function.prototype[Symbol.hasInstance];
Object.defineProperty(KontikiError.prototype, BRAND, { value: true });
Object.defineProperty(KontikiError, Symbol.hasInstance, {
  value(this: unknown, value: unknown): boolean {
    if (this !== KontikiError) return isOrdinaryInstance.call(this, value);
    return typeof value === 'object' && value !== null && BRAND in value;
  },
});

/**
 * An internal invariant was violated: a bug in Kontiki. The group closes on that server; others
 * keep running.
 *
 * What to do: report it with the log. A restart brings the group back.
 */
export class AssertionFailedError extends KontikiError {
  readonly code = 'KONTIKI_ASSERTION_FAILED';
}

/**
 * A function was called with an invalid argument.
 *
 * What to do: correct the call.
 */
export class InvalidArgumentError extends KontikiError {
  readonly code = 'KONTIKI_INVALID_ARGUMENT';
}

/**
 * Creates an error without a stack trace, for errors that are sent or received as replies. Their
 * local stack is useless, and capturing it costs more than the reply itself.
 */
export function withoutStack<T extends Error>(make: () => T): T {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return make();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** Throws AssertionFailedError unless `condition` holds. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionFailedError(message);
}

/** The message of anything that was thrown. */
export function messageOf(thrown: unknown): string {
  return isReadableError(thrown) ? thrown.message : textOf(thrown);
}

/** Converts any thrown value to an Error. */
export function toError(thrown: unknown): Error {
  return isReadableError(thrown) ? thrown : new Error(textOf(thrown));
}

/** Even `instanceof` throws for a revoked proxy, and `message` may be a getter or hold anything. */
function isReadableError(thrown: unknown): thrown is Error {
  try {
    return thrown instanceof Error && typeof thrown.message === 'string';
  } catch {
    return false;
  }
}

/** Like String(), but safe for objects without a prototype, for which String() throws. */
function textOf(thrown: unknown): string {
  try {
    return String(thrown);
  } catch {
    return 'an object without a text';
  }
}
