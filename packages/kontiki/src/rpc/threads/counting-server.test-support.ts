/**
 * A server in its own thread, which keeps running while the test's thread is blocked. It echoes
 * each message and counts the messages by their first byte in shared memory.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { TEST_LIMITS } from '../conformance/harness.test-support.js';
import { GrpcTransport } from '../grpc/transport.js';

const counts = new Int32Array(workerData as SharedArrayBuffer);
const server = new GrpcTransport().createServer({
  host: '127.0.0.1',
  port: 0,
  tls: undefined,
  limits: TEST_LIMITS,
});
server.addService({
  streams: {
    '/test.Count/stream': (stream) => ({
      onMessage: (message) => {
        stream.send(message);
        const kind = message[0] ?? 0;
        Atomics.add(counts, kind, 1);
        Atomics.notify(counts, kind);
      },
      onEnd: () => undefined,
    }),
  },
});
await server.listen();
parentPort?.postMessage(server.address.port);
