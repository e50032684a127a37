/** Gateway threads as Node's worker threads. */
import { Socket } from 'node:net';
import type { Transferable } from 'node:worker_threads';
import { nodeRuntime } from 'kontiki';
import {
  busyMeter,
  canHandOver,
  canShareSockets,
  FreedMemory,
  type Means,
  machineMeans,
  postSocket,
  Supervisor,
  spareCoresMeter,
  startWorker,
  threadsFor,
} from 'kontiki/internal';
import { installedRelease } from '../../common/release.js';
import {
  batchOfMessage,
  END,
  messageOfBatch,
  type ThreadEvents,
  type ThreadHandle,
  type ThreadMessage,
  type ThreadPlatform,
} from './platform.js';

/** V8 would let it grow to 192 MB in each thread, and be no faster. */
const YOUNG_GENERATION_MB = 24;
/** A thread loads its code when it starts, and the package may have been replaced by then. */
const RUNNING_RELEASE = installedRelease();

function startThread(events: ThreadEvents): ThreadHandle {
  const worker = startWorker(new URL('./thread-main.js', import.meta.url), {
    name: 's3 gateway',
    workerData: { release: RUNNING_RELEASE },
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
  });
  // A thread ends itself, and one that is stuck is left alone until it can (spec: O-111b).
  const supervisor = new Supervisor(worker, {
    onMessage: (message: ThreadMessage) => events.onMessage(batchOfMessage(message)),
    onExit: (error) => events.onExit(error),
    farewell: END,
  });
  return {
    post(batch, moved) {
      const message = messageOfBatch(batch);
      if (moved[0] instanceof Socket) postSocket(worker, message, moved[0]);
      else worker.postMessage(message, moved as Transferable[]);
    },
    kill: () => supervisor.end(),
  };
}

/** Undefined where Node has no way to bring a connection to another thread. */
export function machineThreads(): ThreadPlatform | undefined {
  if (!canHandOver() && !canShareSockets()) return undefined;
  return {
    accepting: canHandOver() ? 'handOver' : 'sharedSocket',
    start: startThread,
    busy: busyMeter(),
    spareCores: spareCoresMeter(machineMeans().cores),
    freedMemory: (logger) => new FreedMemory(nodeRuntime().timers, logger),
  };
}

/** The most gateway threads that these means allow here. */
export function affordableThreads({ cores, memoryBytes }: Means): number {
  return canHandOver() || canShareSockets() ? threadsFor(cores, memoryBytes) : 0;
}
