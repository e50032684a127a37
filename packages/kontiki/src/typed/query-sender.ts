import type { AsyncApi } from '../client/async-api.js';
import {
  isServerGone,
  isSilentFailure,
  SUSPECT_MS,
  UnansweredRead,
  wasNeverSent,
} from '../client/unanswered-read.js';
import { printable } from '../common/printable.js';
import type { Runtime } from '../common/runtime.js';
import {
  RaftException,
  ReadException,
  ReadIndexException,
  StateMachineException,
} from '../protocol/exceptions.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { RaftClientReply } from '../protocol/requests.js';
import { bufferOf } from './codec.js';
import { QueryInterruptedError } from './errors.js';

const RETRY_MS = 50;
/** How many queries are remembered as quick, and the size of the longest. */
const QUICK_MAX = 1000;
const QUICK_BYTES_MAX = 256;

/** One call of a query. */
export interface Query {
  readonly name: string;
  readonly message: Uint8Array;
  readonly signal: AbortSignal | undefined;
  /** The member to ask first. */
  readonly member: RaftPeerId | undefined;
  readonly isStale: boolean;
}

/** Whether a member has said that it cannot run a query, so that another may. */
function isDeclined(error: unknown): boolean {
  if (error instanceof StateMachineException)
    return error.causeClass.endsWith('StaleReadException');
  return error instanceof RaftException && !isSilentFailure(error);
}

/**
 * Sends the queries of one client. A member that falls silent after it got a query may be blocked
 * or ended by that query, and so would the next member be. The query therefore stays with that
 * member, which recognizes its call id and runs it only once. The exception is a query that was
 * quick the last time, with the same input.
 */
export class QuerySender {
  readonly #api: AsyncApi;
  readonly #runtime: Runtime;
  readonly #onFailure: (error: Error) => void;
  readonly #quick = new Set<string>();

  constructor(api: AsyncApi, runtime: Runtime, onFailure: (error: Error) => void) {
    this.#api = api;
    this.#runtime = runtime;
    this.#onFailure = onFailure;
  }

  async send(query: Query): Promise<RaftClientReply> {
    const { message, member } = query;
    const { clock } = this.#runtime;
    const key = message.length > QUICK_BYTES_MAX ? '' : bufferOf(message).toString('latin1');
    const isQuick = this.#quick.has(key);
    const fromMs = clock.nowMs();
    let reply = member === undefined ? undefined : await this.#askMember(query, member, isQuick);
    while (reply === undefined) reply = await this.#askGroup(query, isQuick);
    if (clock.nowMs() - fromMs >= SUSPECT_MS) this.#quick.delete(key);
    else if (!isQuick && key !== '') {
      if (this.#quick.size >= QUICK_MAX) this.#quick.clear();
      this.#quick.add(key);
    }
    return reply;
  }

  pause(): Promise<void> {
    return new Promise((resolve) => this.#runtime.timers.schedule(RETRY_MS, resolve));
  }

  /** The ordered path retries writes during an election, but lets reads fail. */
  async #askGroup(query: Query, isQuick: boolean): Promise<RaftClientReply | undefined> {
    const { message, signal } = query;
    try {
      return await (isQuick
        ? this.#api.sendReadAfterWrite(message, signal && { signal })
        : this.#api.sendReadOnce(message, signal));
    } catch (error) {
      if (error instanceof UnansweredRead) {
        const { serverId, callId, failure } = error;
        const ask = this.#api.readerAt(serverId, message, { isStale: false, signal, callId });
        return this.#awaitMember(query, serverId, ask, failure);
      }
      if (!(error instanceof ReadIndexException || error instanceof ReadException)) throw error;
      this.#onFailure(error);
      await this.pause();
      return undefined;
    }
  }

  /** Resolves to undefined if the group is to be asked. */
  async #askMember(
    query: Query,
    member: RaftPeerId,
    isQuick: boolean,
  ): Promise<RaftClientReply | undefined> {
    const { clock } = this.#runtime;
    const ask = this.#api.readerAt(member, query.message, query);
    const fromMs = clock.nowMs();
    try {
      return await ask();
    } catch (error) {
      if (isDeclined(error)) return undefined;
      if (!(error instanceof Error) || !isSilentFailure(error)) throw error;
      if (isQuick || wasNeverSent(error) || clock.nowMs() - fromMs < SUSPECT_MS) return undefined;
      return this.#awaitMember(query, member, ask, error);
    }
  }

  /** Resolves to undefined if the member replies that it has not run the query, and cannot. */
  async #awaitMember(
    { name }: Query,
    member: RaftPeerId,
    ask: () => Promise<RaftClientReply>,
    first: Error,
  ): Promise<RaftClientReply | undefined> {
    let failure = first;
    while (!isServerGone(failure)) {
      this.#onFailure(failure);
      await this.pause();
      try {
        return await ask();
      } catch (error) {
        if (isDeclined(error)) return undefined;
        if (!(error instanceof Error) || !isSilentFailure(error) || this.#api.isClosed) throw error;
        failure = error;
      }
    }
    const text =
      `${member} was lost while it had the query ${name}: ${failure.message}. No other member ` +
      `was asked, because the query may be the cause: see the log of ${member}`;
    throw new QueryInterruptedError(printable(text), { cause: failure });
  }
}
