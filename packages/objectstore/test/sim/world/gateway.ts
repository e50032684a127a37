/** Carries S3 requests to a node's gateway, in place of Node's HTTP server and its threads. */
import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import type { SimProcess } from 'kontiki/internal/simulator';
import { Exchange } from '#src/s3/http/exchange.js';
import { parseRequest } from '#src/s3/http/request.js';
import type { S3Platform } from '#src/s3/index.js';
import { INPUTS } from '#src/s3/inputs.js';
import { isStsRequest } from '#src/s3/operations/sts.js';
import { routeOf } from '#src/s3/routes.js';
import type { Run } from '../run.js';
import type { Machine } from './machine.js';
import type { SimThread } from './threads.js';

export interface HttpRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  /** The body arrives in slices of this size. Default: at once. */
  readonly sliceBytes?: number | undefined;
}

export interface HttpResponse {
  readonly status: number;
  /** By lower-case name. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Buffer;
}

/** Serves a request. With no response, the connection broke. */
export type Gateway = (request: HttpRequest, done: (response?: HttpResponse) => void) => void;

class Socket extends EventEmitter {
  destroyed = false;

  // A body arrives with its head, so there is nothing left to hold back.
  readonly pause = (): this => this;
  readonly resume = (): this => this;

  destroy(): void {
    this.destroyed = true;
    this.emit('close');
  }
}

function messageOf(request: HttpRequest, socket: Socket): IncomingMessage {
  const { method, url, headers, body, sliceBytes = body.length } = request;
  // In object mode, a read does not join the slices.
  const message = new Readable({ read: () => undefined, objectMode: sliceBytes < body.length });
  for (let at = 0; at < body.length; at += sliceBytes) {
    message.push(Buffer.from(body.subarray(at, at + sliceBytes)));
  }
  message.push(null);
  const rawHeaders = Object.entries(headers).flat();
  const head = { method, url, headers, rawHeaders, socket, complete: true };
  return Object.assign(message, head) as unknown as IncomingMessage;
}

function responseOf(done: (response: HttpResponse) => void): ServerResponse {
  const headers = new Map<string, string>();
  const chunks: Buffer[] = [];
  let status = 0;
  const response = Object.assign(new EventEmitter(), {
    writableLength: 0,
    flushHeaders: () => undefined,
    writeHead(code: number, all: readonly string[]) {
      status = code;
      for (let at = 0; at < all.length; at += 2) headers.set(all[at]!.toLowerCase(), all[at + 1]!);
    },
    write(bytes: Uint8Array, onSent?: () => void) {
      chunks.push(Buffer.from(bytes));
      onSent?.();
      return true;
    },
    end(bytes?: Uint8Array) {
      if (bytes !== undefined) chunks.push(Buffer.from(bytes));
      response.emit('finish');
      done({ status, headers, body: Buffer.concat(chunks) });
    },
  });
  return response as unknown as ServerResponse;
}

/** Every operation of the gateway. Only the last two have no row in its table of inputs. */
export const S3_OPERATIONS: readonly string[] = [...Object.keys(INPUTS), 'Preflight', 'Sts'];

/** The operation that the gateway takes a request for. */
function operationOf(message: IncomingMessage): string {
  const request = parseRequest(message, []);
  return isStsRequest(request) ? 'Sts' : routeOf(request).name;
}

/** For the gateway of the main thread, or of another. */
export function s3PlatformOf(run: Run, machine: Machine, thread?: SimThread): S3Platform {
  return {
    async listen({ port, settings, runtime: { clock, timers }, serve }) {
      const context = { settings, clock, timers, endsConnection: () => false };
      const open = new Set<Socket>();
      let lastId = 0;
      let isListening = true;
      const gateway: Gateway = (request, done) => {
        const socket = new Socket().once('close', () => done());
        open.add(socket);
        const [message, response] = [messageOf(request, socket), responseOf(done)];
        run.reach(`S3: ${operationOf(message)}`);
        const exchange = new Exchange(`${++lastId}`, message, response, false, context);
        const begin = (): void => void serve(exchange).then(() => open.delete(socket));
        if (thread === undefined) begin();
        else timers.defer(begin);
      };
      const setAccepting = async (isAccepting: boolean): Promise<void> => {
        if (isAccepting && isListening) machine.gateways.add(gateway);
        else machine.gateways.delete(gateway);
      };
      const stopListening = (): void => {
        isListening = false;
        machine.gateways.delete(gateway);
      };
      const abort = (): void => {
        stopListening();
        for (const socket of open) socket.destroy();
      };
      thread?.closers.push(() => {
        stopListening();
        // Only the clients may notice: a thread that has ended runs no listener.
        for (const socket of open) socket.listeners('close')[0]?.();
      });
      machine.gateways.add(gateway);
      return {
        port,
        connections: 0,
        descriptor: () => 0,
        adopt: () => undefined,
        shed: () => undefined,
        updateTls: () => undefined,
        setAccepting,
        stopListening,
        abort,
        close: async () => abort(),
      };
    },
  };
}

/** Rejects if the connection breaks, or no response comes in time. */
export function sendHttp(
  { world: { loop, network } }: Run,
  { client, server, timeoutMs }: { client: SimProcess; server: Machine; timeoutMs: number },
  request: HttpRequest,
): Promise<HttpResponse> {
  const carry = (from: string, to: SimProcess | undefined, arrive: () => void): void => {
    if (to === undefined) return;
    const link = network.link(from, to.host);
    if (!link.isCut) loop.after(link.drawDelayUs(), 'message', to, arrive);
  };
  return new Promise((resolve, reject) => {
    const timer = client.timers.schedule(timeoutMs, () => reject(new Error('no response')));
    const done = (response?: HttpResponse): void =>
      carry(server.host, client, () => {
        timer.cancel();
        if (response === undefined) reject(new Error('the connection broke'));
        else resolve(response);
      });
    if (server.process === undefined) done();
    carry(client.host, server.process, () => {
      const all = [...server.gateways];
      const gateway = all.length > 1 ? client.random.pick(all) : all[0];
      if (gateway === undefined) done();
      else gateway(request, done);
    });
  });
}
