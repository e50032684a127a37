import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { Call } from './call.js';
import { listen } from './listen.js';

for (const isAnswered of [false, true]) {
  const how = isAnswered ? 'after its reply is not gone' : 'without a reply is gone';
  test(`a browser that disconnects ${how}`, async () => {
    const calls = new EventEmitter();
    await using server = await listen({}, async () => ({
      serve: async (request, response) => void calls.emit('call', new Call(request, response)),
    }));
    const socket = connect(server.port, '127.0.0.1').resume();
    socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
    const [call] = (await once(calls, 'call')) as [Call];
    assert.equal(call.connection.isGone?.(), false);
    if (isAnswered) {
      call.sendJson(200, {});
      await once(call.response, 'finish');
    }
    await once(socket.end(), 'close');
    assert.equal(call.connection.isGone?.(), !isAnswered);
  });
}
