/** Runs buildah on a store of its own, so that the images of the machine are left alone. */
import { execFile, spawnSync } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const CACHE = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'kontiki', 'images');

export const BUILDAH = [
  'buildah',
  `--root=${join(CACHE, 'storage')}`,
  `--runroot=${join(CACHE, 'run')}`,
  '--storage-driver=overlay',
];

/** Resolves to the standard output of a program. */
export async function outputOf(program, ...args) {
  return (await promisify(execFile)(program, args, { maxBuffer: 2 ** 26 })).stdout.trim();
}

export const buildah = (...args) => outputOf(...BUILDAH, ...args);

/** Runs a program with the output of this process, and throws if it fails. */
export function show(program, ...args) {
  const { status, error } = spawnSync(program, args, { stdio: ['ignore', 'inherit', 'inherit'] });
  if (status !== 0) throw error ?? new Error(`${program} ${args.join(' ')} has failed`);
}
