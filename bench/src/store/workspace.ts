/** The network and the disk space in which the servers run. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync, mkdtempSync, readdirSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LOOPBACK_NAMESPACE } from 'kontiki-interop/ozone-servers';
import { figure } from './markdown.js';

const IS_INSIDE = 'KONTIKI_BENCH_NAMESPACE';
const SPARE_BYTES = 2e9;

export const isInNamespace = (): boolean => process.env[IS_INSIDE] === '1';

/**
 * Runs this command again in a network namespace that has only loopback: the other systems listen
 * on all interfaces without authentication. Resolves to whether it succeeded.
 */
export async function runInNamespace(): Promise<boolean> {
  const probe = spawnSync('unshare', [...LOOPBACK_NAMESPACE, 'true'], { encoding: 'utf8' });
  if (probe.status !== 0) {
    const why = probe.error?.message ?? probe.stderr.trim();
    throw new Error(`cannot create a network namespace (${why}): run with --only kontiki`);
  }
  const child = spawn(
    'unshare',
    [...LOOPBACK_NAMESPACE, process.execPath, ...process.argv.slice(1)],
    {
      stdio: 'inherit',
      env: { ...process.env, [IS_INSIDE]: '1' },
    },
  );
  process.once('exit', () => child.kill('SIGTERM'));
  const [status] = await once(child, 'exit');
  return status === 0;
}

export function requireFreeSpace(directory: string, bytes: number): void {
  const { bavail, bsize } = statfsSync(directory);
  if (bavail * bsize >= bytes + SPARE_BYTES) return;
  const [free, needed] = [bavail * bsize, bytes + SPARE_BYTES].map((n) => figure(n / 1e9, 'GB'));
  throw new Error(`${directory} has ${free} free, and this run needs ${needed}`);
}

/** Gives `action` a new directory, which is removed afterwards, also after an interrupt. */
export async function inDirectory<T>(
  parent: string,
  action: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(join(parent, 'kontiki-bench-'));
  const remove = () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  process.once('exit', remove);
  try {
    return await action(directory);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

/** Writes out what a system without fsync left in the page cache, which the next would pay for. */
export function flushPageCache(directory: string): void {
  execFileSync('sync', ['--file-system', directory]);
}

/** Allocated bytes, as `du` counts them. Servers may delete files meanwhile. */
export function diskUse(path: string): number {
  try {
    const stats = lstatSync(path);
    const names = stats.isDirectory() ? readdirSync(path) : [];
    return names.reduce((sum, name) => sum + diskUse(join(path, name)), stats.blocks * 512);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}

/** Repeats `action` until it succeeds, and rejects with its last error after `timeoutMs`. */
export async function retry<T>(timeoutMs: number, action: () => Promise<T>): Promise<T> {
  for (const deadline = Date.now() + timeoutMs; ; await sleep(250)) {
    try {
      return await action();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}
