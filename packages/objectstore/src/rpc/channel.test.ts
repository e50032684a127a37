import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { StoreError } from '../model/errors.js';
import { type Batch, Channel } from './channel.js';

interface Api {
  echo(args: { n: number; attached?: Uint8Array }): { n: number; attached?: Uint8Array };
  refuse(args: object): void;
}

function connect() {
  const sent: Batch[] = [];
  const served: number[] = [];
  const common = { timers: nodeRuntime().timers, onFailure: assert.ifError };
  const server: Channel<Api, unknown> = new Channel<Api, unknown>({
    ...common,
    post: (batch) => client.receive(batch),
    handlers: {
      echo(args) {
        served.push(args.n);
        return args;
      },
      refuse() {
        throw new StoreError('NoSuchKey', 'gone', { details: { key: 'k' } });
      },
    },
  });
  const client = new Channel<unknown, Api>({
    ...common,
    handlers: {},
    post(batch) {
      sent.push(batch);
      server.receive(batch);
    },
  });
  return { client, server, sent, served };
}

describe('the channel between two threads', () => {
  it('carries the calls and notices of one tick in one message, in order', async () => {
    const { client, sent, served } = connect();
    client.notify('echo', { n: 1 });
    const replies = await Promise.all([2, 3].map((n) => client.call('echo', { n })));
    assert.deepEqual([replies, served, sent.length], [[{ n: 2 }, { n: 3 }], [1, 2, 3], 1]);
    client.close(new Error('done'));
  });

  it('copies attached bytes at the call, without the rest of their buffer', async () => {
    const { client } = connect();
    const bytes = Uint8Array.of(1, 2, 3, 4);
    const reply = client.call('echo', { n: 0, attached: bytes.subarray(1, 3) });
    bytes.fill(0);
    assert.deepEqual(new Uint8Array((await reply).attached!.buffer), Uint8Array.of(2, 3));
  });

  it('joins small attachments in one buffer, and gives each call its own bytes', async () => {
    const { client, sent } = connect();
    const sizes = [3, 0, 40_000, ...Array.from({ length: 9 }, () => 32_768), 5];
    const all = sizes.map((size, n) => new Uint8Array(size).fill(n + 1));
    const echo = () => Promise.all(all.map((attached, n) => client.call('echo', { n, attached })));
    const first = await echo();
    const expected = all.map((attached, n) => ({ n, attached: attached.slice() }));
    for (const bytes of all) bytes.fill(0);
    await echo();
    assert.deepEqual(first, expected);
    // The empty one, the large one, and the two that found the joined buffer full.
    assert.equal(sent[0]!.attachments.length, 5);
  });

  it('keeps the reason and the details of a failure', async () => {
    const failure = { reason: 'NoSuchKey', message: 'gone', details: { key: 'k' } };
    await assert.rejects(connect().client.call('refuse', {}), failure);
  });

  it('hears nothing once it is closed, and fails its calls (O-111)', async () => {
    const { client, server, served } = connect();
    server.close(new Error('given up'));
    const pending = client.call('echo', { n: 1 });
    client.flush();
    client.close(new Error('closed'));
    await assert.rejects(pending, { message: 'closed' });
    await assert.rejects(client.call('echo', { n: 2 }), { message: 'closed' });
    assert.deepEqual(served, []);
  });
});
