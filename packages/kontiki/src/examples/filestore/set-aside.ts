import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { join } from '../../storage/paths.js';
import { parseDataFileName } from './paths.js';

const COPY_BYTES = 1 << 20;

/**
 * A received snapshot replaces the whole directory that contains the data files. The data of
 * entries after that snapshot is still needed, so the folder is moved aside first, and merged with
 * the received files afterwards.
 */
export class SetAsideFiles {
  readonly #fs: VirtualFileSystem;
  readonly #root: string;
  readonly #aside: string;

  /** `root` is the folder of data files; `aside` is its temporary location. */
  constructor(fs: VirtualFileSystem, root: string, aside: string) {
    this.#fs = fs;
    this.#root = root;
    this.#aside = aside;
  }

  async setAside(): Promise<void> {
    await this.#fs.rename(this.#root, this.#aside);
    await this.#syncParents();
  }

  /**
   * Merges the two folders; safe to repeat after a crash at any point. For a file that is in both,
   * the received bytes win, followed by the remainder of the local file.
   */
  async takeBack(): Promise<void> {
    if (!(await this.#fs.exists(this.#aside))) {
      await this.#fs.mkdir(this.#root, { recursive: true });
      await this.#fs.syncDirectory(join(this.#root, '..'));
      await this.#removeDigests();
      return;
    }
    if (!(await this.#fs.exists(this.#root))) {
      await this.#fs.rename(this.#aside, this.#root);
      await this.#syncParents();
      return;
    }
    await this.#removeDigests();
    for (const { name } of await this.#fs.list(this.#aside)) {
      const own = join(this.#aside, name);
      const received = join(this.#root, name);
      if (await this.#fs.exists(received)) await this.#appendEnd(own, received);
      else await this.#fs.rename(own, received);
    }
    await this.#fs.syncDirectory(this.#root);
    await this.#fs.removeTree(this.#aside);
    await this.#syncParents();
  }

  async #syncParents(): Promise<void> {
    for (const path of [this.#root, this.#aside]) {
      await this.#fs.syncDirectory(join(path, '..'));
    }
  }

  /** A server writes an MD5 file next to each snapshot file that it receives. */
  async #removeDigests(): Promise<void> {
    for (const { name, isDirectory } of await this.#fs.list(this.#root)) {
      const isDigest = name.endsWith('.md5') && parseDataFileName(name) === undefined;
      if (!isDirectory && isDigest) await this.#fs.unlink(join(this.#root, name));
    }
  }

  async #appendEnd(ownPath: string, receivedPath: string): Promise<void> {
    const own = await this.#fs.open(ownPath, 'r');
    try {
      const received = await this.#fs.open(receivedPath, 'r+');
      try {
        const buffer = new Uint8Array(COPY_BYTES);
        for (let position = await received.size(); ; ) {
          const count = await own.read(buffer, position);
          if (count === 0) break;
          await received.writev([buffer.subarray(0, count)], position);
          position += count;
        }
        await received.sync();
      } finally {
        await received.close();
      }
    } finally {
      await own.close();
    }
  }
}
