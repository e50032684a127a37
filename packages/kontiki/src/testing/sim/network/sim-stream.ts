import { toError } from '../../../common/errors.js';
import type { Timer } from '../../../common/runtime.js';
import type { PipeItem } from '../../../rpc/memory/pipe.js';
import { joined, local, tooLarge } from '../../../rpc/memory/stream.js';
import type { EndingStream } from '../../../rpc/memory/stream-set.js';
import {
  type CallOptions,
  type ClientStream,
  type OutgoingMessage,
  type PeerIdentity,
  type RpcStatus,
  type ServerStream,
  StatusCode,
  type StreamListener,
  type TransportLimits,
} from '../../../rpc/transport.js';
import type { EventLoop } from '../time/event-loop.js';
import type { SimProcess } from '../time/sim-process.js';
import type { Connection, Link } from './link.js';
import { SimPipe } from './sim-pipe.js';
import { ClientEnd, ServerEnd } from './stream-ends.js';

/** A message that has arrived. */
export interface Delivery {
  readonly from: string;
  readonly to: string;
  readonly path: string;
  readonly isRequest: boolean;
  readonly bytes: Uint8Array;
  readonly sentUs: number;
}

/** A message at the moment it is sent. */
export interface Departure {
  readonly from: SimProcess;
  /** Undefined until a server has accepted the stream. */
  readonly to: SimProcess | undefined;
  readonly path: string;
  readonly isRequest: boolean;
  readonly bytes: Uint8Array;
  /** The first request of its stream: for a unary call, the one that a reply is for. */
  readonly request: Uint8Array;
  readonly stream: Pick<SimStream, 'isMoving' | 'isUnbroken'>;
}

/** Options of a SimStream. */
export interface SimStreamOptions {
  readonly loop: EventLoop;
  readonly client: SimProcess;
  /** From the client's machine to the server's, and back. */
  readonly links: readonly [Link, Link];
  readonly connection: Connection;
  readonly limits: TransportLimits;
  readonly listener: StreamListener;
  readonly call: CallOptions;
  readonly peer: PeerIdentity;
  readonly path: string;
  /** Called for each message just before it is delivered. */
  readonly observe: ((delivery: Delivery) => void) | undefined;
  /** Called for each message when it is sent. */
  readonly observeSent: ((departure: Departure) => void) | undefined;
}

/**
 * A stream between two processes. The two ends learn of its closing at different times, and one of
 * them may never learn of it.
 */
export class SimStream {
  readonly client: ClientStream;
  readonly server: ServerStream;
  /** The handles with which a closing channel or server ends its side. */
  readonly ends: { readonly client: EndingStream; readonly server: EndingStream };
  readonly clientProcess: SimProcess;
  serverProcess: SimProcess | undefined;
  readonly #options: SimStreamOptions;
  readonly #toServer: SimPipe;
  readonly #toClient: SimPipe;
  readonly #deadline: Timer | undefined;
  #serverLimits: TransportLimits;
  #clientListener: StreamListener | undefined;
  #serverListener: StreamListener | undefined;
  #onHandlerError: ((error: Error) => void) | undefined;
  #firstRequest: Uint8Array | undefined;
  #isHalfClosed = false;
  #wasAskedToMove = false;
  #isCancelled = false;
  /** Whether the server may still send. */
  #isServed = true;
  readonly #onClientOver: (() => void)[] = [];
  readonly #onServerOver: (() => void)[] = [];

  constructor(options: SimStreamOptions) {
    this.#options = options;
    const { loop, client, limits, links, connection } = options;
    this.clientProcess = client;
    this.#serverLimits = limits;
    this.#clientListener = options.listener;
    const markBytes = limits.sendBufferBytes;
    this.#toServer = new SimPipe({
      loop,
      markBytes,
      link: links[0],
      connection,
      isRequest: true,
      from: client,
      to: undefined,
      onItem: (item, sentUs) => {
        this.#notifyObserver(item, true, sentUs);
        this.#onServerItem(item);
      },
      onDrain: () => this.#guardClient((to) => to.onDrain?.()),
    });
    this.#toClient = new SimPipe({
      loop,
      markBytes,
      link: links[1],
      connection,
      isRequest: false,
      from: undefined,
      to: client,
      onItem: (item, sentUs) => {
        this.#notifyObserver(item, false, sentUs);
        this.#onClientItem(item);
      },
      onDrain: () => this.#guardServer((to) => to.onDrain?.()),
    });
    this.#toClient.open();
    this.client = new ClientEnd(this, this.#toServer, this.#toClient);
    this.server = new ServerEnd(this, options.peer, this.#toClient, this.#toServer);
    this.ends = this.#makeEnds();
    const { timeoutMs } = options.call;
    if (timeoutMs !== undefined) {
      const text = `deadline of ${timeoutMs} ms exceeded`;
      this.#deadline = client.timers.schedule(timeoutMs, () =>
        this.leave(local(StatusCode.DEADLINE_EXCEEDED, text)),
      );
    }
  }

  get path(): string {
    return this.#options.path;
  }

  get connection(): Connection {
    return this.#options.connection;
  }

  get isClientOver(): boolean {
    return this.#clientListener === undefined;
  }

  /** True if the client has neither cancelled the stream nor seen it end. */
  get isUnbroken(): boolean {
    return !this.#isCancelled && !this.isClientOver;
  }

  /** True if the client was asked to move, and the stream has not broken since. */
  get isMoving(): boolean {
    return this.#wasAskedToMove && this.isUnbroken;
  }

  /** See `StreamListener.onMoveRequested`. */
  requestMove(end: 'client' | 'server'): void {
    const { loop } = this.#options;
    const notify = (listener: StreamListener) => listener.onMoveRequested?.();
    if (end === 'server') {
      loop.after(0, 'turn', this.serverProcess, () => this.#guardServer(notify));
      return;
    }
    loop.after(0, 'turn', this.clientProcess, () => {
      this.#wasAskedToMove ||= !this.#isHalfClosed;
      this.#guardClient(notify);
    });
  }

  /** Accepts the stream on the server. */
  accept(
    process: SimProcess,
    limits: TransportLimits,
    makeListener: (stream: ServerStream) => StreamListener,
    onHandlerError: (error: Error) => void,
  ): void {
    this.serverProcess = process;
    this.#toServer.to = process;
    this.#toClient.from = process;
    this.#serverLimits = limits;
    this.#onHandlerError = onHandlerError;
    try {
      const listener = makeListener(this.server);
      if (this.#isServed) this.#serverListener = listener;
    } catch (error) {
      this.#failHandler(error);
      return;
    }
    if (this.#isServed) this.#toServer.open();
  }

  /**
   * Aborts the stream on the client, which is notified at once; the server after the link's delay.
   */
  leave(status: RpcStatus): void {
    if (this.#clientListener === undefined) return;
    this.#toServer.push({
      kind: 'end',
      status: local(StatusCode.CANCELLED, 'cancelled by the peer'),
    });
    this.#toServer.seal();
    this.#endClient(status);
  }

  /**
   * Drops the connection. Each end notices after its own delay (undefined: never). Messages in
   * flight may arrive until then; later ones do not.
   */
  lose(clientUs: number | undefined, serverUs: number | undefined, reason: string): void {
    this.connection.isLost = true;
    this.#toServer.seal();
    this.#toClient.seal();
    const status = { ...local(StatusCode.UNAVAILABLE, reason), cause: new Error(reason) };
    const { loop } = this.#options;
    if (clientUs !== undefined) {
      loop.after(clientUs, 'turn', this.clientProcess, () => this.#endClient(status));
    }
    if (serverUs !== undefined && this.serverProcess !== undefined) {
      loop.after(serverUs, 'turn', this.serverProcess, () => this.#loseServer(status));
    }
  }

  /** Ends the client's sending side. */
  halfClose(): void {
    if (this.#isHalfClosed || this.isClientOver) return;
    this.#isHalfClosed = true;
    this.#toServer.push({ kind: 'halfClose' });
  }

  /** Cancels the stream on the client, which is notified in a later event-loop tick. */
  cancel(): void {
    this.#isCancelled = true;
    this.#leaveLater(local(StatusCode.CANCELLED, 'cancelled by this end'));
  }

  /** Ends the stream on the server, whose listener gets no further events. */
  end(status: RpcStatus): void {
    this.#endServer(status);
    this.#serverListener = undefined;
  }

  #makeEnds(): SimStream['ends'] {
    return {
      client: {
        whenOver: (callback) => {
          if (this.isClientOver) callback();
          else this.#onClientOver.push(callback);
        },
        terminate: (status) => this.leave(status),
      },
      server: {
        whenOver: (callback) => {
          if (this.#isServed) this.#onServerOver.push(callback);
          else callback();
        },
        terminate: (status) => {
          this.#endServer(status);
          this.#notifyServerEnd(status);
        },
      },
    };
  }

  /** Returns false if the client should wait (back-pressure). */
  sendToServer(message: OutgoingMessage): boolean {
    if (this.#isHalfClosed || this.isClientOver) return true;
    const bytes = joined(message);
    const { maxOutboundMessageBytes } = this.#options.limits;
    const refusal = tooLarge(bytes.length, maxOutboundMessageBytes, 'sending ');
    if (refusal === undefined) return this.#send(this.#toServer, bytes);
    this.#isHalfClosed = true;
    this.#leaveLater(refusal);
    return true;
  }

  /** Returns false if the server should wait (back-pressure). */
  sendToClient(message: OutgoingMessage): boolean {
    if (!this.#isServed) return true;
    const bytes = joined(message);
    const refusal = tooLarge(bytes.length, this.#serverLimits.maxOutboundMessageBytes, 'sending ');
    if (refusal === undefined) return this.#send(this.#toClient, bytes);
    this.#endServer(refusal);
    this.#options.loop.after(0, 'turn', this.serverProcess, () => this.#notifyServerEnd(refusal));
    return true;
  }

  #send(pipe: SimPipe, bytes: Uint8Array): boolean {
    const { observeSent, path } = this.#options;
    const { from, to } = pipe;
    const isRequest = pipe === this.#toServer;
    if (isRequest) this.#firstRequest ??= bytes;
    const request = this.#firstRequest;
    if (from !== undefined && request !== undefined) {
      observeSent?.({ from, to, path, isRequest, bytes, request, stream: this });
    }
    return pipe.push({ kind: 'message', bytes });
  }

  /** Deferred to a later tick, so that the caller is not re-entered. */
  #leaveLater(status: RpcStatus): void {
    this.#toClient.stop();
    this.#options.loop.after(0, 'turn', this.clientProcess, () => this.leave(status));
  }

  #endClient(status: RpcStatus): void {
    const listener = this.#clientListener;
    if (listener === undefined) return;
    this.#clientListener = undefined;
    this.#deadline?.cancel();
    this.#toClient.stop();
    listener.onEnd(status);
    for (const callback of this.#onClientOver.splice(0)) callback();
  }

  /** Sends the final status from the server. */
  #endServer(status: RpcStatus): void {
    if (!this.#isServed) return;
    const { code, message, metadata } = status;
    this.#toClient.push({ kind: 'end', status: { code, message, metadata } });
    this.#stopServing();
  }

  #loseServer(status: RpcStatus): void {
    if (!this.#isServed) return;
    this.#stopServing();
    this.#notifyServerEnd(status);
  }

  #stopServing(): void {
    this.#isServed = false;
    this.#toServer.stop();
    for (const callback of this.#onServerOver.splice(0)) callback();
  }

  #notifyServerEnd(status: RpcStatus): void {
    const listener = this.#serverListener;
    this.#serverListener = undefined;
    listener?.onEnd(status);
  }

  #notifyObserver(item: PipeItem, isRequest: boolean, sentUs: number): void {
    const { observe, path } = this.#options;
    if (observe === undefined || item.kind !== 'message') return;
    const client = this.clientProcess.host;
    const server = this.serverProcess?.host ?? '';
    const [from, to] = isRequest ? [client, server] : [server, client];
    observe({ from, to, path, isRequest, bytes: item.bytes, sentUs });
  }

  #onServerItem(item: PipeItem): void {
    if (item.kind === 'halfClose') this.#guardServer((to) => to.onHalfClose?.());
    if (item.kind === 'end') this.#loseServer(item.status);
    if (item.kind !== 'message') return;
    const refusal = tooLarge(item.bytes.length, this.#serverLimits.maxInboundMessageBytes, '');
    if (refusal === undefined) {
      this.#guardServer((to) => to.onMessage(item.bytes));
      return;
    }
    this.#endServer(refusal);
    this.#notifyServerEnd(refusal);
  }

  #onClientItem(item: PipeItem): void {
    if (item.kind === 'end') this.#endClient(item.status);
    if (item.kind !== 'message') return;
    const { maxInboundMessageBytes } = this.#options.limits;
    const refusal = tooLarge(item.bytes.length, maxInboundMessageBytes, '');
    if (refusal === undefined) this.#guardClient((to) => to.onMessage(item.bytes));
    else this.leave(refusal);
  }

  #guardClient(callback: (listener: StreamListener) => void): void {
    if (this.#clientListener === undefined) return;
    try {
      callback(this.#clientListener);
    } catch (error) {
      const text = 'the listener of the stream failed';
      this.#leaveLater({ ...local(StatusCode.INTERNAL, text), cause: toError(error) });
    }
  }

  #guardServer(callback: (listener: StreamListener) => void): void {
    if (this.#serverListener === undefined) return;
    try {
      callback(this.#serverListener);
    } catch (error) {
      this.#failHandler(error);
    }
  }

  /** As in grpc-java, an exception in a handler ends its stream (spec: wire-grpc 4.5). */
  #failHandler(error: unknown): void {
    this.#onHandlerError?.(toError(error));
    const status = local(StatusCode.UNKNOWN, 'Application error processing RPC');
    this.#endServer(status);
    this.#notifyServerEnd(status);
  }
}
