/** The program of a thread of a fixed worker group of data streams. */
import { parentPort } from 'node:worker_threads';
import { assert } from '../../../common/errors.js';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import { StreamSockets } from './stream-sockets.js';

assert(parentPort !== null, 'this file is the program of a thread');
const sockets = new StreamSockets(parentPort, nodeRuntime());
parentPort.on('message', (batch) => sockets.receive(batch));
