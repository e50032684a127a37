import { misroutedError } from '../../../protocol/misrouting.js';
import type { ServerRpc } from '../../../protocol/server-messages.js';
import type { RaftServerHandler } from './handler.js';

/**
 * Throws when another server meant its request for a different id. Answering would let the sender
 * count this server twice, and Ratis does not check who answers. A request that names nobody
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
