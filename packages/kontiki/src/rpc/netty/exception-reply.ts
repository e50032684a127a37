/** Converts between the status that ends a call and an exception reply (spec: wire-netty A4). */

import { EXCEPTION_TYPE_TRAILER } from '../../proto/convert/status-exception.js';
import { Reader } from '../../proto/wire/reader.js';
import { varintSize, Writer } from '../../proto/wire/writer.js';
import { type RpcStatus, StatusCode } from '../transport.js';
import type { Envelope } from './envelope.js';
import { type JavaException, readJavaException } from './java-exception-reader.js';
import {
  IO_EXCEPTION,
  isSerializable,
  RATIS_EXCEPTIONS,
  writeJavaException,
} from './java-exception-writer.js';
import { encodeHead, type MessageHead } from './message-head.js';
import { ReplyField } from './methods.js';

const EXCEPTION_TAG = 0x12;
const EMPTY = new Uint8Array(0);

/** The exception for a Ratis caller, which gets no status code. */
function exceptionForRatis({ code, message }: RpcStatus, javaClass = IO_EXCEPTION): Uint8Array {
  if (code === StatusCode.OK) {
    const text = 'the server takes no more ordered requests until the window starts again';
    return writeJavaException(`${RATIS_EXCEPTIONS}.AlreadyClosedException`, text);
  }
  const text = isSerializable(javaClass) ? message : `${javaClass}: ${message}`;
  return writeJavaException(javaClass, text);
}

/** The reply to a request that `status` left without one. */
export function exceptionReplyOf(
  status: RpcStatus,
  request: MessageHead,
  correlationId: number,
): Envelope<Uint8Array[]> {
  const type = status.metadata[EXCEPTION_TYPE_TRAILER];
  const javaClass = typeof type === 'string' ? type : undefined;
  const isKontiki = correlationId !== 0;
  const exception = isKontiki
    ? writeJavaException(IO_EXCEPTION, status.message)
    : exceptionForRatis(status, javaClass);
  const field = new Writer(1 + varintSize(exception.length));
  field.head(EXCEPTION_TAG, exception.length);
  return {
    correlationId,
    field: ReplyField.EXCEPTION,
    message: [encodeHead({ ...request, groupId: EMPTY }), field.bytes, exception],
    ...(isKontiki ? { statusCode: status.code, javaClass } : {}),
  };
}

/** Ratis wraps every other exception in an IOException, whose message then only names it. */
function unwrapped(exception: JavaException): JavaException {
  const { javaClass, message, cause } = exception;
  const isWrapper =
    javaClass === IO_EXCEPTION && cause !== undefined && message.startsWith(cause.javaClass);
  return isWrapper ? unwrapped(cause) : exception;
}

/** Throws MalformedMessageError if the reply is no protobuf message. */
export function statusOfExceptionReply(reply: Envelope): RpcStatus {
  const reader = new Reader(reply.message);
  let bytes: Uint8Array = EMPTY;
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === EXCEPTION_TAG) bytes = reader.view();
    else reader.skip(tag);
  }
  const exception = unwrapped(readJavaException(bytes));
  const known = Object.values(StatusCode).find((code) => code === reply.statusCode);
  const javaClass = known === undefined ? exception.javaClass : reply.javaClass;
  return {
    code: known ?? StatusCode.INTERNAL,
    message: exception.message,
    metadata: javaClass === undefined ? {} : { [EXCEPTION_TYPE_TRAILER]: javaClass },
  };
}
