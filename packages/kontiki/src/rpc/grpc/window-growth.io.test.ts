import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { test } from 'node:test';
import { eventually } from '../../testing/eventually.js';
import { TEST_LIMITS } from '../conformance/harness.test-support.js';
import type { ServerStream } from '../transport.js';
import { GrpcTransport } from './transport.js';

const KIB = 1_024;
const MESSAGE = new Uint8Array(16 * KIB);

/** Delays what a server sends, which includes its window updates. */
async function slowLinkTo(port: number) {
  const link = createServer((client) => {
    const server = connect(port, '127.0.0.1');
    client.pipe(server).on('data', (chunk) => setTimeout(() => client.write(chunk), 40));
    for (const socket of [client, server]) socket.on('error', () => undefined);
    client.on('close', () => server.destroy());
  });
  await once(link.listen(0, '127.0.0.1'), 'listening');
  return link;
}

/** The KiB that a sender can get to a stream that pauses after a long transfer: its window. */
async function windowKibOf(
  growsWindow: boolean,
  inboundMemoryBytes: number,
  { serverWindowKib, awaitedKib = 0 }: { serverWindowKib?: number; awaitedKib?: number } = {},
): Promise<number> {
  const limits = { ...TEST_LIMITS, flowControlWindowBytes: 64 * KIB, growsWindow };
  const transport = new GrpcTransport();
  const options = { host: '127.0.0.1', port: 0, tls: undefined, limits, inboundMemoryBytes };
  const server = transport.createServer(
    serverWindowKib === undefined
      ? options
      : {
          ...options,
          limits: { ...limits, flowControlWindowBytes: serverWindowKib * KIB },
          firstWindowBytes: 64 * KIB,
        },
  );
  let received = 0;
  const onMessage = (stream: ServerStream) => void (++received === 150 && stream.pause());
  server.addService({
    streams: { '/a/b': (own) => ({ onMessage: () => onMessage(own), onEnd: () => undefined }) },
    unary: { '/a/echo': (call) => call.reply(call.request) },
  });
  await server.listen();
  const link = await slowLinkTo(server.address.port);
  const target = `127.0.0.1:${(link.address() as AddressInfo).port}`;
  const channel = transport.createChannel(target, options);
  try {
    const stream = channel.openStream('/a/b', { onMessage: assert.fail, onEnd: () => undefined });
    for (let count = 0; count < 1_000; count++) stream.send(MESSAGE);
    await eventually('the pause', () => received === 150 || undefined);
    // Each reply on this connection follows the window updates that were sent before it.
    for (let round = 0; round < 2; round++) {
      await new Promise((onEnd) => {
        const echo = channel.openStream('/a/echo', { onMessage: () => undefined, onEnd });
        echo.send(new Uint8Array(1));
        echo.halfClose();
      });
    }
    const sentKib = () => ((1_000 - received) * MESSAGE.length - stream.bufferedBytes) / KIB;
    // The socket takes a large window only in several steps.
    await eventually(`${awaitedKib} KiB in flight`, () => sentKib() >= awaitedKib);
    return sentKib();
  } finally {
    channel.close(0);
    await server.close(0);
    link.close();
  }
}

test('a window grows on a link with a delay, as far as the memory limit allows', async () => {
  const [fixed, grown, limited] = await Promise.all([
    windowKibOf(false, 1 << 30),
    windowKibOf(true, 1 << 30),
    windowKibOf(true, 8 * 32 * KIB),
  ]);
  assert.ok(fixed <= 64, `${fixed} KiB`);
  assert.ok(grown > 96, `${grown} KiB`);
  assert.ok(limited <= 96, `${limited} KiB`);
});

test('a small first window grows to the given size at once, within the budget', async () => {
  // By doubling alone, the 2,400 KiB before the pause would not lead to such a window.
  const [grown, limited] = await Promise.all([
    windowKibOf(true, 1 << 30, { serverWindowKib: 8_192, awaitedKib: 4_097 }),
    windowKibOf(true, 8 * 256 * KIB, { serverWindowKib: 8_192 }),
  ]);
  assert.ok(grown > 4_096, `${grown} KiB`);
  assert.ok(limited <= 64 + 256, `${limited} KiB`);
});
