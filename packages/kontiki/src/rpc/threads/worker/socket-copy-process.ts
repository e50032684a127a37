/** The child process of `copyListeningSocket`: sends back the socket that it was started with. */
import { createServer } from 'node:net';

const [, , port, backlog] = process.argv;
const server = createServer().listen({ fd: 3 }, Number(backlog ?? 0));
const address = server.address();
const isWanted = typeof address === 'object' && `${address?.port}` === port;
// Node makes a server accept as soon as it arrives, and leaves a bare handle alone.
const socket = backlog === undefined ? server : Reflect.get(server, '_handle');
if (isWanted) process.send?.('socket', socket);
// Exit before the event loop runs: it would accept connections, which would die with the process.
process.exit(isWanted ? 0 : 1);
