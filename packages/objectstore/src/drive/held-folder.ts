/**
 * The right to change a folder on a drive (spec: O-80d, O-80e).
 *
 * A drive may be mounted at a path between any check and the write that relies on it. So a node
 * first holds a folder, then reads through that hold whose it is, and makes every change through
 * the same hold. Once it has given the folder up, no change begins there: not one that waits in the
 * queue, and not one to a file that is still open.
 */
import type { PinnedFolder, StoreFileSystem } from '../rpc/file-system.js';
import type { Drive } from './drive.js';
import { queuedFileSystem, routedFileSystem } from './file-systems.js';

/** With this code, readers open their files for reading alone. */
function refusalAt(path: string): Error {
  return Object.assign(new Error(`${path} is not in use, and takes no change`), { code: 'EROFS' });
}

/** The path of a folder, whichever drive is there. */
export class FolderPath {
  readonly path: string;
  /** Reads what is at the path now, and refuses all changes. */
  readonly reader: StoreFileSystem;
  /** Goes by path too, and so is only for creating a folder that is missing. */
  readonly creator: StoreFileSystem;
  readonly #drive: Drive;
  readonly #fs: StoreFileSystem;

  constructor(path: string, drive: Drive, fs: StoreFileSystem) {
    this.path = path;
    this.reader = queuedFileSystem(drive, fs, () => refusalAt(path));
    this.creator = queuedFileSystem(drive, fs);
    this.#drive = drive;
    this.#fs = fs;
  }

  /** Holds the folder that is there now, or the one in `parent`. */
  async hold(parent?: HeldFolder): Promise<HeldFolder> {
    const { path } = this;
    const pin = await (parent?.fs ?? this.creator).pin(path);
    return new HeldFolder(path, pin, this.#drive, this.#fs);
  }
}

export class HeldFolder {
  readonly path: string;
  /** Tells it from all other folders for as long as it is held. */
  readonly id: string;
  readonly fs: StoreFileSystem;
  readonly #pin: PinnedFolder;
  readonly #drive: Drive;
  #state: 'held' | 'given-up' | 'released' = 'held';

  constructor(path: string, pin: PinnedFolder, drive: Drive, byPath: StoreFileSystem) {
    this.path = path;
    this.id = pin.id;
    this.#pin = pin;
    this.#drive = drive;
    const fs = routedFileSystem(() => (this.#state === 'released' ? byPath : pin.fs));
    this.fs = queuedFileSystem(drive, fs, () =>
      this.#state === 'held' ? undefined : refusalAt(path),
    );
  }

  /** False once it is hidden, unmounted, moved or removed, so that no start would find it. */
  isAtPath(): Promise<boolean> {
    return this.#drive.run(() => this.#pin.isAtPath());
  }

  giveUp(): void {
    if (this.#state === 'held') this.#state = 'given-up';
  }

  /** Gives it up, and no longer keeps its file system busy. */
  async release(): Promise<void> {
    if (this.#state === 'released') return;
    this.#state = 'released';
    await this.#drive.release(() => this.#pin.release());
  }
}
