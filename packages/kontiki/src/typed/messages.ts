/**
 * The bytes that a typed state machine exchanges. Integers are big-endian.
 *
 * - Request: format (1), version (u16), length of the name (u8), name (UTF-8), input.
 * - Log entry: a request with the version that runs it, then the time (f64) and a seed (16 bytes).
 *   Its format is 2 if it may migrate the state: that migration must then succeed on every server.
 * - Reply: status (u8), then the result or the error.
 */
import { bufferOf, type Codec, fromJsonText, jsonCodec, toJsonText } from './codec.js';
import { InvalidInputError } from './errors.js';

const FORMAT = 1;
const MIGRATING_FORMAT = 2;
const HEAD_BYTES = 4;
const TIME_BYTES = 8;
const SEED_BYTES = 16;
const STAMP_BYTES = TIME_BYTES + SEED_BYTES;

export const VERSION_MAX = 0xffff;
export const NAME_BYTES_MAX = 0xff;
/** The name of the command that only migrates the state to the version of its request. */
export const MIGRATE = '';

export const ReplyStatus = { RESULT: 0, ERROR: 1, NEEDS_MIGRATION: 2 } as const;

/** A request, or the request in a log entry. */
export interface Request {
  readonly version: number;
  readonly name: string;
  readonly bytes: Buffer;
  readonly inputStart: number;
  readonly inputEnd: number;
}

/** Puts a value after `head`. The default codec writes its text in place, which saves a copy. */
function withValue(head: Uint8Array, value: unknown, codec: Codec): Buffer {
  if (codec !== jsonCodec) return Buffer.concat([head, codec.encode(value)]);
  const text = toJsonText(value);
  const bytes = Buffer.allocUnsafe(head.length + Buffer.byteLength(text));
  bytes.set(head);
  bytes.write(text, head.length);
  return bytes;
}

function valueAt(bytes: Buffer, start: number, end: number, codec: Codec): unknown {
  if (codec === jsonCodec) return fromJsonText(bytes.toString('utf8', start, end));
  // The state and the log outlive the message, and a codec may return views of its input.
  return codec.decode(Buffer.from(bytes.subarray(start, end)));
}

/** The bytes before the input, which are the same for all calls of one name. */
export function requestHead(version: number, name: string): Uint8Array {
  const text = Buffer.from(name);
  return Uint8Array.of(FORMAT, version >>> 8, version & 0xff, text.length, ...text);
}

export function encodeRequest(head: Uint8Array, input: unknown, codec: Codec): Uint8Array {
  return withValue(head, input, codec);
}

function parse(message: Uint8Array, trailerBytes: number): Request {
  const bytes = bufferOf(message);
  const inputStart = HEAD_BYTES + (bytes[3] ?? 0);
  const inputEnd = bytes.length - trailerBytes;
  const isKnown = bytes[0] === FORMAT || (bytes[0] === MIGRATING_FORMAT && trailerBytes > 0);
  if (!isKnown || inputStart > inputEnd) {
    throw new InvalidInputError('the message is not a call of a typed state machine');
  }
  const name = bytes.toString('utf8', HEAD_BYTES, inputStart);
  return { version: bytes.readUInt16BE(1), name, bytes, inputStart, inputEnd };
}

/** Throws InvalidInputError. */
export function parseRequest(message: Uint8Array): Request {
  return parse(message, 0);
}

export function isMigrateRequest(message: Uint8Array): boolean {
  return message[HEAD_BYTES - 1] === MIGRATE.length;
}

/** Throws InvalidInputError. */
export function parseEntry(logData: Uint8Array): Request {
  return parse(logData, STAMP_BYTES);
}

export function inputOf({ bytes, inputStart, inputEnd }: Request, codec: Codec): unknown {
  return valueAt(bytes, inputStart, inputEnd, codec);
}

export function encodeEntry(
  request: Uint8Array,
  version: number,
  timeMs: number,
  random: { nextUint32(): number },
): Uint8Array {
  const bytes = Buffer.allocUnsafe(request.length + STAMP_BYTES);
  bytes.set(request);
  bytes.writeUInt16BE(version, 1);
  let at = bytes.writeDoubleBE(timeMs, request.length);
  while (at < bytes.length) at = bytes.writeUInt32BE(random.nextUint32(), at);
  return bytes;
}

export function markMigrating(entry: Uint8Array): void {
  entry[0] = MIGRATING_FORMAT;
}

export function isMigrating(entry: Request): boolean {
  return entry.bytes[0] === MIGRATING_FORMAT;
}

export function timeOf(entry: Request): number {
  return entry.bytes.readDoubleBE(entry.inputEnd);
}

export function seedStartOf(entry: Request): number {
  return entry.inputEnd + TIME_BYTES;
}

export function seedOf(entry: Request): Uint8Array {
  return entry.bytes.subarray(seedStartOf(entry));
}

const RESULT_HEAD = Uint8Array.of(ReplyStatus.RESULT);
const ERROR_HEAD = Uint8Array.of(ReplyStatus.ERROR);

export function encodeResult(result: unknown, codec: Codec): Uint8Array {
  return withValue(RESULT_HEAD, result, codec);
}

/** Errors always use the default codec: a failing codec must be reportable too. */
export function encodeError(description: unknown): Uint8Array {
  return withValue(ERROR_HEAD, description, jsonCodec);
}

/** The result or the description of the error, whichever the reply's status announces. */
export function replyValueOf(reply: Uint8Array, codec: Codec): unknown {
  const isResult = reply[0] === ReplyStatus.RESULT;
  return valueAt(bufferOf(reply), 1, reply.length, isResult ? codec : jsonCodec);
}
