import type { ClientStream } from 'kontiki';
import { InFlightMap, type ReplaceableChannel } from 'kontiki/internal';
import { fromErrorRecord, StoreError } from '../../model/errors.js';
import { CONTROL_LIMITS } from '../transport.js';
import {
  CONTROL_PATH,
  type ControlCaller,
  type ControlReply,
  type ControlRequest,
  decodeJson,
  encodeJson,
  isMisdirected,
  PING,
  unreachable,
} from './control-protocol.js';

export type Settle = (error: unknown, result?: unknown) => void;

/** The calls on one stream to a node's control port. */
export class Connection {
  /** How many replies have arrived. */
  replies = 0;
  readonly #channel: ReplaceableChannel;
  readonly #stream: ClientStream;
  /** Until the first request has named the caller. */
  #from: ControlCaller | undefined;
  readonly #pending = new InFlightMap<number, Settle>();
  #state: 'open' | 'retired' | 'ended' = 'open';
  #lastId = 0;
  /** The value of `replies` when the last ping was sent. */
  #pingedAt = -1;

  constructor(channel: ReplaceableChannel, from: ControlCaller) {
    this.#from = from;
    this.#channel = channel;
    this.#stream = channel.openStream(CONTROL_PATH, {
      onMessage: (message) => this.#onMessage(message),
      onEnd: (status) => this.#end(status.message, status.cause),
    });
  }

  get takesCalls(): boolean {
    return this.#state === 'open';
  }

  /** Returns a function that abandons the call. */
  send(request: ControlRequest, settle: Settle): () => void {
    const id = ++this.#lastId;
    const { target } = this.#channel;
    const message = encodeJson([
      id,
      this.#from ? { ...request, from: this.#from } : request,
      target,
    ]);
    if (message.length > CONTROL_LIMITS.maxOutboundMessageBytes) {
      throw new StoreError('LimitExceeded', 'the request is larger than 32 MiB: send less at once');
    }
    if (this.#stream.bufferedBytes > CONTROL_LIMITS.maxOutboundMessageBytes) {
      throw unreachable(target, 'it does not read its requests');
    }
    this.#from = undefined;
    this.#pending.set(id, settle);
    this.#stream.send(message);
    return () => {
      this.#pending.delete(id);
      this.#endIfUnused();
    };
  }

  /** Asks for a reply, which tells a slow call from a connection that does not work. */
  ping(): void {
    if (this.#pingedAt === this.replies) return;
    this.#pingedAt = this.replies;
    this.#stream.send(encodeJson([++this.#lastId, PING]));
  }

  /** Makes the channel's next stream take a new connection. The calls in flight may finish. */
  retire(): void {
    if (this.#state !== 'open') return;
    this.#state = 'retired';
    this.#channel.retire();
    this.#endIfUnused();
  }

  #endIfUnused(): void {
    if (this.#state !== 'retired' || this.#pending.size > 0) return;
    this.#state = 'ended';
    this.#stream.cancel();
  }

  #onMessage(message: Uint8Array): void {
    this.replies++;
    try {
      const [id, reply] = decodeJson(message) as [number, ControlReply];
      if ('error' in reply) {
        const error = fromErrorRecord(reply.error);
        if (isMisdirected(error)) this.retire();
        this.#pending.get(id)?.(error);
      } else this.#pending.get(id)?.(undefined, reply.result);
    } catch {
      this.retire();
      this.#end('it does not speak the control protocol');
      this.#stream.cancel();
    }
  }

  #end(why: string, cause?: Error): void {
    this.#state = 'ended';
    for (const settle of [...this.#pending.values()]) {
      settle(unreachable(this.#channel.target, why, { cause }));
    }
  }
}
