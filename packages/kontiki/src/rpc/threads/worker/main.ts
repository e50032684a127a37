/** The entry point of an event-loop thread. */
import { parentPort, workerData } from 'node:worker_threads';
import { AssertionFailedError } from '../../../common/errors.js';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import type { ThreadData } from '../thread-link.js';
import { EventLoopThread } from './event-loop-thread.js';

if (parentPort === null) throw new AssertionFailedError('this file is the program of a thread');
const port = parentPort;
const thread = new EventLoopThread(port, nodeRuntime(), workerData as ThreadData);
process.on('uncaughtException', (error) => thread.fail(error));
port.on('message', (batch) => {
  // Without the port the thread ends when its last socket is gone.
  if (!thread.receive(batch)) port.close();
});
