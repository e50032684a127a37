/** The program of `copyListeningSocket`: sends back the socket that it was started with. */
import { createServer } from 'node:net';

const server = createServer().listen({ fd: 3 });
const address = server.address();
const isWanted = typeof address === 'object' && `${address?.port}` === process.argv[2];
if (isWanted) process.send?.('socket', server);
// Before its event loop turns: it would accept connections, and take them with it.
process.exit(isWanted ? 0 : 1);
