import { toError } from '../../common/errors.js';
import {
  type OutgoingMessage,
  type PeerIdentity,
  type RpcStatus,
  type ServerStream,
  StatusCode,
  type StreamHandler,
  type StreamListener,
} from '../transport.js';
import type { ServerExchange } from './server-exchange.js';
import { localStatus } from './status.js';

/** A bidirectional stream as its handler sees it. */
export class GrpcServerStream implements ServerStream {
  readonly #exchange: ServerExchange;
  #paused = false;

  constructor(exchange: ServerExchange) {
    this.#exchange = exchange;
  }

  get peer(): PeerIdentity {
    return this.#exchange.context.peer;
  }

  /** Milliseconds until the caller's deadline at arrival, or undefined. */
  get timeoutMs(): number | undefined {
    return this.#exchange.context.timeoutMs;
  }

  get bufferedBytes(): number {
    return this.#exchange.bufferedBytes;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  send(message: OutgoingMessage): boolean {
    return this.#exchange.send(message);
  }

  pause(): void {
    this.#paused = true;
    this.#exchange.pause();
  }

  resume(): void {
    this.#paused = false;
    this.#exchange.resume();
  }

  keep(byteCount: number): void {
    this.#exchange.keep(byteCount);
  }

  lendMessages(isLending = true): void {
    this.#exchange.lendMessages(isLending);
  }

  end(status: RpcStatus): void {
    this.#exchange.end(status);
  }
}

/** Passes the stream of `exchange` to `handler`. */
export function serveStream(exchange: ServerExchange, handler: StreamHandler): void {
  const stream = new GrpcServerStream(exchange);
  let listener: StreamListener;
  try {
    listener = handler(stream);
  } catch (error) {
    const { logger, path } = exchange.context;
    logger.log('error', `handler of ${path} failed`, { error: toError(error) });
    exchange.end(localStatus(StatusCode.UNKNOWN, 'Application error processing RPC'));
    return;
  }
  exchange.start(listener, stream.isPaused);
}
