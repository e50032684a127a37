/** Runs the system's tools, and takes a bed apart by what the kernel says is mounted in it. */
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { pause, setMode } from './device-files.js';

const ATTEMPTS = 50;

/** Throws with the tool's message if it fails. The tool gets `descriptors` from number 3 on. */
export function run(tool: string, args: readonly string[], ...descriptors: number[]): void {
  execFileSync(tool, args, { stdio: ['ignore', 'ignore', 'pipe', ...descriptors] });
}

export function mountsIn(folder: string): { source: string; point: string; type: string }[] {
  const decode = (text: string): string =>
    text.replace(/\\(\d{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)));
  return readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ').map(decode))
    .map(([source = '', point = '', type = '']) => ({ source, point, type }))
    .filter(({ point }) => point.startsWith(`${folder}/`));
}

/** Linux frees the loop device when the last file on it is closed. */
export function detach(point: string): void {
  run('umount', ['--no-canonicalize', '--lazy', point]);
}

/** Ends the process that serves this file, which fails all I/O that waits for it. */
export function disconnect(servedFile: string): void {
  setMode(dirname(servedFile), 'off');
  run('umount', ['--no-canonicalize', '--internal-only', '--force', '--lazy', servedFile]);
}

/**
 * The devices go first, because an unmount would wait for a hung one. A tool or a server that has
 * outlived its test may still mount or write, so this is repeated until the folder is gone.
 */
export function dismantle(folder: string): void {
  for (let attempt = 1; ; attempt++) {
    try {
      for (const { point, type } of mountsIn(folder)) if (type === 'fuse') disconnect(point);
      for (const { point } of mountsIn(folder).reverse()) detach(point);
      rmSync(folder, { recursive: true, force: true });
      return;
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      pause(100);
    }
  }
}
