import { toError } from '../../../common/errors.js';
import type { PeerIdentity } from '../../transport.js';
import type { RaftServerHandler } from './handler.js';

/** Decodes another server's request. Tells the handler before it throws for a malformed one. */
export function decodeOrReport<T>(
  handler: Pick<RaftServerHandler, 'onMalformed'>,
  source: { readonly peer: PeerIdentity },
  message: Uint8Array,
  decode: (message: Uint8Array) => T,
): T {
  try {
    return decode(message);
  } catch (error) {
    handler.onMalformed?.(source.peer.remoteAddress, toError(error));
    throw error;
  }
}
