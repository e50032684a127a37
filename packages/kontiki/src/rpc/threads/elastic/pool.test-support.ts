import type { Worker } from 'node:worker_threads';
import type { Logger } from '../../../common/logger.js';
import { type CreateThread, createWorker } from '../thread-link.js';
import { ThreadedTransport } from '../transport.js';
import { ElasticPool } from './elastic-pool.js';

/** A pool on a machine whose main thread is as busy as the test says, with its log lines. */
export function testPool(
  threadsMax = 2,
  createThread: CreateThread = createWorker,
  pauseMsMax = 1_000,
) {
  const workers: Worker[] = [];
  const lines: string[] = [];
  const machine = {
    mainIsBusy: false,
    checks: 0,
    ...{ threadsMax, checkMs: 20, spareCores: () => 8, mainCores: () => 0 },
    // On a busy test machine, even an idle thread seldom has 120 calm checks in a row.
    threadBusy: (reported: number): number => (machine.mainIsBusy ? reported : 0),
    mainBusy: () => {
      machine.checks++;
      return machine.mainIsBusy ? 1 : 0;
    },
    createThread: ((name, data) => {
      const worker = createThread(name, data);
      workers.push(worker);
      return worker;
    }) as CreateThread,
  };
  const pool = new ElasticPool(machine);
  const logger: Logger = {
    isEnabled: () => true,
    log: (level, text) => void (/warn|error/.test(level) && lines.push(`${level}: ${text}`)),
  };
  const transport = new ThreadedTransport({
    ...{ clientThreads: 0, serverThreads: 0, logger },
    elastic: { pool, clients: true, servers: true, pauseMsMax },
  });
  return { pool, machine, transport, workers, lines };
}
