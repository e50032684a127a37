import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import {
  type ProbeLimits,
  type ProbeRequest,
  type ProbeResponse,
  ProbeServer,
} from './probe-server.js';

const LIMITS = { connectionsMax: 2, requestTimeoutMs: 60_000, lifetimeMs: 60_000 };
const REQUEST = 'GET /x?y HTTP/1.1\r\nHost: a\r\n\r\n';

type Answer = (request: ProbeRequest) => Promise<ProbeResponse>;

const here = async ({ path }: ProbeRequest) => ({ status: 200, type: 'text/plain', body: path });

/** Starts a server with these limits. Returns a function that connects and sends a text. */
async function serve(t: TestContext, limits: Partial<ProbeLimits>, answer: Answer = here) {
  const server = new ProbeServer(answer, { ...LIMITS, ...limits });
  server.net.listen(0, '127.0.0.1');
  await once(server.net, 'listening');
  t.after(() => server.close());
  return async (text: string): Promise<Socket> => {
    const accepted = once(server.net, 'connection');
    const socket = connect((server.net.address() as AddressInfo).port, '127.0.0.1');
    socket.on('error', () => undefined);
    await accepted;
    socket.write(text);
    return socket;
  };
}

/** Resolves when the connection closes, even after an error. */
function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    socket.once('close', () => resolve());
  });
}

/** Reads until the connection ends. */
async function textOf(socket: Socket): Promise<string> {
  let text = '';
  socket.on('data', (data: Buffer) => {
    text += data.toString();
  });
  await closed(socket);
  return text;
}

test('a request is served however it is fragmented', async (t) => {
  const open = await serve(t, {});
  const socket = await open(REQUEST.slice(0, 9));
  socket.end(REQUEST.slice(9));
  const head = 'HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 2\r\n';
  assert.equal(await textOf(socket), `${head}Connection: close\r\n\r\n/x`);
  assert.match(await textOf(await open(REQUEST.replace('GET', 'HEAD'))), /close\r\n\r\n$/);
  assert.match(await textOf(await open('hello\r\n\r\n')), /^HTTP\/1\.1 400 Bad Request\r\n/);
});

test('only the first request of a connection is served', async (t) => {
  let requests = 0;
  const open = await serve(t, {}, (request) => {
    requests++;
    return here(request);
  });
  await textOf(await open(REQUEST.repeat(1000)));
  assert.equal(requests, 1);
});

test('a new connection evicts the oldest idle one', async (t) => {
  const open = await serve(t, {}, (request) =>
    request.path === '/slow' ? new Promise(() => undefined) : here(request),
  );
  const slow = await open(REQUEST.replace('/x', '/slow'));
  const idle = await open('G');
  const given = closed(idle);
  assert.match(await textOf(await open(REQUEST)), /x$/);
  await given;
  assert.equal(slow.destroyed, false);
});

test('an idle connection is closed after the request timeout', async (t) => {
  const open = await serve(t, { requestTimeoutMs: 50 });
  assert.equal(await textOf(await open('GET')), '');
});

test('a client that does not read the response is disconnected after the lifetime', async (t) => {
  const body = Buffer.alloc(50_000_000);
  const answer = async () => ({ status: 200, type: 'text/plain', body });
  const open = await serve(t, { lifetimeMs: 200 }, answer);
  const deaf = await open(REQUEST);
  // The socket is not read until it has a data listener.
  await new Promise((resolve) => setTimeout(resolve, 1000));
  assert.ok((await textOf(deaf)).length < body.length);
});
