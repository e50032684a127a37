import {
  decodeAppendEntriesReply,
  decodeAppendEntriesRequest,
  encodeAppendEntriesReply,
} from '../../proto/wire/index.js';
import { AppendResult } from '../../proto/wire/types.js';
import { joined } from '../memory/stream.js';
import type { OutgoingMessage } from '../transport.js';

/**
 * The reply to a heartbeat of a Ratis leader. On this transport such a leader counts everything
 * below the reply's next index as replicated (spec: wire-netty A8), so the reply must not name the
 * end of a log that may have other entries there.
 */
export function heartbeatReplyForRatis(
  request: Uint8Array,
  reply: OutgoingMessage,
): OutgoingMessage {
  const { previousIndex } = decodeAppendEntriesRequest(request);
  const decoded = decodeAppendEntriesReply(joined(reply));
  if (previousIndex === undefined || decoded.result !== AppendResult.SUCCESS) return reply;
  const nextIndex = Math.min(decoded.nextIndex, previousIndex + 1);
  return encodeAppendEntriesReply({ ...decoded, nextIndex });
}
