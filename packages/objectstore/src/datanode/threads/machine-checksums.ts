import { Worker } from 'node:worker_threads';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import type { ChecksumPlatform } from './checksum-jobs.js';

/** Each finished job refers to its buffers until it is collected, which must therefore be soon. */
const YOUNG_GENERATION_MB = 2;

/** Checksum threads as Node's worker threads. */
export const MACHINE_CHECKSUMS: ChecksumPlatform = {
  suits: (data) => data.length > SMALL_BLOCK_BYTES && data.buffer instanceof SharedArrayBuffer,
  start({ onResults, onExit }) {
    // Under `--input-type`, which a thread inherits, Node refuses a file as its entry point.
    const file = new URL('./checksum-main.js', import.meta.url);
    const program = `import ${JSON.stringify(file.href)};`;
    const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(program)}`), {
      name: 'checksums',
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
    });
    worker.on('message', onResults);
    worker.on('messageerror', onExit);
    worker.on('error', onExit);
    worker.once('exit', () => onExit(undefined));
    return {
      post: (jobs) => worker.postMessage(jobs),
      kill: () => void worker.terminate(),
    };
  },
};
