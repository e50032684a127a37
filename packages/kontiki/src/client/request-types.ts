import type { OptionTypes } from '../common/option-checks.js';
import { ReplicationLevel, type RequestType } from '../protocol/requests.js';
import { warnAboutOptions } from '../runtime/option-warnings.js';

/**
 * Options of every call. Aborting `signal` rejects the call's promise immediately with the signal's
 * reason. The request may have been executed, or may still be.
 */
export interface CallOptions {
  readonly signal?: AbortSignal;
}

const CALL_OPTIONS: OptionTypes = { signal: 'signal' };
export const READ_OPTIONS: OptionTypes = { ...CALL_OPTIONS, serverId: 'string' };

/** The signal in the options of a call. Warns about options that are not among `types`. */
export function signalOf(
  caller: string,
  options: CallOptions | undefined,
  types: OptionTypes = CALL_OPTIONS,
): AbortSignal | undefined {
  warnAboutOptions(caller, options, types);
  return options?.signal;
}

/**
 * A message: bytes, or a string that is sent as UTF-8. The bytes must not be modified until the
 * call has settled.
 */
export type MessageInput = Uint8Array | string;

const encoder = new TextEncoder();
const EMPTY = new Uint8Array(0);

export function messageBytes(message: MessageInput): Uint8Array {
  if (typeof message !== 'string') return message;
  return message === '' ? EMPTY : encoder.encode(message);
}

const WRITES: readonly RequestType[] = Object.values(ReplicationLevel).map((replication) =>
  Object.freeze({ kind: 'write', replication }),
);

/** The reason why `content` cannot be sent, if any: untyped callers may pass anything. */
export function problemOfContent(content: unknown): string | undefined {
  if (content === undefined || content instanceof Uint8Array) return undefined;
  return `cannot send a value of type ${typeof content}: expected a Uint8Array or a string`;
}

/** The reason why no server could execute a request of this type, if any. */
export function problemOf(type: RequestType): string | undefined {
  if (type.kind === 'write' || type.kind === 'watch') {
    const isKnown = WRITES[type.replication] !== undefined;
    if (!isKnown) return `there is no replication level ${type.replication}`;
  }
  const index = type.kind === 'watch' ? type.index : type.kind === 'staleRead' ? type.minIndex : 0;
  return Number.isSafeInteger(index) ? undefined : `${index} is not a valid log index`;
}

export function writeType(replication: ReplicationLevel): RequestType {
  return WRITES[replication] ?? { kind: 'write', replication };
}

function readType(flags: {
  readonly preferNonLinearizable?: boolean;
  readonly readAfterWriteConsistent?: boolean;
}): RequestType {
  return Object.freeze({
    kind: 'read',
    preferNonLinearizable: flags.preferNonLinearizable ?? false,
    readAfterWriteConsistent: flags.readAfterWriteConsistent ?? false,
    dummy: false,
  });
}

export const READ: RequestType = readType({});
export const READ_NON_LINEARIZABLE: RequestType = readType({ preferNonLinearizable: true });
export const READ_AFTER_WRITE: RequestType = readType({ readAfterWriteConsistent: true });
export const FORWARD: RequestType = Object.freeze({ kind: 'forward' });
/** The watch that opens the first window (spec: client 9). */
export const DUMMY_WATCH: RequestType = Object.freeze({
  kind: 'watch',
  index: 0,
  replication: ReplicationLevel.MAJORITY,
});
