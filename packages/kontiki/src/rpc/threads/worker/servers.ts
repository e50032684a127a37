import type { Socket } from 'node:net';
import { toError } from '../../../common/errors.js';
import type { GrpcServer } from '../../grpc/server.js';
import { INBOUND_MEMORY_BYTES } from '../../grpc/server-connections.js';
import { GrpcServerStream } from '../../grpc/server-stream.js';
import type { ServerOptions, ServerStream, StreamListener } from '../../transport.js';
import type { Outbox } from '../outbox.js';
import { packError } from '../packed-errors.js';
import {
  FromThread,
  type FromThreadRecord,
  type ListenOptions,
  ToThread,
  type ToThreadRecord,
} from '../protocol.js';
import { copyListeningSocket } from './socket-copy.js';
import type { AheadBudget } from './socket-stream.js';
import type { SocketStreams } from './socket-streams.js';

interface Server {
  readonly grpc: GrpcServer;
  readonly options: ServerOptions;
  readonly ahead: AheadBudget;
  /** Never rejects. */
  opening?: Promise<void>;
  isRetiring?: boolean;
}

type CreateServer = (id: number, options: ServerOptions) => GrpcServer;

/** The servers of the thread. */
export class ThreadServers {
  readonly #create: CreateServer;
  readonly #streams: SocketStreams;
  readonly #outbox: Outbox<FromThreadRecord>;
  readonly #servers = new Map<number, Server>();

  constructor(create: CreateServer, streams: SocketStreams, outbox: Outbox<FromThreadRecord>) {
    this.#create = create;
    this.#streams = streams;
    this.#outbox = outbox;
  }

  execute(record: ToThreadRecord): void {
    switch (record[0]) {
      case ToThread.SERVER: {
        const [, id, options] = record;
        const grpc = this.#create(id, options);
        const limitBytes = (options.inboundMemoryBytes ?? INBOUND_MEMORY_BYTES) / 4;
        this.#servers.set(id, { grpc, options, ahead: { limitBytes, usedBytes: 0 } });
        break;
      }
      case ToThread.METHODS:
        this.#addMethods(record[1], record[2], record[3]);
        break;
      case ToThread.LISTEN: {
        const server = this.#servers.get(record[1]);
        if (server !== undefined) server.opening = this.#listen(record[1], server.grpc, record[2]);
        break;
      }
      case ToThread.ADOPT:
        this.#adopt(record[1], record[2], record[3]);
        break;
      case ToThread.SERVER_TLS:
        this.#servers.get(record[1])?.grpc.updateTls(record[2]);
        break;
      case ToThread.REQUEST_MOVE:
        this.#servers.get(record[1])?.grpc.requestMove(record[2]);
        break;
      case ToThread.RETIRE_SERVER: {
        const server = this.#servers.get(record[1]);
        if (server !== undefined) server.isRetiring = true;
        server?.grpc.stopAccepting();
        break;
      }
      case ToThread.REPORT_LOAD:
        for (const [id, server] of this.#servers) this.#report(id, server);
        break;
      case ToThread.CLOSE_SERVER:
        void this.#close(record[1], record[2]);
        break;
      default:
    }
  }

  abort(): void {
    for (const { grpc } of this.#servers.values()) grpc.abort();
  }

  /** A retiring server repeats its request, which ends the idle streams of Ratis' clients. */
  #report(id: number, { grpc, isRetiring }: Server): void {
    this.#outbox.add([FromThread.SERVER_TRAFFIC, id, grpc.traffic]);
    if (isRetiring !== true) return;
    if (grpc.socketCount > 0) grpc.requestMove();
    else void this.#close(id, 0);
  }

  #addMethods(id: number, paths: readonly string[], areCalls: boolean): void {
    const server = this.#servers.get(id);
    if (server === undefined) return;
    const handler = (path: string) => (stream: ServerStream) =>
      this.#accept(id, server, path, stream, areCalls);
    server.grpc.addService({
      streams: Object.fromEntries(paths.map((path) => [path, handler(path)])),
    });
  }

  #accept(
    server: number,
    { options, ahead }: Server,
    path: string,
    stream: ServerStream,
    isCall: boolean,
  ): StreamListener {
    const half = this.#streams.accept(options.limits);
    half.attachServer(stream, isCall ? undefined : ahead);
    const timeoutMs = stream instanceof GrpcServerStream ? stream.timeoutMs : undefined;
    const accepted = { path, peer: stream.peer, timeoutMs };
    this.#outbox.add([FromThread.ACCEPTED, half.id, server, accepted]);
    return half;
  }

  #adopt(id: number, socket: Socket, address: string): void {
    socket.once('close', () => this.#outbox.add([FromThread.CONNECTION_CLOSED, id, address]));
    const server = this.#servers.get(id);
    if (server === undefined) socket.destroy();
    else server.grpc.adopt(socket);
  }

  async #listen(id: number, grpc: GrpcServer, options: ListenOptions): Promise<void> {
    const { port, accepting, descriptor } = options;
    if (accepting === 'handOver') {
      this.#outbox.add([FromThread.LISTENING, id, { host: '', port, descriptor: undefined }]);
      return;
    }
    try {
      if (descriptor === undefined) await grpc.listen({ port, shared: accepting === 'sharedPort' });
      else await copyListeningSocket(descriptor, port, (socket) => grpc.listen({ port, socket }));
      const own = accepting === 'sharedSocket' ? grpc.descriptor : undefined;
      this.#outbox.add([FromThread.LISTENING, id, { ...grpc.address, descriptor: own }]);
    } catch (error) {
      // The main thread builds the error message and needs the system's error for it.
      const { cause } = toError(error);
      this.#outbox.add([FromThread.LISTEN_FAILED, id, packError(toError(cause ?? error))]);
    }
  }

  async #close(id: number, graceMs: number): Promise<void> {
    const server = this.#servers.get(id);
    await server?.opening; // a socket that is being copied would listen afterwards
    await server?.grpc.close(graceMs);
    if (this.#servers.delete(id)) this.#outbox.add([FromThread.SERVER_CLOSED, id]);
  }
}
