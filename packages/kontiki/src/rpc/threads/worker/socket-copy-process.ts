/** The child process of `copyListeningSocket`: sends back the socket that it was started with. */
import { createServer } from 'node:net';

const server = createServer().listen({ fd: 3 });
const address = server.address();
const isWanted = typeof address === 'object' && `${address?.port}` === process.argv[2];
if (isWanted) process.send?.('socket', server);
// Exit before the event loop runs: it would accept connections, which would die with the process.
process.exit(isWanted ? 0 : 1);
