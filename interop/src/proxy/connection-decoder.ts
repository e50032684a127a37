import type { ConnectionEvent, Exchange, NewEvent, Side } from './exchange.js';
import { HpackDecoder } from './hpack-decoder.js';
import { FLAG_ACK, type Frame, FrameReader, FrameType } from './http2-frames.js';
import { decodeMessage, METHODS, type Method } from './messages.js';

const GRPC_HEAD_BYTES = 5;

/** Where the decoder writes what it has seen. */
export interface Recording {
  /** The current phase of the script. */
  readonly phase: string;
  opened(exchange: Exchange): void;
  connectionEvent(event: ConnectionEvent): void;
}

interface OpenStream {
  readonly exchange: Exchange;
  readonly method: Method;
  /** Bytes of a message that is not complete, for each side. */
  readonly rest: Record<Side, Buffer>;
}

/** Decodes both directions of a connection: HTTP/2, gRPC, the messages. */
export class ConnectionDecoder {
  readonly #recording: Recording;
  readonly #connection: number;
  readonly #server: string;
  readonly #frames: Record<Side, FrameReader> = {
    client: new FrameReader(true),
    server: new FrameReader(false),
  };
  readonly #headers: Record<Side, HpackDecoder> = {
    client: new HpackDecoder(),
    server: new HpackDecoder(),
  };
  readonly #streams = new Map<number, OpenStream>();

  constructor(recording: Recording, connection: number, server: string) {
    this.#recording = recording;
    this.#connection = connection;
    this.#server = server;
  }

  /** Throws when the bytes are not what a peer may send. */
  push(side: Side, chunk: Buffer): void {
    for (const frame of this.#frames[side].push(chunk)) this.#onFrame(side, frame);
  }

  #onFrame(side: Side, frame: Frame): void {
    switch (frame.type) {
      case FrameType.HEADERS:
        this.#onHeaders(side, frame);
        break;
      case FrameType.DATA:
        this.#onData(side, frame);
        break;
      case FrameType.RST_STREAM:
        this.#record(frame.stream, { kind: 'reset', side, code: frame.payload.readUInt32BE(0) });
        break;
      case FrameType.SETTINGS:
        if ((frame.flags & FLAG_ACK) === 0) this.#onSettings(side, frame.payload);
        break;
      case FrameType.GOAWAY:
        this.#onConnectionEvent(side, 'goaway', {
          code: frame.payload.readUInt32BE(4),
          text: frame.payload.toString('utf8', 8),
        });
        break;
      case FrameType.PUSH_PROMISE:
        throw new Error('HTTP/2: nothing is pushed in gRPC');
      default:
        break;
    }
  }

  #onSettings(side: Side, payload: Buffer): void {
    const settings: [string, number][] = [];
    for (let at = 0; at < payload.length; at += 6) {
      settings.push([String(payload.readUInt16BE(at)), payload.readUInt32BE(at + 2)]);
    }
    this.#onConnectionEvent(side, 'settings', Object.fromEntries(settings));
  }

  #onConnectionEvent(
    side: Side,
    kind: ConnectionEvent['kind'],
    value: ConnectionEvent['value'],
  ): void {
    const connection = this.#connection;
    this.#recording.connectionEvent({ connection, server: this.#server, side, kind, value });
  }

  #onHeaders(side: Side, frame: Frame): void {
    const headers = this.#headers[side].decode(frame.payload);
    if (!this.#streams.has(frame.stream)) this.#open(side, frame.stream, headers);
    this.#record(frame.stream, { kind: 'headers', side, headers });
    if (frame.endStream) this.#record(frame.stream, { kind: 'end', side });
  }

  #open(side: Side, stream: number, headers: ReturnType<HpackDecoder['decode']>): void {
    const path = headers.find(([name]) => name === ':path')?.[1] ?? '';
    const method = METHODS.get(path);
    if (side !== 'client' || method === undefined) {
      throw new Error(`no call of the protocol: ${path} from the ${side}`);
    }
    const exchange: Exchange = {
      connection: this.#connection,
      stream,
      server: this.#server,
      method: method.name,
      events: [],
    };
    const rest = { client: Buffer.alloc(0), server: Buffer.alloc(0) };
    this.#streams.set(stream, { exchange, method, rest });
    this.#recording.opened(exchange);
  }

  #onData(side: Side, frame: Frame): void {
    const open = this.#stream(frame.stream);
    let rest = Buffer.concat([open.rest[side], frame.payload]);
    while (rest.length >= GRPC_HEAD_BYTES) {
      const end = GRPC_HEAD_BYTES + rest.readUInt32BE(1);
      if (rest.length < end) break;
      const schema = side === 'client' ? open.method.input : open.method.output;
      const isCompressed = rest.readUInt8(0) !== 0;
      const body = rest.subarray(GRPC_HEAD_BYTES, end);
      this.#record(frame.stream, {
        kind: 'message',
        side,
        isCompressed,
        ...decodeMessage(schema, body),
      });
      rest = rest.subarray(end);
    }
    open.rest[side] = rest;
    if (!frame.endStream) return;
    if (rest.length > 0) throw new Error('gRPC: the stream ends within a message');
    this.#record(frame.stream, { kind: 'end', side });
  }

  #stream(stream: number): OpenStream {
    const open = this.#streams.get(stream);
    if (open === undefined) throw new Error(`HTTP/2: there is no stream ${stream}`);
    return open;
  }

  #record(stream: number, event: NewEvent): void {
    const { phase } = this.#recording;
    this.#stream(stream).exchange.events.push({ ...event, phase });
  }
}
