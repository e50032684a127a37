import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { describe, it } from 'node:test';
import { nodeRuntime } from '../../runtime/node-runtime.js';
import { TEST_LIMITS } from '../conformance/harness.test-support.js';
import { destroyOutsideReads } from './node-http2.test-support.js';
import { GrpcTransport } from './transport.js';

const PATH = '/test.Service/bulk';
const limits = { ...TEST_LIMITS, maxInboundMessageBytes: 1 << 21 };

/** What a server does about a peer with bulk traffic that does not move its streams by itself. */
async function moveOf(userAgent: string) {
  const clock = { nowMs: 0 };
  const base = nodeRuntime();
  const runtime = { ...base, clock: { ...base.clock, nowMs: () => clock.nowMs } };
  const server = new GrpcTransport({ runtime }).createServer({
    ...{ host: '127.0.0.1', port: 0, tls: undefined, limits },
  });
  let movesRequested = 0;
  server.addService({
    streams: {
      [PATH]: (stream) => ({
        onMessage: () => stream.send(new Uint8Array(1)),
        onMoveRequested: () => void movesRequested++,
        onEnd: () => undefined,
      }),
    },
  });
  await server.listen();
  const session = connect(`http://127.0.0.1:${server.address.port}`);
  destroyOutsideReads(session);
  const stream = session.request({
    ...{ ':method': 'POST', ':path': PATH, 'content-type': 'application/grpc' },
    ...{ te: 'trailers', 'user-agent': userAgent },
  });
  try {
    const message = Buffer.alloc(5 + 1_000_000);
    message.writeUInt32BE(1_000_000, 1);
    stream.write(message);
    await once(stream, 'data');
    clock.nowMs += 1_000;
    const movable = server.traffic.bulk.map(({ costsRetry }) => ({ costsRetry }));
    server.requestMove();
    stream.write(message);
    await once(stream, 'data');
    return { movable, movesRequested };
  } finally {
    stream.close();
    session.destroy();
    await server.close(0);
  }
}

describe('a peer that does not move by itself', () => {
  it('has its streams ended by their listeners if it is Ratis', async () => {
    assert.deepEqual(await moveOf('grpc-java-netty/1.77.1'), {
      movable: [{ costsRetry: true }],
      movesRequested: 1,
    });
  });

  for (const userAgent of ['grpc-node-kontiki', 'grpc-python/1.60.0']) {
    it(`keeps its streams, and starts no thread, if it is ${userAgent}`, async () => {
      assert.deepEqual(await moveOf(userAgent), { movable: [], movesRequested: 0 });
    });
  }
});
