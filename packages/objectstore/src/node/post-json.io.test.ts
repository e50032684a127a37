import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { messageOf } from '../model/errors.js';
import { Outgoing } from './outgoing/outgoing.js';
import { postJson } from './post-json.js';

const UPGRADE = 'Connection: upgrade\r\nUpgrade: websocket\r\n';
const head = (status: number, headers = '') => `HTTP/1.1 ${status} X\r\n${headers}\r\n`;

/** Only an answer that never ends waits for its limit. Its head must arrive well before that. */
const SHORT_MS = 3000;
const LONG_MS = 600_000;

test('every POST ends in time, whatever the receiver answers', async () => {
  const cases: [answer: string | undefined, result: RegExp, limitMs: number][] = [
    [head(204), /^taken$/, LONG_MS],
    [head(102) + head(200, 'Content-Length: 0\r\n'), /^taken$/, LONG_MS],
    [`${head(200, 'Content-Length: 99\r\n')}never whole`, /^taken$/, SHORT_MS],
    [head(101, UPGRADE), /status 101$/, SHORT_MS],
    [head(101), /status 101$|no answer/, SHORT_MS],
    [head(100) + head(103), /no answer within 500 ms$/, 500],
    [head(302, 'Location: /other\r\nContent-Length: 0\r\n'), /status 302$/, LONG_MS],
    [`${head(500, 'Transfer-Encoding: chunked\r\n')}1\r\na\r\n`, /status 500$/, SHORT_MS],
    ['HTTP/1.1 200', /no answer within 500 ms$/, 500],
    ['SSH-2.0\r\n', /Parse Error/, LONG_MS],
    [undefined, /socket hang up/, LONG_MS],
  ];
  const check = async ([answer, expected, limitMs]: (typeof cases)[number]): Promise<void> => {
    const sockets: Socket[] = [];
    const server = createServer((socket) => {
      sockets.push(socket.on('error', () => socket.destroy()));
      socket.once('data', () => (answer === undefined ? socket.end() : socket.write(answer)));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const sent = postJson(
      new Outgoing(),
      { url, body: '{}' },
      new AbortController().signal,
      limitMs,
    );
    const result = await sent.then(() => 'taken', messageOf);
    for (const socket of sockets) socket.destroy();
    server.close();
    assert.match(result, expected, answer);
  };
  await Promise.all(cases.map(check));
});

test('a POST under a signal that has aborted fails at once', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const sent = postJson(new Outgoing(), { url, body: '{}' }, AbortSignal.abort()).finally(() =>
    server.close(),
  );
  await assert.rejects(sent, { name: 'AbortError' });
});
