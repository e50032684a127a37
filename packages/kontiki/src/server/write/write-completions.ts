import type { LogEntry } from '../../proto/wire/types.js';
import type { RaftClientReply } from '../../protocol/requests.js';
import type { Transaction } from '../apply/transaction-context.js';
import type { ApplyResult } from '../apply/updater.js';
import type { RetryCache } from '../retry-cache/retry-cache.js';
import type { Replies } from '../shared/replies.js';
import type { WriteResult } from '../shared/write-result.js';
import type { WriteProbe } from '../telemetry/write-probe.js';
import type { PendingWrite, PendingWrites } from './pending-write.js';

/** What `WriteCompletions` uses of its division. */
export interface WriteCompletionsDependencies {
  readonly retryCache: Pick<RetryCache<PendingWrite>, 'complete'>;
  readonly replies: Pick<Replies, 'ofResult' | 'stateMachineException'>;
  readonly meter: { readonly probe: Pick<WriteProbe, 'applied'> };
  nowMs(): number;
}

/** Sends the reply of an applied write, at once or with the next batch of replies. */
export interface ReplySender {
  reply(write: PendingWrite, reply: RaftClientReply, nowMs: number): void;
}

/** Records the results of applied writes, and replies to those who wait (spec: consensus 7.2). */
export class WriteCompletions {
  readonly #deps: WriteCompletionsDependencies;
  readonly #pending: Pick<PendingWrites, 'get' | 'remove'>;
  readonly #sender: ReplySender;

  constructor(
    deps: WriteCompletionsDependencies,
    pending: Pick<PendingWrites, 'get' | 'remove'>,
    sender: ReplySender,
  ) {
    this.#deps = deps;
    this.#pending = pending;
    this.#sender = sender;
  }

  completed(entry: LogEntry, transaction: Transaction, { message, failure }: ApplyResult): void {
    const { call } = transaction;
    if (call === undefined) return;
    const result: WriteResult = {
      logIndex: entry.index,
      message,
      failure: failure === undefined ? undefined : this.#failureOf(failure),
    };
    const nowMs = this.#deps.nowMs();
    const waiting = transaction.clientRequest?.isNeverRetried
      ? undefined
      : this.#deps.retryCache.complete(call.clientId, call.callId, result, nowMs);
    const own = this.#pending.get(entry.term, entry.index);
    if (own !== undefined) {
      this.#deps.meter.probe.applied(entry.index);
      this.#pending.remove(own);
      own.releasePermit();
      this.#reply(own, result, nowMs);
    }
    if (waiting !== undefined && waiting !== own) this.#reply(waiting, result, nowMs);
  }

  #reply(write: PendingWrite, result: WriteResult, nowMs: number): void {
    const { request } = write;
    if (request !== write.logged) {
      this.#deps.retryCache.complete(request.clientId.bytes, request.callId, result, nowMs);
    }
    if (!write.isAwaited) return;
    this.#sender.reply(write, this.#deps.replies.ofResult(request, result), nowMs);
  }

  #failureOf(error: Error): WriteResult['failure'] {
    const { causeClass, causeMessage } = this.#deps.replies.stateMachineException(error);
    return { causeClass, causeMessage };
  }
}
