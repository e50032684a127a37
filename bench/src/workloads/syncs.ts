import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { nextMessage } from '../child.js';
import { requireDisk } from '../disk.js';
import type { BenchOptions, WorkloadDefaults } from '../options.js';

export const SYNCS_DEFAULTS: WorkloadDefaults = {
  inFlight: 24,
  sizeBytes: 4_096,
  seconds: 2,
  warmupSeconds: 0,
};

const THREADS = [4, 8, 16, 32, 64];
const FILE_BYTES = 4 << 20;

interface Job {
  readonly directory: string;
  readonly files: number;
  readonly sizeBytes: number;
  readonly seconds: number;
}

/**
 * Measures fsyncs per second for several thread pool sizes. It writes to `inFlight` files at once
 * and syncs each after every write, as the logs of many groups do.
 */
export async function runSyncs(options: BenchOptions): Promise<void> {
  const { inFlight: files, sizeBytes, seconds } = options;
  const parent = options.directory ?? tmpdir();
  requireDisk(parent, '--directory');
  const directory = mkdtempSync(join(parent, 'kontiki-syncs-'));
  try {
    for (const threads of THREADS) {
      const job: Job = { directory, files, sizeBytes, seconds };
      const perSecond = await measureWith(threads, job);
      console.log(`${threads} threads: ${Math.round(perSecond)} fsyncs/s on ${files} files`);
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Forks a process, because the size of the thread pool is fixed at start-up. */
async function measureWith(threads: number, job: Job): Promise<number> {
  const child = fork(fileURLToPath(import.meta.url), ['--measure'], {
    env: { ...process.env, UV_THREADPOOL_SIZE: String(threads) },
  });
  const exited = once(child, 'exit');
  try {
    child.send(job);
    return (await nextMessage(child)) as number;
  } finally {
    child.kill('SIGKILL');
    await exited;
  }
}

async function measure({ directory, files, sizeBytes, seconds }: Job): Promise<number> {
  const block = Buffer.alloc(sizeBytes, 0x5a);
  const prepare = async (_: unknown, i: number) => {
    const file = await open(join(directory, `file-${i}`), 'w');
    // Preallocated, like a log segment.
    await file.writeFile(Buffer.alloc(FILE_BYTES));
    await file.sync();
    return file;
  };
  const all = await Promise.all(Array.from({ length: files }, prepare));
  const start = performance.now();
  let syncs = 0;
  const write = async (file: (typeof all)[number]) => {
    for (let at = 0; performance.now() - start < seconds * 1_000; syncs++) {
      await file.write(block, 0, sizeBytes, at);
      await file.datasync();
      at = (at + sizeBytes) % FILE_BYTES;
    }
  };
  await Promise.all(all.map(write));
  return (syncs * 1_000) / (performance.now() - start);
}

if (process.argv[1] === fileURLToPath(import.meta.url) && process.argv[2] === '--measure') {
  const [job] = (await once(process, 'message')) as [Job];
  process.send?.(await measure(job));
}
