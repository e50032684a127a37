/** A process that serves in a thread and, on request, exits with code 7 while serving. */
import { ECHO, TEST_LIMITS } from '../conformance/harness.test-support.js';
import { ThreadedTransport } from './transport.js';

const transport = new ThreadedTransport({ clientThreads: 0, serverThreads: 1 });
const server = transport.createServer({
  ...{ host: '127.0.0.1', port: 0 },
  ...{ tls: undefined, limits: TEST_LIMITS },
});
server.addService(ECHO);
await server.listen();
process.once('message', () => process.exit(7));
process.send?.(server.address.port);
