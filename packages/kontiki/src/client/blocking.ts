import { toError } from '../common/errors.js';
import { type RaftException, RaftIOException } from '../protocol/exceptions.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { RaftClientReply, RequestType } from '../protocol/requests.js';
import { replyFromWire } from '../rpc/ratis/client/reply.js';
import type { RequestBody } from '../rpc/ratis/client/request-encoder.js';
import type { ClientCore } from './client-core.js';
import { type AttemptCallback, RetryingCall } from './retrying-call.js';

/** Sends one blocking request, with a new stream for each attempt (spec: client 5). */
export function sendBlocking(
  core: ClientCore,
  type: RequestType,
  content: Uint8Array | undefined,
  serverId: RaftPeerId | undefined,
  signal: AbortSignal | undefined,
): Promise<RaftClientReply> {
  const callId = core.callIds.next();
  const toLeader = serverId === undefined;
  const body = { callId, toLeader, type, content, repliedCallIds: core.takeReplied(toLeader) };
  const call = new RetryingCall<RaftClientReply>(core, {
    callId,
    serverId,
    toLeader,
    type,
    content,
    isBlocking: true,
    recordsReply: true,
    describe: () => `${type.kind} request ${callId} of ${core.clientId}`,
    attempt: (target, onResult) => attemptOnOwnStream(core, body, target, onResult),
  });
  return call.start(signal);
}

/** Starts one attempt on its own stream. The returned function cancels it without calling back. */
export function attemptOnOwnStream(
  core: ClientCore,
  body: RequestBody,
  serverId: RaftPeerId,
  onResult: AttemptCallback<RaftClientReply>,
): () => void {
  const bytes = core.encoder.encode(body, serverId, undefined, false);
  const connection = core.connections.get(serverId);
  const exchange = connection.callOnce(bytes, core.timeoutOf(body.type), (error, reply) => {
    if (reply === undefined) onResult(error, undefined);
    else deliver(reply, (bytes) => replyFromWire(bytes, core), onResult);
  });
  return () => exchange.cancel();
}

/** Decodes a reply. An undecodable reply counts as a failed exchange. */
export function deliver<R>(
  bytes: Uint8Array,
  decode: (bytes: Uint8Array) => R,
  onResult: (error: RaftException | undefined, reply: R | undefined) => void,
): void {
  let reply: R;
  try {
    reply = decode(bytes);
  } catch (thrown) {
    const error = toError(thrown);
    onResult(new RaftIOException(`unusable reply: ${error.message}`, { cause: error }), undefined);
    return;
  }
  onResult(undefined, reply);
}
