import { toError } from '../../common/errors.js';
import {
  IllegalArgumentException,
  StateMachineException,
  UnsupportedOperationException,
} from '../../protocol/exceptions.js';
import { isServerFault } from '../../server/shared/state-machine-results.js';
import type { Outcome } from './entries.js';
import { thrownText } from './errors.js';

const SHOWN_BYTES = 120;
const SPACE = 0x20;

/** Encodes a reply as comparable text. */
export function answered(message: Uint8Array | undefined): Outcome {
  if (message === undefined) return 'no answer';
  return `answer ${Buffer.from(message).toString('base64')}`;
}

/** Encodes an error as text. For an application error, this is what the client receives. */
export function failed(error: unknown): Outcome {
  if (error instanceof StateMachineException) {
    return `error ${error.causeClass}: ${error.causeMessage}`;
  }
  return `error ${thrownText(error)}`;
}

/** Formats a result for a message. */
export function shown(outcome: Outcome | undefined): string {
  if (outcome === undefined || !outcome.startsWith('answer ')) return outcome ?? 'nothing';
  const bytes = Buffer.from(outcome.slice('answer '.length), 'base64');
  const part = bytes.subarray(0, SHOWN_BYTES);
  const text = part.toString('utf8');
  const isText = Buffer.from(text, 'utf8').equals(part) && part.every((byte) => byte >= SPACE);
  const rest = bytes.length > SHOWN_BYTES ? ` … (${bytes.length} bytes)` : '';
  return `${isText ? JSON.stringify(text) : `0x${part.toString('hex')}`}${rest}`;
}

/** Whether an error is an application error, which is sent to the client (spec: consensus 6.3). */
export function isOfApplication(error: unknown): boolean {
  if (error instanceof StateMachineException) return true;
  return error instanceof Error && (error as { code?: unknown }).code === 'RAFT_STATE_MACHINE';
}

/**
 * Whether an error of `startTransaction` or `query` rejects the request. Any other error blames the
 * server, so the client would send the same request again and again.
 */
export function isRefusal(error: unknown): boolean {
  const isFinal =
    error instanceof IllegalArgumentException || error instanceof UnsupportedOperationException;
  return isFinal || !isServerFault(toError(error));
}

/** The complaint about an error that is no refusal. */
export function serverFaultText(method: string, error: unknown): string {
  return (
    `${method} throws ${thrownText(error)}, which blames the server, so the client retries; ` +
    'throw a plain Error or a StateMachineException to reject a request'
  );
}
