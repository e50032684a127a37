/** How the failure of a stream travels (spec: wire-netty B8, error reply). */
import { messageOf, toError } from '../../common/errors.js';
import { clientReplyFromWire } from '../../proto/convert/client-reply.js';
import { decodeClientReply } from '../../proto/wire/client-reply.js';
import { DataStreamException, RaftException, wireMessageOf } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { Packet } from './types.js';

/** Attributes an error to a server, unless it is the failure of a stream already. */
export function streamFailure(serverId: RaftPeerId, thrown: unknown): DataStreamException {
  if (thrown instanceof DataStreamException && thrown.serverId !== undefined) return thrown;
  const cause = toError(thrown);
  const name = cause instanceof RaftException ? cause.javaClass : cause.name;
  const text = `${name} from Server ${serverId}: ${wireMessageOf(cause)}`;
  return new DataStreamException(text, { cause });
}

/** The exception in a reply that reports a failure. */
export function failureOfReply(serverId: RaftPeerId, { data }: Packet): RaftException {
  const unexplained = (text: string): RaftException => streamFailure(serverId, new Error(text));
  if (data.length === 0) return unexplained('it or one of its successors did not write a packet');
  try {
    // Copied: the exception outlives the pooled buffer.
    const { exception } = clientReplyFromWire(decodeClientReply(Uint8Array.from(data)));
    return exception ?? unexplained('it refused a packet without giving a reason');
  } catch (error) {
    return unexplained(`it refused a packet with an unreadable reply: ${messageOf(error)}`);
  }
}
