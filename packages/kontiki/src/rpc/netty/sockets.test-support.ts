import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { decodeClientRequest, encodeClientRequest } from '../../proto/wire/index.js';
import type { ClientRequestMessage } from '../../proto/wire/types.js';
import { nodeRuntime } from '../../runtime/index.js';
import { eventually } from '../../testing/eventually.js';
import { TEST_LIMITS } from '../conformance/harness.test-support.js';
import { joined } from '../memory/stream.js';
import type {
  RpcChannel,
  RpcStatus,
  ServerOptions,
  ServiceDefinition,
  TransportLimits,
} from '../transport.js';
import { decodeEnvelope, type Envelope, encodeFrame } from './envelope.js';
import { FrameReader } from './frame-reader.js';
import { LazyNettyTransport } from './lazy-transport.js';
import { envelopeOf } from './vectors.test-support.js';

const HOST = '127.0.0.1';
const LIMITS = { ...TEST_LIMITS, keepaliveTimeoutMs: 600_000, connectTimeoutMs: 60_000 };

/** One end of a connection that a test drives frame by frame, as Ratis would. */
export class RawPeer {
  readonly received: Envelope[] = [];
  readonly socket: Socket;
  readonly closed: Promise<void>;

  constructor(socket: Socket) {
    const reader = new FrameReader(Number.POSITIVE_INFINITY);
    this.socket = socket;
    this.closed = new Promise((resolve) => socket.on('close', () => resolve()));
    socket.on('error', () => undefined); // a reset also closes it
    socket.on('data', (chunk: Buffer) => {
      reader.push(chunk);
      for (let frame = reader.next(); frame instanceof Uint8Array; frame = reader.next()) {
        this.received.push(decodeEnvelope(frame));
      }
    });
  }

  send(field: number, message: Uint8Array): void {
    this.socket.write(joined(encodeFrame({ correlationId: 0, field, message })));
  }

  async frames(count: number): Promise<Envelope[]> {
    await eventually(`${count} frames`, () => this.received.length >= count);
    return this.received;
  }
}

/** An unordered write with call id 21, unless `changes` say otherwise. */
export function clientRequest(changes: Partial<ClientRequestMessage> = {}): Uint8Array {
  const write = decodeClientRequest(envelopeOf('client-write').message);
  return encodeClientRequest({ ...write, seqNum: undefined, isFirst: false, ...changes });
}

export function openChannel(t: TestContext, port: number, limits: Partial<TransportLimits> = {}) {
  const transport = new LazyNettyTransport({ runtime: nodeRuntime() });
  const options = { tls: undefined, limits: { ...LIMITS, ...limits } };
  const channel = transport.createChannel(`${HOST}:${port}`, options);
  t.after(() => new Promise<void>((resolve) => channel.close(0, resolve)));
  return channel;
}

export function openStream(channel: RpcChannel, path: string, timeoutMs?: number) {
  const replies: Uint8Array[] = [];
  let onEnd: (status: RpcStatus) => void = () => undefined;
  const ended = new Promise<RpcStatus>((resolve) => {
    onEnd = resolve;
  });
  const listener = { onMessage: (reply: Uint8Array) => void replies.push(reply), onEnd };
  const stream = channel.openStream(path, listener, timeoutMs === undefined ? {} : { timeoutMs });
  return { stream, replies, ended };
}

export async function startServer(
  t: TestContext,
  service: ServiceDefinition,
  options: Partial<ServerOptions> = {},
) {
  const warnings: string[] = [];
  const log = (level: string, text: string) => void (level === 'warn' && warnings.push(text));
  const logger = { isEnabled: () => true, log };
  const server = new LazyNettyTransport({ runtime: nodeRuntime(), logger }).createServer({
    ...{ host: HOST, port: 0, tls: undefined, limits: LIMITS },
    ...options,
  });
  server.addService(service);
  await server.listen();
  t.after(() => server.close(0));
  const { port } = server.address;
  return { port, warnings, connect: () => new RawPeer(connect(port, HOST)) };
}

/** A listener that only records; `peer(n)` waits for its connection number `n`. */
export async function startRawServer(t: TestContext) {
  const peers: RawPeer[] = [];
  const server = createServer((socket) => void peers.push(new RawPeer(socket)));
  await once(server.listen(0, HOST), 'listening');
  t.after(() => {
    for (const { socket } of peers) socket.destroy();
    server.close();
  });
  const peer = async (n: number) => {
    await eventually(`connection ${n}`, () => peers.length > n);
    return peers[n] ?? assert.fail();
  };
  return { port: (server.address() as AddressInfo).port, peer };
}
