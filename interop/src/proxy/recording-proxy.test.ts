import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Session, connect, createServer, type Http2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { headersOf } from './exchange.js';
import { RecordingProxy } from './recording-proxy.js';

const LIST_PATH = '/ratis.grpc.AdminProtocolService/groupList';

/** Text of all characters that a header may hold, in lengths around those of the tables. */
function samples(): readonly string[] {
  const printable = Array.from({ length: 0x5f }, (_, i) => String.fromCharCode(0x20 + i)).join('');
  return [
    printable.trim(),
    ...[...printable.trim()].map((character) => character.repeat(3)),
    'a'.repeat(5000),
    '\u00e4\u00ff',
  ];
}

describe('the recording proxy', () => {
  const proxy = new RecordingProxy();
  let server: Http2Server;
  let client: ClientHttp2Session;

  before(async () => {
    server = createServer({ maxHeaderListPairs: 1000 });
    server.on('stream', (stream, headers) => {
      stream.on('error', () => undefined);
      if (headers['x-reset'] !== undefined) stream.close(11);
      else stream.respond({ ':status': 200, 'x-echo': headers['x-sample'] }, { endStream: true });
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const port = await proxy.listenFor('s', (server.address() as AddressInfo).port);
    client = connect(`http://127.0.0.1:${port}`);
  });

  after(async () => {
    client.destroy();
    await proxy.close();
    server.close();
  });

  async function call(headers: Record<string, string>, body: Buffer): Promise<number> {
    const stream = client.request({ ':path': LIST_PATH, ':method': 'POST', ...headers });
    stream.on('error', () => undefined);
    stream.resume();
    stream.end(body);
    // Not `once`, which rejects on the error of a reset stream.
    await new Promise((resolve) => stream.on('close', resolve));
    return stream.rstCode;
  }

  it('reads headers as they were sent, in whatever form they go over the wire', async () => {
    for (const sample of [...samples(), ...samples()]) {
      proxy.exchanges.length = 0;
      await call({ 'x-sample': sample }, Buffer.alloc(5));
      const [exchange] = proxy.exchanges;
      assert.ok(exchange !== undefined);
      const bytes = Buffer.from(sample, 'latin1').toString('latin1');
      for (const [side, name] of [
        ['client', 'x-sample'],
        ['server', 'x-echo'],
      ] as const) {
        const headers = headersOf(exchange, side)[0] ?? [];
        const value = headers.find(([one]) => one === name)?.[1];
        assert.ok(
          value === bytes || value === Buffer.from(sample, 'utf8').toString('latin1'),
          `${side}: ${value}`,
        );
      }
    }
    assert.deepEqual(proxy.failures, []);
  });

  it('reads messages, ends and resets, and passes them on', async () => {
    proxy.exchanges.length = 0;
    // A message with an unknown field 15, which the form keeps.
    const rpcRequest = Buffer.from([0, 0, 0, 0, 6, 0x0a, 2, 0x20, 7, 0x78, 1]);
    assert.equal(await call({ 'x-reset': 'yes' }, rpcRequest), 11);
    const [exchange] = proxy.exchanges;
    const [, message, end, reset] = exchange?.events ?? [];
    assert.ok(message?.kind === 'message');
    assert.deepEqual(message.value, { rpcRequest: { callId: 7 }, 'unknown field 15': 'bytes 01' });
    assert.equal(message.isCanonical, true);
    assert.deepEqual(end, { kind: 'end', side: 'client', phase: '' });
    assert.deepEqual(reset, { kind: 'reset', side: 'server', code: 11, phase: '' });
    assert.deepEqual(proxy.failures, []);
  });

  it('tells of what it cannot read', async () => {
    // The length of its field is beyond its end.
    await call({}, Buffer.from([0, 0, 0, 0, 2, 0x0a, 9]));
    assert.equal(proxy.failures.length, 1);
    assert.match(proxy.failures[0] ?? '', /^connection 0 to s, client: /);
  });

  it('notices a message that is not in the one form that Java writes', async () => {
    proxy.exchanges.length = 0;
    // A call id of 0, which is left out by the rule.
    await call({}, Buffer.from([0, 0, 0, 0, 4, 0x0a, 2, 0x20, 0]));
    const event = proxy.exchanges[0]?.events.find(({ kind }) => kind === 'message');
    assert.ok(event?.kind === 'message' && !event.isCanonical);
  });
});
