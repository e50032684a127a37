import { messageOf } from '../common/errors.js';
import { suggestionFor } from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import { InvalidInputError, UnknownCommandError } from './errors.js';
import { inputOf, type Request } from './messages.js';
import type { Handler, Program } from './program.js';
import type { SchemaResult, StandardSchema } from './types.js';

const ISSUES_MAX = 10;

/** Throws UnknownCommandError. */
export function handlerOf(program: Program, kind: Handler['kind'], name: string): Handler {
  const handler = program.handlers.get(name);
  if (handler?.kind === kind) return handler;
  const names = [...program.handlers].filter(([, one]) => one.kind === kind).map(([key]) => key);
  throw new UnknownCommandError(
    `this server has no ${kind} "${printable(name)}" (${suggestionFor(name, names)}); if it is ` +
      'new, upgrade all servers before any client',
  );
}

/** Throws InvalidInputError. */
export function decodeInput(request: Request, { codec }: Program): unknown {
  try {
    return inputOf(request, codec);
  } catch (cause) {
    const text = `the input of ${request.name} cannot be decoded: ${messageOf(cause)}`;
    throw new InvalidInputError(printable(text), { cause });
  }
}

function outputOf(name: string, result: SchemaResult<unknown>): unknown {
  if (result.issues === undefined) return result.value;
  const issues = result.issues.slice(0, ISSUES_MAX).map(({ message, path = [] }) => {
    const keys = Array.from(path, (part) => String(typeof part === 'object' ? part.key : part));
    return keys.length === 0 ? message : `${keys.join('.')}: ${message}`;
  });
  throw new InvalidInputError(printable(`invalid input for ${name}: ${issues.join('; ')}`));
}

/**
 * Calls `next` with the schema's output: at once, unless the schema is asynchronous. Throws or
 * rejects with InvalidInputError.
 */
export function validated<T>(
  name: string,
  schema: StandardSchema,
  input: unknown,
  next: (output: unknown) => T,
): T | Promise<Awaited<T>> {
  const result = schema['~standard'].validate(input);
  if (!('then' in result)) return next(outputOf(name, result));
  return Promise.resolve(result).then((settled) => Promise.resolve(next(outputOf(name, settled))));
}
