import { printable } from '../common/printable.js';
import { IllegalArgumentException, StateMachineException } from '../protocol/exceptions.js';
import { InputTooLargeError, ResultTooLargeError } from './errors.js';

/** Ratis' exceptions have no class of their own for a size, so only their texts tell. */
const OF_INPUT = /^Log entry size \d+ exceeds|^a message of \d+ bytes does not fit/;
const OF_RESULT = /^the reply has \d+ bytes, above/;

/** The typed error for a failure of the call `name`, if a size limit has caused it. */
export function sizeErrorOf(cause: unknown, name: string, isCommand: boolean): Error | undefined {
  let text = '';
  if (cause instanceof StateMachineException) text = cause.causeMessage;
  else if (cause instanceof IllegalArgumentException) text = cause.message;
  if (OF_INPUT.test(text)) {
    const what = `the input of ${name} is too large (${text}): split it, or raise the limit`;
    return new InputTooLargeError(printable(what), { cause });
  }
  if (!OF_RESULT.test(text)) return undefined;
  const effect = isCommand ? `${name} was applied, but its result` : `the result of ${name}`;
  const what = `${effect} is too large (${text}): return less, or raise the limit`;
  return new ResultTooLargeError(printable(what), { cause });
}
