/** The entry point of a gateway thread. */
import { parentPort, type Transferable, workerData } from 'node:worker_threads';
import { nodeRuntime } from 'kontiki';
import { busyMeter, declineSharedPool } from 'kontiki/internal';
import { installedRelease } from '../../common/release.js';
import { StoreError } from '../../model/errors.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { GatewayThread } from './gateway-thread.js';
import { batchOfMessage, END, messageOfBatch, type ThreadMessage } from './platform.js';

if (parentPort === null) throw new StoreError('Internal', 'this file is the program of a thread');
if (workerData?.release !== installedRelease()) {
  const what = `release ${installedRelease()} was installed while this node runs another`;
  throw new StoreError('InvalidConfiguration', `${what}: restart the node`);
}
// The gateway threads already follow the load, within bounds that further threads would exceed.
declineSharedPool();
const port = parentPort;
const thread = new GatewayThread({
  runtime: nodeRuntime(),
  fileSystem: machineFileSystem(),
  post: (batch, moved) => port.postMessage(messageOfBatch(batch), moved as Transferable[]),
  busy: busyMeter(),
});
let isEnding = false;

/**
 * Node can abort the process when a request arrives at a thread that is ending, so the connections
 * are closed first, and no later message can bring another.
 */
function endBy(exit: () => void): void {
  isEnding = true;
  thread.abort();
  setImmediate(exit);
}

port.on('message', (message: ThreadMessage) => {
  if (isEnding) return;
  if (message === END) endBy(() => process.exit());
  else thread.receive(batchOfMessage(message));
});
process.once('uncaughtException', (error) =>
  endBy(() => {
    throw error;
  }),
);
