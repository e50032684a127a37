import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { messageOf } from '../model/errors.js';
import { postJson } from './post-json.js';

const UPGRADE = 'Connection: upgrade\r\nUpgrade: websocket\r\n';
const head = (status: number, headers = '') => `HTTP/1.1 ${status} X\r\n${headers}\r\n`;

test('every POST ends in time, whatever the receiver answers', async () => {
  const cases: [answer: string | undefined, result: RegExp][] = [
    [head(204), /^taken$/],
    [head(102) + head(200, 'Content-Length: 0\r\n'), /^taken$/],
    [`${head(200, 'Content-Length: 99\r\n')}never whole`, /^taken$/],
    [head(101, UPGRADE), /status 101$/],
    [head(101), /status 101$|no answer/],
    [head(100) + head(103), /no answer within 500 ms$/],
    [head(302, 'Location: /other\r\nContent-Length: 0\r\n'), /status 302$/],
    [`${head(500, 'Transfer-Encoding: chunked\r\n')}1\r\na\r\n`, /status 500$/],
    ['HTTP/1.1 200', /no answer within 500 ms$/],
    ['SSH-2.0\r\n', /Parse Error/],
    [undefined, /socket hang up/],
  ];
  const check = async ([answer, expected]: (typeof cases)[number]): Promise<void> => {
    const sockets: Socket[] = [];
    const server = createServer((socket) => {
      sockets.push(socket.on('error', () => socket.destroy()));
      socket.once('data', () => (answer === undefined ? socket.end() : socket.write(answer)));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const sent = postJson({ url, body: '{}' }, new AbortController().signal, 500);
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
  const sent = postJson({ url, body: '{}' }, AbortSignal.abort()).finally(() => server.close());
  await assert.rejects(sent, { name: 'AbortError' });
});
