import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Exchange } from './exchange.js';

const KIB = 1024;
const IDLE_MS = 1000;

/** A request whose head has arrived, with a clock that only `passTime` moves. */
async function request(length: number) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(`PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: ${length}\r\n\r\n`);
  const [message, response] = await once(server, 'request');
  const due = new Map<() => void, number>();
  let nowMs = 0;
  const exchange = new Exchange('1', message, response, false, {
    clock: { nowMs: () => nowMs },
    timers: {
      schedule(delayMs, callback) {
        due.set(callback, nowMs + delayMs);
        return { cancel: () => void due.delete(callback) };
      },
    },
    settings: { idleTimeoutMs: IDLE_MS, lingerMs: 0 },
    endsConnection: () => false,
  });
  return {
    exchange,
    socket,
    /** Resolves when the exchange has passed the bytes on. */
    async send(count: number): Promise<void> {
      const expected = exchange.bytesIn + count;
      socket.write(Buffer.alloc(count));
      while (exchange.bytesIn < expected) await setImmediate();
    },
    async passTime(ms: number): Promise<void> {
      nowMs += ms;
      for (const [callback, atMs] of [...due]) if (atMs <= nowMs) callback();
      await setImmediate();
    },
    [Symbol.dispose](): void {
      socket.destroy();
      server.close().closeAllConnections();
    },
  };
}

test('reads and flows can alternate, and lose no byte', async () => {
  const body = randomBytes(2048 * KIB + 1);
  using put = await request(body.length);
  put.socket.write(body);
  const parts: Buffer[] = [];
  const take = (bytes: Buffer): boolean => parts.push(Buffer.from(bytes)) % 4 !== 0;
  do parts.push((await put.exchange.read()) ?? Buffer.alloc(0));
  while (await put.exchange.flow(take));
  assert.ok(Buffer.concat(parts).equals(body));
  assert.equal(await put.exchange.flow(take), false);
});

test('a flow times out exactly one idle limit after the last 16 KiB', async () => {
  using put = await request(1024 * KIB);
  let code: string | undefined;
  put.exchange
    .flow(() => true)
    .catch((error) => {
      code = error.code;
    });
  for (const kib of [16, 16, 16, 1]) {
    await put.passTime(IDLE_MS - 1);
    assert.equal(code, undefined);
    await put.send(kib * KIB);
  }
  await put.passTime(1);
  assert.equal(code, 'RequestTimeout');
});

test('a flow fails when its client leaves, and with what its consumer throws', async () => {
  using left = await request(KIB);
  const ended = left.exchange.flow(() => true);
  await left.send(1);
  left.socket.destroy();
  await assert.rejects(ended, { code: 'IncompleteBody' });

  using refused = await request(KIB);
  const refusal = new Error('too large');
  const flow = refused.exchange.flow(() => {
    throw refusal;
  });
  refused.socket.write('x');
  await assert.rejects(flow, refusal);
});

test('a flush is complete only if the kernel has taken all that was offered', async () => {
  using get = await request(0);
  const { exchange, socket } = get;
  socket.pause();
  exchange.begin(200, [], 1024 * 1024 * KIB);
  assert.equal(exchange.offer(Buffer.alloc(KIB)), true);
  assert.equal(exchange.flush(), true);
  const slice = Buffer.alloc(1024 * KIB);
  let slices = 0;
  do exchange.offer(slice);
  while (exchange.flush() && ++slices < 256);
  assert.ok(slices < 256, 'a client that reads nothing cannot take 256 MiB');
});

test('a flush is not complete after the connection has broken', async () => {
  using get = await request(0);
  get.exchange.begin(200, [], KIB);
  get.exchange.abort();
  assert.equal(get.exchange.flush(), false);
});
