import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { FaultyNetwork } from './proxy.js';

/** An echo server behind a faulty network that treats this process as server n9. */
async function withEcho(body: (network: FaultyNetwork, port: number) => Promise<void>) {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.pipe(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const network = new FaultyNetwork((id) => (id === 'n9' ? process.pid : undefined));
  const port = await network.route('n0', (server.address() as { readonly port: number }).port);
  await network.route('n9', 1);
  try {
    await body(network, port);
  } finally {
    network.close();
    server.close();
  }
}

async function open(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  return socket;
}

async function echo(socket: Socket, text: string): Promise<string> {
  socket.write(text);
  const [answer] = (await once(socket, 'data')) as [Buffer];
  return answer.toString();
}

test('bytes pass through, and arrive late on slow links', () =>
  withEcho(async (network, port) => {
    const socket = await open(port);
    assert.equal(await echo(socket, 'a'), 'a');
    const end = network.disturb({ to: 'n0', delayMs: 60 });
    const startMs = performance.now();
    assert.equal(await echo(socket, 'b'), 'b');
    assert.ok(performance.now() - startMs >= 100, 'both ways were slow');
    end();
    assert.equal(await echo(socket, 'c'), 'c');
    socket.destroy();
  }));

test('a connection that lost bytes is closed', () =>
  withEcho(async (network, port) => {
    const socket = await open(port);
    socket.on('error', () => undefined);
    await echo(socket, 'a');
    const end = network.disturb({ to: 'n0', drops: 'replies' });
    let heard = '';
    socket.on('data', (chunk) => {
      heard += chunk.toString();
    });
    socket.write('lost');
    const other = await open(port);
    other.on('error', () => undefined);
    const closed = new Promise((resolve) => socket.once('close', resolve));
    end();
    await closed;
    assert.equal(heard, '');
    const next = await open(port);
    assert.equal(await echo(next, 'b'), 'b');
    next.destroy();
  }));

const isLinux = process.platform === 'linux';
test('connections are identified by the process that opened them', { skip: !isLinux }, () =>
  withEcho(async (network, port) => {
    const socket = await open(port);
    socket.on('error', () => undefined);
    await echo(socket, 'a');
    network.reset({ from: 'n0' });
    assert.equal(await echo(socket, 'b'), 'b');
    const closed = new Promise((resolve) => socket.once('close', resolve));
    network.reset({ from: 'n9' });
    await closed;
  }),
);
