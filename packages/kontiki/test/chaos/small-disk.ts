import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { systemCodeOf } from '#src/runtime/vfs/errors.js';

const BLOCK = new Uint8Array(64 * 1024);

/** A small in-memory file system that can be filled up. */
export class SmallDisk {
  readonly #folder: string;

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /** Creates and mounts the directory, or returns the reason why it cannot. */
  static mount(folder: string, sizeMb: number): SmallDisk | string {
    if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'it needs root on Linux';
    mkdirSync(folder, { recursive: true });
    const options = ['-t', 'tmpfs', '-o', `size=${sizeMb}m`, 'kontiki-chaos', folder];
    const { status, stderr } = spawnSync('mount', options, { encoding: 'utf8' });
    if (status !== 0) return `mount failed: ${stderr ?? 'there is no such command'}`;
    const disk = new SmallDisk(folder);
    process.once('exit', () => disk.unmount());
    return disk;
  }

  /** Uses up all free blocks. */
  fill(): void {
    const file = openSync(join(this.#folder, 'filler'), 'a');
    try {
      for (;;) writeSync(file, BLOCK);
    } catch (error) {
      if (systemCodeOf(error) !== 'ENOSPC') throw error;
    } finally {
      closeSync(file);
    }
  }

  free(): void {
    rmSync(join(this.#folder, 'filler'), { force: true });
  }

  unmount(): void {
    spawnSync('umount', ['--lazy', this.#folder]);
  }
}
