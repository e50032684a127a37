import { AlreadyClosedException, TimeoutIOException } from '../protocol/exceptions.js';
import type { RaftPeerId } from '../protocol/ids.js';
import { isConnectionLoss, RpcStatusError } from '../rpc/ratis/client/status-error.js';

/** A read that has had no reply for this long may be what keeps its server from replying. */
export const SUSPECT_MS = 250;

/** Whether the server's end of the connection is gone. */
export function isServerGone({ cause }: Error): boolean {
  return cause instanceof RpcStatusError && isConnectionLoss(cause.status);
}

/** Whether an attempt has ended without any word from the server. */
export function isSilentFailure(error: Error): boolean {
  const isClosedHere = error instanceof AlreadyClosedException && error.cause === undefined;
  return error instanceof TimeoutIOException || isClosedHere || isServerGone(error);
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
