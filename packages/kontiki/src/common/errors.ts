/**
 * Base of every error that the library raises on purpose. `code` is stable across versions and
 * unique per class; programs test it (or `instanceof`), never the message.
 */
export abstract class KontikiError extends Error {
  abstract readonly code: string;

  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = new.target.name;
  }
}

/**
 * A fault of Kontiki. The group closes itself on that server; others go on.
 *
 * What to do: report it with the log; a restart brings the group back.
 */
export class AssertionFailedError extends KontikiError {
  readonly code = 'KONTIKI_ASSERTION_FAILED';
}

/**
 * An argument of a call is not acceptable.
 *
 * What to do: correct the call.
 */
export class InvalidArgumentError extends KontikiError {
  readonly code = 'KONTIKI_INVALID_ARGUMENT';
}

/**
 * Makes an error that is an answer: it goes to somebody elsewhere, or came from there. Where it was
 * made tells nobody anything, and to find that out costs more than the answer itself.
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
  return thrown instanceof Error ? thrown.message : textOf(thrown);
}

/** Anything thrown, as an Error. */
export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(textOf(thrown));
}

/** Not every object has a text: one without a prototype throws when it is asked for it. */
function textOf(thrown: unknown): string {
  try {
    return String(thrown);
  } catch {
    return 'an object without a text';
  }
}
