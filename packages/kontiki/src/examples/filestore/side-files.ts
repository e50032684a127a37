import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { join } from '../../storage/paths.js';

const SIDE_FILE_NAME = /^(.+@\d+)\+(\d+)$/;

/** Parses the name of a side file into its data file's name and the log index. */
export function parseSideFileName(name: string): { main: string; index: number } | undefined {
  const match = SIDE_FILE_NAME.exec(name);
  const index = Number(match?.[2]);
  return match?.[1] === undefined || !Number.isSafeInteger(index)
    ? undefined
    : { main: match[1], index };
}

/**
 * Writes that cannot go into their data file yet, each kept in a separate side file. The data file
 * calls these methods one at a time.
 */
export class SideFiles {
  readonly #fs: VirtualFileSystem;
  readonly #main: string;
  readonly #indices = new Set<number>();

  constructor(fs: VirtualFileSystem, mainPath: string) {
    this.#fs = fs;
    this.#main = mainPath;
  }

  /** Registers a side file that was found on disk. */
  found(index: number): void {
    this.#indices.add(index);
  }

  has(index: number): boolean {
    return this.#indices.has(index);
  }

  get indices(): readonly number[] {
    return [...this.#indices];
  }

  /** Durable when this resolves. */
  async write(index: number, data: Uint8Array): Promise<void> {
    this.#indices.add(index);
    const file = await this.#fs.open(this.#pathOf(index), 'w');
    try {
      await file.writev([data], 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#fs.syncDirectory(join(this.#main, '..'));
  }

  read(index: number): Promise<Uint8Array> {
    return this.#fs.readFile(this.#pathOf(index));
  }

  /** A missing file is not an error. */
  async remove(index: number): Promise<void> {
    if (!this.#indices.delete(index)) return;
    try {
      await this.#fs.unlink(this.#pathOf(index));
    } catch (error) {
      if (systemCodeOf(error) !== 'ENOENT') throw error;
    }
  }

  #pathOf(index: number): string {
    return `${this.#main}+${index}`;
  }
}
