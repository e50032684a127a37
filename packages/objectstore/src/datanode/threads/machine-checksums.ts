import { Supervisor, startWorker } from 'kontiki/internal';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import type { ChecksumPlatform } from './checksum-jobs.js';

/** Each finished job refers to its buffers until it is collected, which must therefore be soon. */
const YOUNG_GENERATION_MB = 2;

/** Checksum threads as Node's worker threads. */
export const MACHINE_CHECKSUMS: ChecksumPlatform = {
  suits: (data) => data.length > SMALL_BLOCK_BYTES && data.buffer instanceof SharedArrayBuffer,
  start({ onResults, onExit }) {
    const worker = startWorker(new URL('./checksum-main.js', import.meta.url), {
      name: 'checksums',
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
    });
    const supervisor = new Supervisor(worker, { onMessage: onResults, onExit });
    return { post: (jobs) => worker.postMessage(jobs), kill: () => supervisor.end() };
  },
};
