import { isWithin } from 'kontiki/internal';
import { Backoff } from '../../drive/backoff.js';
import { Drive } from '../../drive/drive.js';
import type { DriveStates } from '../../drive/drive-state.js';
import { routedFileSystem } from '../../drive/file-systems.js';
import { FolderPath, type HeldFolder } from '../../drive/held-folder.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { RoleContext } from '../../rpc/role.js';
import type { DatanodeSettings } from '../settings.js';

/** What belongs to the path of a disk, whichever disk is there. */
export interface DiskQueue {
  readonly drive: Drive;
  readonly location: FolderPath;
  readonly backoff: Backoff;
}

export interface DiskQueuesContext
  extends Pick<RoleContext, 'directory' | 'fileSystem' | 'runtime'> {
  /** For the disks, if `fileSystem` is only for the node's directory. */
  readonly diskFileSystem?: StoreFileSystem | undefined;
  readonly drives?: DriveStates | undefined;
}

/** Gives each disk a queue of its own, so that one which hangs holds up no other (spec: O-80). */
export class DiskQueues {
  /** Passes each operation to the queue of its disk. Only a disk that is in use takes changes. */
  readonly fileSystem: StoreFileSystem;
  /** The drive at this path has become slow or hung, or has ceased to be. */
  onPace: (path: string) => void = () => undefined;
  readonly #context: DiskQueuesContext;
  readonly #settings: DatanodeSettings;
  readonly #byPath = new Map<string, DiskQueue>();
  /** The folder of the disk that was last opened at each path. */
  readonly #folders = new Map<string, HeldFolder>();

  constructor(context: DiskQueuesContext, settings: DatanodeSettings) {
    this.#context = context;
    this.#settings = settings;
    this.fileSystem = routedFileSystem((path) => this.#fileSystemOf(path));
  }

  at(path: string): DiskQueue {
    const known = this.#byPath.get(path);
    if (known !== undefined) return known;
    const { runtime, fileSystem, diskFileSystem = fileSystem } = this.#context;
    const { diskTimeoutMs: timeoutMs, diskCheckMs } = this.#settings;
    diskFileSystem.fileThreads?.addDisk(path);
    const maxRunning = diskFileSystem.fileThreads?.depth;
    const drive = new Drive({
      path,
      runtime,
      timeoutMs,
      maxRunning,
      state: this.#context.drives?.at(path),
      onPace: () => this.onPace(path),
    });
    const location = new FolderPath(path, drive, diskFileSystem);
    const queue = { drive, location, backoff: new Backoff(runtime.clock, diskCheckMs) };
    this.#byPath.set(path, queue);
    return queue;
  }

  /** Leads `fileSystem` into a folder that has proved to be a disk of this node. */
  admit(folder: HeldFolder): void {
    this.#folders.set(folder.path, folder);
  }

  #fileSystemOf(path: string): StoreFileSystem {
    const { directory, fileSystem, diskFileSystem = fileSystem } = this.#context;
    if (isWithin(path, directory)) return fileSystem;
    let disk = '';
    for (const one of this.#byPath.keys()) {
      if (one.length > disk.length && isWithin(path, one)) disk = one;
    }
    return this.#folders.get(disk)?.fs ?? this.#byPath.get(disk)?.location.reader ?? diskFileSystem;
  }
}
