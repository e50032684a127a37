/**
 * The envelopes RaftNettyServerRequestProto and RaftNettyServerReplyProto (spec: wire-netty A2),
 * with Kontiki's own fields, which Ratis skips (spec: wire-netty A8).
 */

import { MalformedMessageError } from '../../proto/wire/errors.js';
import { Reader, WireType } from '../../proto/wire/reader.js';
import { utf8Of } from '../../proto/wire/text.js';
import { varintSize, Writer } from '../../proto/wire/writer.js';
import { messageBytes } from '../message-bytes.js';
import type { OutgoingMessage } from '../transport.js';
import { METHOD_BY_FIELD } from './methods.js';

const CORRELATION_TAG = 1001 * 8 + WireType.VARINT;
const STATUS_CODE_TAG = 1003 * 8 + WireType.VARINT;
const JAVA_CLASS_TAG = 1004 * 8 + WireType.LENGTH;
const EMPTY = new Uint8Array(0);

/** What a frame may have in addition to the largest message. */
export const ENVELOPE_MAX_BYTES = 1024;

export interface Envelope<Message = Uint8Array> {
  /** Kontiki numbers the requests of a connection from 1, and repeats that in replies. Else 0. */
  readonly correlationId: number;
  readonly field: number;
  readonly message: Message;
  /** With an exception from Kontiki: the status code and the exact class, if it has one. */
  readonly statusCode?: number | undefined;
  readonly javaClass?: string | undefined;
}

function fieldSize(tag: number, value: number): number {
  return varintSize(tag) + varintSize(value);
}

function lengthTagOf(field: number): number {
  return field * 8 + WireType.LENGTH;
}

/** The parts of a frame; the message is not copied. `fallback` is what Ratis sees instead. */
export function encodeFrame(
  envelope: Envelope<OutgoingMessage>,
  fallback?: Pick<Envelope, 'field' | 'message'>,
): Uint8Array[] {
  const { correlationId, field, message, statusCode, javaClass } = envelope;
  const fields: (readonly [tag: number, value: number, content?: Uint8Array])[] = [];
  if (correlationId !== 0) fields.push([CORRELATION_TAG, correlationId]);
  if (statusCode !== undefined) fields.push([STATUS_CODE_TAG, statusCode]);
  if (javaClass !== undefined) {
    const name = utf8Of(javaClass);
    fields.push([JAVA_CLASS_TAG, name.length, name]);
  }
  if (fallback !== undefined) {
    fields.push([lengthTagOf(fallback.field), fallback.message.length, fallback.message]);
  }
  const size = messageBytes(message);
  fields.push([lengthTagOf(field), size]);
  let headBytes = 0;
  for (const [tag, value, content] of fields) {
    headBytes += fieldSize(tag, value) + (content?.length ?? 0);
  }
  const writer = new Writer(varintSize(headBytes + size) + headBytes);
  writer.varint(headBytes + size);
  for (const [tag, value, content] of fields) {
    writer.varint(tag);
    writer.varint(value);
    if (content !== undefined) writer.raw(content);
  }
  return message instanceof Uint8Array ? [writer.bytes, message] : [writer.bytes, ...message];
}

/** The message is a view on `frame`. Throws MalformedMessageError, also if there is no message. */
export function decodeEnvelope(frame: Uint8Array): Envelope {
  const reader = new Reader(frame);
  let correlationId = 0;
  let field = 0;
  let message: Uint8Array = EMPTY;
  let statusCode: number | undefined;
  let javaClass: string | undefined;
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    const isMessage = field === 0 || METHOD_BY_FIELD.has(tag >>> 3);
    if (tag === CORRELATION_TAG) correlationId = correlationIdFrom(reader);
    else if (tag === STATUS_CODE_TAG) statusCode = reader.int32();
    else if (tag === JAVA_CLASS_TAG) javaClass = reader.text();
    else if (isMessage && (tag & 7) === WireType.LENGTH) {
      field = tag >>> 3;
      message = reader.view();
    } else reader.skip(tag);
  }
  if (field === 0) throw new MalformedMessageError('a frame without a message');
  return { correlationId, field, message, statusCode, javaClass };
}

function correlationIdFrom(reader: Reader): number {
  const id = reader.varint();
  if (typeof id === 'number' && id >= 0) return id;
  throw new MalformedMessageError('correlation id out of range');
}

/** The correlation id in the first bytes of a frame, where Kontiki puts it; else 0. */
export function correlationIdOfStart(start: Uint8Array): number {
  try {
    const reader = new Reader(start);
    return reader.tag() === CORRELATION_TAG ? correlationIdFrom(reader) : 0;
  } catch (error) {
    if (error instanceof MalformedMessageError) return 0;
    throw error;
  }
}
