import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { getPriority } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { Order, Report } from './seed-process.js';

/**
 * Far more than the longest run on a loaded machine. At a low priority a run gets only what other
 * processes leave, which can be next to nothing for many minutes.
 */
const ENDLESS_MS = getPriority() > 0 ? 3_600_000 : 600_000;
const PROGRAM = fileURLToPath(new URL('./seed-process.js', import.meta.url));

/** A process that runs one scenario after the other. */
export class Worker {
  readonly #child: ChildProcess;

  constructor() {
    // Errors are frequent in a run, and their stack traces cost much. A replay shows them.
    const execArgv = [...process.execArgv, '--stack-trace-limit=0', '--max-semi-space-size=64'];
    this.#child = fork(PROGRAM, { execArgv, serialization: 'advanced' });
  }

  /** Rejects if the process exits without a reply, or if the run never ends. */
  run(order: Order): Promise<Report> {
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => child.kill('SIGKILL'), ENDLESS_MS);
      const onExit = (): void => {
        clearTimeout(timer);
        const seed = typeof order === 'number' ? order : order.seed;
        reject(
          new Error(`the process that ran seed ${seed} has ${child.killed ? 'hung' : 'ended'}`),
        );
      };
      child.once('exit', onExit);
      child.once('message', (report: Report) => {
        clearTimeout(timer);
        child.off('exit', onExit);
        resolve(report);
      });
      child.send(order);
    });
  }

  async close(): Promise<void> {
    if (!this.#child.connected) return;
    const exited = once(this.#child, 'exit');
    this.#child.disconnect();
    await exited;
  }
}

/** Each process takes the next order when it is free. */
export async function runAll(
  orders: Iterator<Order>,
  workers: number,
  onReport: (report: Report, order: Order) => void,
): Promise<void> {
  const work = async (): Promise<void> => {
    const worker = new Worker();
    try {
      for (let next = orders.next(); next.done !== true; next = orders.next()) {
        onReport(await worker.run(next.value), next.value);
      }
    } finally {
      await worker.close();
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
}
