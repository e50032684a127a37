/** Uses up the blocks or the inodes of a file system, with files in a given folder. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './mounts.js';

export const BLOCK_BYTES = 4096;

/** Returns how many steps have succeeded. */
function untilFull(step: (n: number) => void): number {
  for (let n = 0; ; n++) {
    try {
      step(n);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOSPC') return n;
      throw error;
    }
  }
}

export function fillBytes(folder: string, leftBytes: number): void {
  const [bulk, rest, left] = [join(folder, 'bulk'), join(folder, 'rest'), join(folder, 'left')];
  writeFileSync(left, new Uint8Array(leftBytes));
  // This fails when it has taken all that it can, and the writes take the rest.
  spawnSync('fallocate', ['--length', `${statfsSync(folder).blocks * BLOCK_BYTES}`, bulk]);
  // A commit of the journal may free blocks.
  do run('sync', ['--file-system', folder]);
  while (untilFull(() => appendFileSync(rest, new Uint8Array(BLOCK_BYTES))) > 0);
  rmSync(left);
  run('sync', ['--file-system', folder]);
}

export function fillInodes(folder: string): void {
  untilFull((n) => writeFileSync(join(folder, `${n}`), ''));
}

export function free(folder: string): void {
  rmSync(folder, { recursive: true });
  mkdirSync(folder);
  run('sync', ['--file-system', folder]);
}
