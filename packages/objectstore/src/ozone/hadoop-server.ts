/** Serves the OM's protocol over Hadoop RPC, the default transport of Ozone's clients. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { Logger, Runtime } from 'kontiki';
import {
  RpcResponseHeaderProto_RpcErrorCodeProto as ErrorCode,
  RpcResponseHeaderProto_RpcStatusProto as RpcStatus,
} from '../proto/gen/hadoop_rpc_pb.js';
import { type Fault, type Frame, FrameReader, responseFrame } from './hadoop-frames.js';
import type { RemoteException, Submit } from './service.js';
import type { OzoneSettings } from './settings.js';

const PROTOCOL = 'org.apache.hadoop.ozone.om.protocol.OzoneManagerProtocol';
const METHOD = 'submitRequest';
/** Ozone's copy of Hadoop's RPC classes. */
const EXCEPTIONS = 'org.apache.hadoop.ipc_';
const CLIENT_ID_BYTES = 16;
const MAX_NAME_LENGTH = 256;
const NO_CALL_ID = 0xffff_ffff;
/** A connection may always buffer this much, so that large requests cannot shut out small ones. */
const RESERVED_BYTES = 16 * 1024;

export interface HadoopServerOptions {
  readonly submit: Submit;
  readonly settings: OzoneSettings;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export class HadoopServer {
  readonly #options: HadoopServerOptions;
  readonly #server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  readonly #connections = new Set<Connection>();
  readonly #memory = { usedBytes: 0 };

  constructor(options: HadoopServerOptions) {
    this.#options = options;
    this.#server.maxConnections = options.settings.maxConnections;
  }

  /** Resolves to the port. */
  async listen(host: string, port: number): Promise<number> {
    await once(this.#server.listen({ host, port }), 'listening');
    this.#server.on('error', (error) => {
      this.#options.logger.log('warn', `a connection was not accepted: ${error.message}`);
    });
    return (this.#server.address() as AddressInfo).port;
  }

  async close(): Promise<void> {
    const { runtime, settings } = this.#options;
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const connection of this.#connections) connection.finish();
    const timer = runtime.timers.schedule(settings.closeGraceMs, () => {
      for (const connection of this.#connections) connection.destroy();
    });
    await closed;
    timer.cancel();
  }

  #accept(socket: Socket): void {
    const connection = new Connection(socket, this.#options, this.#memory);
    this.#connections.add(connection);
    socket.once('close', () => this.#connections.delete(connection));
  }
}

class Connection {
  readonly #socket: Socket;
  readonly #options: HadoopServerOptions;
  /** Shared by the server's connections. */
  readonly #memory: { usedBytes: number };
  readonly #reader: FrameReader;
  #countedBytes = 0;
  #user: string | undefined;
  #calls = 0;
  #isFinishing = false;
  #activeMs: number;
  #idleTimer: { cancel(): void };

  constructor(socket: Socket, options: HadoopServerOptions, memory: { usedBytes: number }) {
    this.#socket = socket;
    this.#options = options;
    this.#memory = memory;
    this.#reader = new FrameReader(options.settings.maxRequestBytes);
    this.#activeMs = options.runtime.clock.nowMs();
    this.#idleTimer = this.#watch(options.settings.idleTimeoutMs);
    socket.on('data', (chunk: Buffer) => {
      if (this.#isFinishing) return;
      this.#reader.push(chunk);
      this.#advance();
    });
    socket.on('drain', () => this.#advance());
    socket.on('error', (error) => options.logger.log('debug', `connection lost: ${error.message}`));
    socket.once('close', () => {
      this.#isFinishing = true;
      this.#idleTimer.cancel();
      this.#count(0);
    });
  }

  /** A client that repeats a call on another connection gets the result that the OM has stored. */
  get isGone(): boolean {
    return !this.#socket.writable;
  }

  /** Takes no more calls, and closes when those in flight are answered. */
  finish(): void {
    this.#isFinishing = true;
    if (this.#calls === 0) this.#socket.destroySoon();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #watch(delayMs: number): { cancel(): void } {
    const { runtime, settings } = this.#options;
    return runtime.timers.schedule(delayMs, () => {
      const idleMs = this.#calls > 0 ? 0 : runtime.clock.nowMs() - this.#activeMs;
      if (idleMs >= settings.idleTimeoutMs) this.destroy();
      else this.#idleTimer = this.#watch(settings.idleTimeoutMs - idleMs);
    });
  }

  /** Serves the buffered frames, as far as the client reads its replies. */
  #advance(): void {
    const { maxCallsPerConnection, maxBufferedBytes } = this.#options.settings;
    const isFull = () => this.#calls >= maxCallsPerConnection || this.#socket.writableNeedDrain;
    while (!this.#isFinishing && !isFull()) {
      const frame = this.#reader.next();
      if (frame === undefined) break;
      this.#activeMs = this.#options.runtime.clock.nowMs();
      if (frame.kind === 'fault') this.#refuse(frame);
      else if (frame.kind === 'context') this.#user = frame.user?.slice(0, MAX_NAME_LENGTH);
      else if (frame.kind === 'call') void this.#serve(frame);
    }
    if (this.#isFinishing) {
      this.finish();
      return;
    }
    this.#count(this.#reader.bufferedBytes);
    if (this.#countedBytes > RESERVED_BYTES && this.#memory.usedBytes > maxBufferedBytes) {
      // The client takes a lost connection as a reason to retry.
      this.destroy();
    } else if (isFull()) this.#socket.pause();
    else this.#socket.resume();
  }

  #count(bytes: number): void {
    this.#memory.usedBytes += bytes - this.#countedBytes;
    this.#countedBytes = bytes;
  }

  #refuse({ code, message }: Fault): void {
    this.#options.logger.log('debug', `refused ${this.#socket.remoteAddress}: ${message}`);
    const exception = { exceptionClassName: `${EXCEPTIONS}.RpcServerException`, errorMsg: message };
    const header = { callId: NO_CALL_ID, status: RpcStatus.FATAL, errorDetail: code };
    this.#socket.write(responseFrame({ ...header, ...exception }));
    this.#isFinishing = true;
  }

  async #serve(frame: Extract<Frame, { kind: 'call' }>): Promise<void> {
    const { callId, clientId, retryCount } = frame.header;
    const hasId = clientId.length === CLIENT_ID_BYTES;
    const id = hasId ? `${Buffer.from(clientId).toString('base64url')}.${callId}` : undefined;
    this.#calls++;
    const result: Uint8Array | (RemoteException & { code?: ErrorCode }) = await (wrongTarget(
      frame,
    ) ??
      this.#options.submit(frame.request, {
        requester: this,
        user: this.#user,
        address: this.#socket.remoteAddress,
        callId: id,
      }));
    this.#calls--;
    this.#activeMs = this.#options.runtime.clock.nowMs();
    if (this.isGone) return;
    const echo = { callId, retryCount, ...(hasId && { clientId }) };
    this.#socket.write(
      result instanceof Uint8Array
        ? responseFrame({ ...echo, status: RpcStatus.SUCCESS }, result)
        : responseFrame({
            ...echo,
            status: RpcStatus.ERROR,
            errorDetail: result.code ?? ErrorCode.ERROR_APPLICATION,
            exceptionClassName: result.className,
            errorMsg: result.message,
          }),
    );
    this.#advance();
  }
}

function wrongTarget({ protocol, method }: { protocol: string; method: string }) {
  if (protocol === PROTOCOL && method === METHOD) return undefined;
  const [what, name, code] =
    protocol === PROTOCOL
      ? ['Method', method, ErrorCode.ERROR_NO_SUCH_METHOD]
      : ['Protocol', protocol, ErrorCode.ERROR_NO_SUCH_PROTOCOL];
  const quoted = JSON.stringify(name.slice(0, MAX_NAME_LENGTH));
  return {
    className: `${EXCEPTIONS}.RpcNoSuch${what}Exception`,
    message: `this store does not support the ${what.toLowerCase()} ${quoted}`,
    code,
  };
}
