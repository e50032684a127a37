/**
 * The two headers that Kontiki adds to the protocol: abort and fetch. Ratis must refuse them
 * without opening a stream, so they name a group that no server has. They are well-formed
 * otherwise, because Ratis 3.3 drops a header that it cannot decode, without a reply.
 */
import { equalBytes } from '../../common/bytes.js';
import { clientRequestToWire } from '../../proto/convert/index.js';
import { encodeClientRequest } from '../../proto/wire/index.js';
import { ClientRequestCase, type ClientRequestMessage } from '../../proto/wire/types.js';
import { ClientId, RaftGroupId } from '../../protocol/ids.js';
import { NO_BYTES } from './packet-codec.js';

const ID_BYTES = 16;
/** Random, and the same in all releases. */
const NO_GROUP = RaftGroupId.parse('e2a157c6-d561-43c7-9573-71db6a4fac5c');

/** As a second header, it fails an open stream at servers of both kinds. */
export const ABORT_REQUEST: Uint8Array = encodeClientRequest(
  clientRequestToWire({
    clientId: ClientId.of(NO_GROUP.bytes),
    serverId: 'abort',
    groupId: NO_GROUP,
    callId: 0,
    toLeader: false,
    repliedCallIds: [],
    timeoutMs: 0,
    message: NO_BYTES,
    type: { kind: 'dataStream' },
    slidingWindowEntry: undefined,
    routingTable: undefined,
    spanContext: undefined,
  }),
);

export function isAbort(header: Uint8Array): boolean {
  return equalBytes(header, ABORT_REQUEST);
}

/** Makes a data stream request a fetch. Its group id moves to the start of its message. */
export function wrapFetch<T extends Pick<ClientRequestMessage, 'raftGroupId' | 'content'>>(
  request: T,
): T {
  const content = Buffer.concat([request.raftGroupId ?? NO_BYTES, request.content ?? NO_BYTES]);
  return { ...request, raftGroupId: NO_GROUP.bytes, content };
}

/** The read that a fetch stands for; undefined for any other request. */
export function unwrapFetch(request: ClientRequestMessage): ClientRequestMessage | undefined {
  const { raftGroupId = NO_BYTES, content = NO_BYTES } = request;
  if (!equalBytes(raftGroupId, NO_GROUP.bytes)) return undefined;
  return {
    ...request,
    type: ClientRequestCase.READ,
    raftGroupId: content.subarray(0, ID_BYTES),
    content: content.subarray(ID_BYTES),
  };
}
