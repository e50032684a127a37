import { misroutedError } from '../../../protocol/misrouting.js';
import type { ServerRpc } from '../../../protocol/server-messages.js';
import type { RaftServerHandler } from './handler.js';

/**
 * Throws if another server addressed its request to a different id. Replying would let the sender
 * count this server twice, and Ratis does not check who replies. A request without an addressee
 * passes: its reply names this server.
 */
export function checkAddressee(
  handler: Pick<RaftServerHandler, 'id' | 'onMisrouted'>,
  request: Pick<ServerRpc, 'requestorId' | 'replyId'>,
): void {
  if (request.replyId === handler.id || request.replyId === '') return;
  const error = misroutedError(request.replyId, handler.id);
  handler.onMisrouted?.(request.requestorId, error);
  throw error;
}
