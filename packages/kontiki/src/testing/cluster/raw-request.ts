import { limitsOf } from '../../client/client-options.js';
import { RaftProperties } from '../../config/raft-properties.js';
import { clientRequestToWire } from '../../proto/convert/index.js';
import { encodeClientRequest } from '../../proto/wire/index.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import { PeerConnection } from '../../rpc/ratis/client/peer-connection.js';
import { replyFromWire } from '../../rpc/ratis/client/reply.js';
import type { RpcTransport, TlsOptions } from '../../rpc/transport.js';

/** The destination of a raw request. */
export interface RawRequestOptions {
  readonly peer: RaftPeer;
  readonly transport: RpcTransport;
  readonly tls: TlsOptions | undefined;
  readonly timeoutMs: number;
}

/** Sends one request over a new connection, without retries. */
export async function sendRawRequest(
  request: RaftClientRequest,
  { peer, transport, tls, timeoutMs }: RawRequestOptions,
): Promise<RaftClientReply> {
  const channel = { tls, limits: limitsOf(new RaftProperties()) };
  const options = { transport, client: channel, admin: channel };
  const health = { onAlive: () => undefined, onLost: () => undefined };
  const connection = new PeerConnection(peer, options, health);
  try {
    return await new Promise<RaftClientReply>((resolve, reject) => {
      const bytes = encodeClientRequest(clientRequestToWire(request));
      connection.callOnce(bytes, timeoutMs, (error, reply) => {
        if (reply === undefined) reject(error);
        else resolve(replyFromWire(reply, request));
      });
    });
  } finally {
    await new Promise<void>((resolve) => connection.close(0, resolve));
  }
}
