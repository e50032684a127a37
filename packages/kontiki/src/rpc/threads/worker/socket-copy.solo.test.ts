import assert from 'node:assert/strict';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { ConnectionError } from '../../grpc/errors.js';
import { canShareSockets } from '../accepting.js';
import { copyListeningSocket } from './socket-copy.js';

const HOST = '127.0.0.1';

async function listen() {
  const server = createServer((socket) => socket.end('original'));
  await once(server.listen(0, HOST), 'listening');
  const { port } = server.address() as AddressInfo;
  const { fd } = (server as unknown as { _handle: { fd: number } })._handle;
  const copies: Server[] = [];
  const take = async (copy: Server) => {
    copies.push(copy.on('connection', (socket: Socket) => socket.end('copy')));
  };
  return {
    ...{ server, port, fd, copies, take },
    ask: () => text(connect(port, HOST)),
    [Symbol.dispose]: () => {
      for (const one of [server, ...copies]) one.close();
    },
  };
}

describe('the copy of a listening socket', { skip: !canShareSockets() && 'not here' }, () => {
  it('outlives the original', async () => {
    using port = await listen();
    await copyListeningSocket(port.fd, port.port, port.take);
    await once(port.server.close(), 'close');
    assert.equal(await port.ask(), 'copy');
  });

  it('is made without losing a connection', async () => {
    using port = await listen();
    const replies = new Set<string>();
    const ask = async () => {
      while (port.copies.length < 3) replies.add(await port.ask());
    };
    const copy = async () => {
      while (port.copies.length < 3) await copyListeningSocket(port.fd, port.port, port.take);
    };
    await Promise.all([ask(), ask(), ask(), copy()]);
    replies.delete('copy');
    assert.deepEqual([...replies], ['original']);
  });

  it('fails when no process can be started, and leaves no timer', async (t) => {
    using port = await listen();
    const { execPath } = process;
    t.after(() => Object.assign(process, { execPath }));
    process.execPath = `${execPath}-that-is-not-there`;
    const timers = () => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout');
    const before = timers();
    await assert.rejects(copyListeningSocket(port.fd, port.port, port.take), {
      code: 'KONTIKI_CONNECTION',
      message: /ENOENT.*Allow child processes/,
    });
    assert.deepEqual(timers(), before);
    assert.equal(await port.ask(), 'original');
  });

  it('is refused when the descriptor now refers to something else', async () => {
    using port = await listen();
    await using file = await open(new URL(import.meta.url));
    await assert.rejects(copyListeningSocket(file.fd, port.port, port.take), ConnectionError);
    await assert.rejects(copyListeningSocket(port.fd, port.port + 1, port.take), ConnectionError);
    assert.deepEqual(port.copies, []);
    assert.equal(await port.ask(), 'original');
  });
});
