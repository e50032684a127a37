import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { TEST_LIMITS } from '../../rpc/conformance/harness.test-support.js';
import { MemoryTransport } from '../../rpc/memory/index.js';
import { Paths } from '../../rpc/ratis/server/method-paths.js';
import {
  type ClientStream,
  OK_STATUS,
  type RpcChannel,
  type RpcServer,
  type RpcStatus,
  type ServerStream,
  StatusCode,
} from '../../rpc/transport.js';
import { nodeRuntime } from '../../runtime/index.js';
import { eventually } from '../eventually.js';
import { bytes, text } from '../recording-state-machine.js';
import { DisturbedTransport } from './faulty-transport.js';
import { Links } from './links.js';

const runtime = nodeRuntime();
const memory = new MemoryTransport({ runtime });

/** A client stream that records its events. */
class Probe {
  readonly got: string[] = [];
  end: RpcStatus | undefined;
  readonly stream: ClientStream;

  constructor(channel: RpcChannel, timeoutMs?: number) {
    this.stream = channel.openStream(
      Paths.appendEntries,
      {
        onMessage: (message) => this.got.push(text(message)),
        onEnd: (status) => {
          this.end = status;
        },
      },
      timeoutMs === undefined ? {} : { timeoutMs },
    );
  }

  send(...texts: readonly string[]): void {
    for (const one of texts) this.stream.send(bytes(one));
  }

  async echoes(...texts: readonly string[]): Promise<void> {
    await eventually(`${texts} come back`, () => this.got.length >= texts.length);
    assert.deepEqual(this.got, texts);
  }

  async ended(): Promise<RpcStatus> {
    return eventually('the stream ends', () => this.end);
  }
}

/** Waits until all pending messages are delivered. */
async function quiet(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
}

describe('links', () => {
  const links = new Links(runtime);
  /** The messages that the server received from a. */
  const arrived: string[] = [];
  let atServer: ServerStream | undefined;
  let server: RpcServer;
  let channel: RpcChannel;

  before(async () => {
    server = memory.createServer({ host: 'b', port: 1, tls: undefined, limits: TEST_LIMITS });
    server.addService({
      streams: {
        [Paths.appendEntries]: (stream) => ({
          onMessage(message) {
            atServer = stream;
            arrived.push(text(message));
            stream.send(message);
          },
          onHalfClose: () => stream.end(OK_STATUS),
          onEnd: () => undefined,
        }),
      },
      unary: {
        [Paths.requestVote]: (call) => {
          arrived.push(text(call.request));
          if (text(call.request) === 'fail') {
            call.fail({ code: StatusCode.ABORTED, message: 'no', metadata: {} });
          } else call.reply(call.request);
        },
      },
    });
    await server.listen();
    links.setName('b:1', 'b');
    const transport = new DisturbedTransport('a', memory, links);
    channel = transport.createChannel('b:1', { tls: undefined, limits: TEST_LIMITS });
  });

  beforeEach(() => {
    links.heal();
    arrived.length = 0;
  });

  after(async () => {
    channel.close(0);
    await server.close(0);
  });

  function call(request: string, timeoutMs = 10_000): Promise<string> {
    return new Promise((resolve) => {
      channel.call(Paths.requestVote, bytes(request), { timeoutMs }, (status, reply) =>
        resolve(reply === undefined ? `status ${status.code}` : text(reply)),
      );
    });
  }

  test('a cut link fails open streams and new calls until it is restored', async () => {
    const probe = new Probe(channel);
    probe.send('1');
    await probe.echoes('1');
    const cut = links.cut({ from: 'a', to: 'b' });
    assert.equal((await probe.ended()).code, StatusCode.UNAVAILABLE);
    assert.equal(await call('x'), 'status 14');
    assert.deepEqual(arrived, ['1']);
    cut.end();
    assert.equal(await call('x'), 'x');
  });

  test('a cut does not affect other endpoints or message kinds', async () => {
    const probe = new Probe(channel);
    links.cut({ from: 'b', to: 'a' });
    links.cut({ from: 'a', to: ['c', 'd'] });
    links.cut({ from: (name) => name !== 'a' });
    links.cut({ kind: ['requestVote', 'readIndex'] });
    probe.send('1');
    await probe.echoes('1');
    assert.equal(await call('x'), 'status 14');
  });

  test('held requests arrive in order when the fault ends', async () => {
    const probe = new Probe(channel);
    const held = links.hold({ from: 'a', phase: 'request' });
    probe.send('1', '2');
    probe.stream.halfClose();
    await quiet();
    assert.deepEqual(arrived, []);
    held.end();
    assert.equal((await probe.ended()).code, StatusCode.OK);
    assert.deepEqual(probe.got, ['1', '2']);
  });

  test('held replies wait, and so does the final status', async () => {
    const probe = new Probe(channel);
    const held = links.hold({ from: 'b', to: 'a' });
    probe.send('1');
    probe.stream.halfClose();
    await eventually('it arrives', () => arrived.length === 1);
    const failing = call('fail');
    await quiet();
    assert.deepEqual([probe.got, probe.end], [[], undefined]);
    held.end();
    assert.equal((await probe.ended()).code, StatusCode.OK);
    assert.deepEqual(probe.got, ['1']);
    assert.equal(await failing, 'status 10');
  });

  test('a timeout keeps running while messages are held', async () => {
    links.hold();
    assert.equal(await call('x', 30), 'status 4');
  });

  test('a stream can be cancelled while its messages are held', async () => {
    links.hold();
    const probe = new Probe(channel);
    probe.send('1');
    probe.stream.cancel();
    assert.equal((await probe.ended()).code, StatusCode.CANCELLED);
    links.heal();
    await quiet();
    assert.deepEqual(arrived, []);
  });

  test('a stream that loses a message loses all later ones, then fails', async () => {
    const probe = new Probe(channel);
    const lost = links.lose({ phase: 'request' });
    probe.send('1');
    const other = links.hold({ kind: 'admin' });
    other.end();
    probe.send('2');
    await quiet();
    assert.equal(probe.end, undefined);
    lost.end();
    assert.equal((await probe.ended()).code, StatusCode.UNAVAILABLE);
    assert.deepEqual(arrived, []);
  });

  test('losing replies does not affect requests', async () => {
    const lost = links.lose({ from: 'b' });
    const called = call('x');
    await eventually('it arrives', () => arrived.length === 1);
    await quiet();
    lost.end();
    assert.equal(await called, 'status 14');
  });

  test('delayed messages arrive later and in order, and delays do not add up', async () => {
    const delayMs = 40;
    links.delay(delayMs, { phase: 'request' });
    const probe = new Probe(channel);
    const startMs = performance.now();
    const texts = Array.from({ length: 50 }, (_, i) => `${i}`);
    probe.send(...texts);
    await probe.echoes(...texts);
    const tookMs = performance.now() - startMs;
    assert.ok(tookMs >= delayMs - 1 && tookMs < 50 * delayMs, `${tookMs} ms`);
  });

  test('an interceptor sees each message, and its promise delays delivery', async () => {
    const seen: string[] = [];
    let letGo = (): void => undefined;
    links.intercept({ kind: 'appendEntries' }, ({ from, to, phase, bytes: content }) => {
      seen.push(`${from}>${to} ${phase} ${text(content)}`);
      if (text(content) !== '1' || phase === 'reply') return;
      return new Promise<void>((resolve) => {
        letGo = resolve;
      });
    });
    const probe = new Probe(channel);
    probe.send('1', '2');
    await quiet();
    assert.deepEqual([seen, arrived], [['a>b request 1'], []]);
    letGo();
    await probe.echoes('1', '2');
    assert.deepEqual(seen.sort(), ['a>b request 1', 'a>b request 2', 'b>a reply 1', 'b>a reply 2']);
  });

  test('an interceptor sees error replies', async () => {
    const codes: unknown[] = [];
    links.intercept({ phase: 'reply' }, ({ bytes: content, status }) => {
      codes.push(content === undefined ? status?.code : text(content));
    });
    await call('fail');
    await call('x');
    assert.deepEqual(codes, [StatusCode.ABORTED, 'x']);
  });

  test('removing an interceptor releases the messages that wait for it', async () => {
    const waiting = links.intercept({ phase: 'request' }, () => new Promise(() => undefined));
    const called = call('x');
    await quiet();
    assert.deepEqual(arrived, []);
    waiting.end();
    assert.equal(await called, 'x');
  });

  test('an interceptor can drop a message', async () => {
    let count = 0;
    const lossy = links.intercept({ phase: 'reply' }, () => (++count === 2 ? 'lose' : undefined));
    const probe = new Probe(channel);
    probe.send('1', '2', '3');
    await eventually('they arrive', () => arrived.length === 3);
    await quiet();
    assert.deepEqual(probe.got, ['1']);
    lossy.end();
    assert.equal((await probe.ended()).code, StatusCode.UNAVAILABLE);
  });

  test('an error thrown by an interceptor fails the RPC and is reported', async () => {
    for (const fault of [
      () => {
        throw new TypeError('sync');
      },
      () => Promise.reject(new TypeError('later')),
    ]) {
      const faulty = links.intercept({ phase: 'request' }, fault);
      assert.equal(await call('x'), 'status 14');
      assert.throws(() => links.throwFailure(), TypeError);
      faulty.end();
    }
    links.throwFailure();
  });

  test('held messages apply back-pressure to the sender until they drain', async () => {
    let drained = 0;
    const held = links.hold({ phase: 'request' });
    const stream = channel.openStream(Paths.appendEntries, {
      onMessage: () => undefined,
      onDrain: () => drained++,
      onEnd: () => undefined,
    });
    const half = new Uint8Array(TEST_LIMITS.sendBufferBytes / 2);
    assert.equal(stream.send(half), true);
    assert.equal(stream.send(half), true);
    assert.equal(stream.send(half), false);
    assert.equal(stream.bufferedBytes, 3 * half.length);
    held.end();
    await eventually('there is room', () => drained === 1);
    assert.equal(stream.bufferedBytes, 0);
    stream.cancel();
  });

  test('a slow reader applies back-pressure to its peer while replies are held', async () => {
    const held = links.hold({ phase: 'reply' });
    const probe = new Probe(channel);
    const large = 'x'.repeat(TEST_LIMITS.sendBufferBytes / 4);
    for (let i = 0; i < 40; i++) probe.send(large);
    await eventually('they arrive', () => arrived.length === 40);
    await quiet();
    assert.equal(probe.got.length, 0);
    // Unread replies are buffered at the server.
    assert.ok((atServer?.bufferedBytes ?? 0) > 0);
    held.end();
    await eventually('all come back', () => probe.got.length === 40);
    probe.stream.cancel();
  });
});
