import type { Worker } from 'node:worker_threads';
import type { Logger } from '../../../common/logger.js';
import type { Timers } from '../../../common/runtime.js';
import { Supervisor, startWorker } from '../../threads/supervisor.js';
import type { FromWorker } from './messages.js';
import { StreamEnds } from './stream-ends.js';

/** A thread of a fixed worker group. It keeps the process alive while it has sockets. */
export class StreamThread {
  readonly ends: StreamEnds;
  readonly #worker: Worker;
  readonly #supervisor: Supervisor<FromWorker[]>;
  #isStopping = false;

  constructor(name: string, logger: Logger, timers: Timers) {
    const worker = startWorker(new URL('./worker-main.js', import.meta.url), { name });
    this.#worker = worker;
    const onUseChanged = (): void => {
      if (this.#isStopping || this.ends.isInUse) worker.ref();
      else worker.unref();
    };
    const postMessage = (batch: unknown): void => worker.postMessage(batch);
    this.ends = new StreamEnds({ postMessage, onUseChanged }, logger);
    this.#supervisor = new Supervisor(worker, {
      watch: { timers, ask: () => this.ends.post({ kind: 'ping' }) },
      onMessage: (batch) => this.ends.receive(batch),
      onExit: (error) => {
        if (error !== undefined) logger.log('error', `thread ${name} failed`, { error });
        this.ends.onExit();
      },
    });
    onUseChanged();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#worker.ref();
    this.#supervisor.end();
    await this.#supervisor.exited;
  }
}
