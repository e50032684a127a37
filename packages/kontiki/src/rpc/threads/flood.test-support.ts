/**
 * A client in its own thread. Sends a large message on one stream after another, cancels each
 * stream once it is sent, and counts them in shared memory.
 */
import { workerData } from 'node:worker_threads';
import { open, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { GrpcTransport } from '../grpc/transport.js';

export interface Flood {
  readonly target: string;
  readonly path: string;
  readonly messages: number;
  readonly sent: SharedArrayBuffer;
}

const { target, path, messages, sent } = workerData as Flood;
const count = new Int32Array(sent);
const channel = new GrpcTransport().createChannel(target, {
  ...{ tls: undefined, limits: TEST_LIMITS },
});
for (let i = 0; i < messages; i++) {
  const { stream } = open(channel, path);
  stream.send(new Uint8Array(900_000));
  while (stream.bufferedBytes > 0) await new Promise((resolve) => setImmediate(resolve));
  stream.cancel();
  Atomics.add(count, 0, 1);
  Atomics.notify(count, 0);
}
channel.close(0);
