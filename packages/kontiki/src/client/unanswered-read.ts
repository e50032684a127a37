import { AlreadyClosedException, TimeoutIOException } from '../protocol/exceptions.js';
import type { RaftPeerId } from '../protocol/ids.js';
import { type ConnectionFacts, factsOf } from '../rpc/connection-facts.js';
import { isConnectionLoss, RpcStatusError } from '../rpc/ratis/client/status-error.js';

/** A read that has had no reply for this long may be what keeps its server from replying. */
export const SUSPECT_MS = 250;

/** Undefined unless the attempt has failed with its connection. */
function connectionFactsOf({ cause }: Error): ConnectionFacts | undefined {
  const isLost = cause instanceof RpcStatusError && isConnectionLoss(cause.status);
  return isLost ? factsOf(cause.status.cause) : undefined;
}

/** Whether the server's end of the connection is gone. A server that only hangs is not gone. */
export function isServerGone(error: Error): boolean {
  const facts = connectionFactsOf(error);
  return facts !== undefined && facts.wasUnanswered !== true;
}

/** Whether the attempt has failed before its request could reach the server. */
export function wasNeverSent(error: Error): boolean {
  return (connectionFactsOf(error) ?? factsOf(error)).wasNeverOpen === true;
}

/** Whether an attempt has ended without any word from the server. */
export function isSilentFailure(error: Error): boolean {
  const isClosedHere = error instanceof AlreadyClosedException && error.cause === undefined;
  const isLost = connectionFactsOf(error) !== undefined;
  return error instanceof TimeoutIOException || isClosedHere || isLost;
}

/** Ends a read that is not resent, because it may block or end each server that it reaches. */
export class UnansweredRead extends Error {
  readonly serverId: RaftPeerId;
  readonly callId: number;
  readonly failure: Error;

  constructor(serverId: RaftPeerId, callId: number, failure: Error) {
    super(failure.message, { cause: failure });
    this.serverId = serverId;
    this.callId = callId;
    this.failure = failure;
  }
}
