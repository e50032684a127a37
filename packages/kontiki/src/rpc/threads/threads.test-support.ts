import type { Worker } from 'node:worker_threads';
import { createWorker } from './thread-link.js';
import { ThreadedTransport, type ThreadedTransportOptions } from './transport.js';

/** A transport whose threads a test can crash. */
export function mortalTransport(options: Omit<ThreadedTransportOptions, 'createThread'>) {
  const threads = new Map<string, Worker>();
  const transport = new ThreadedTransport({
    ...options,
    createThread: (name, data) => {
      const worker = createWorker(name, data);
      threads.set(name, worker);
      return worker;
    },
  });
  const kill = async (name: string): Promise<void> => {
    const worker = threads.get(name);
    if (worker === undefined) return;
    const exited = new Promise<unknown>((resolve) => worker.once('exit', resolve));
    // The thread cannot parse this and throws. `terminate` is a different kind of death: see
    // docs/platforms.md.
    worker.postMessage(null);
    await exited;
  };
  return { transport, threads, kill };
}
