import { Worker } from 'node:worker_threads';
import { crc32c } from '@node-rs/crc32';

interface ChecksumThread {
  readonly worker: Worker;
  /** For the values that it has not replied to, oldest first. */
  readonly waiting: ((crc: number) => void)[];
}

/** Computes checksums beside the main thread, as the Java state machine does on its pool. */
export class ChecksumThreads {
  readonly #threads: ChecksumThread[];

  /** An error in a thread ends the process, and so fails the benchmark. */
  constructor(count: number) {
    this.#threads = Array.from({ length: count }, () => {
      const worker = new Worker(new URL('./checksum-thread.js', import.meta.url));
      const waiting: ChecksumThread['waiting'] = [];
      worker.on('message', (crc: number) => waiting.shift()?.(crc)).unref();
      return { worker, waiting };
    });
  }

  /** A thread takes only shared memory, since it would need a copy of any other. */
  crcOf(data: Uint8Array): number | Promise<number> {
    if (!(data.buffer instanceof SharedArrayBuffer)) return crc32c(data);
    const { worker, waiting } = this.#threads.reduce((best, one) =>
      one.waiting.length < best.waiting.length ? one : best,
    );
    worker.postMessage(data);
    return new Promise((resolve) => waiting.push(resolve));
  }
}
