/**
 * A process that closes its channel and server, not the transport, and must then exit by itself.
 */
import { bytes, call, ECHO, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { ThreadedTransport } from './transport.js';

const transport = new ThreadedTransport({ clientThreads: 1, serverThreads: 1 });
const common = { tls: undefined, limits: TEST_LIMITS };
const server = transport.createServer({ host: '127.0.0.1', port: 0, ...common });
server.addService(ECHO);
await server.listen();
const channel = transport.createChannel(`127.0.0.1:${server.address.port}`, common);
const { status } = await call(channel, '/test.Echo/unary', bytes('x'), { timeoutMs: 60_000 });
await new Promise<void>((resolve) => channel.close(60_000, resolve));
await server.close(60_000);
process.send?.(status.code);
