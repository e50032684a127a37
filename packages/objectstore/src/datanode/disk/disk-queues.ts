import { Backoff } from '../../drive/backoff.js';
import { Drive } from '../../drive/drive.js';
import { isWithin, queuedFileSystem, routedFileSystem } from '../../drive/file-systems.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { RoleContext } from '../../rpc/role.js';
import type { DatanodeSettings } from '../settings.js';

/** What belongs to the path of a disk, whichever disk is there. */
export interface DiskQueue {
  readonly drive: Drive;
  readonly fs: StoreFileSystem;
  readonly backoff: Backoff;
}

export interface DiskQueuesContext
  extends Pick<RoleContext, 'directory' | 'fileSystem' | 'runtime'> {
  /** For the disks, if `fileSystem` is only for the node's directory. */
  readonly diskFileSystem?: StoreFileSystem | undefined;
}

/** Gives each disk a queue of its own, so that one which hangs holds up no other (spec: O-80). */
export class DiskQueues {
  /** Passes each operation to the queue of its disk. */
  readonly fileSystem: StoreFileSystem;
  /** The drive at this path has become slow or hung, or has ceased to be. */
  onPace: (path: string) => void = () => undefined;
  readonly #context: DiskQueuesContext;
  readonly #settings: DatanodeSettings;
  readonly #byPath = new Map<string, DiskQueue>();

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
      onPace: () => this.onPace(path),
    });
    const fs = queuedFileSystem(drive, diskFileSystem);
    const queue = { drive, fs, backoff: new Backoff(runtime.clock, diskCheckMs) };
    this.#byPath.set(path, queue);
    return queue;
  }

  #fileSystemOf(path: string): StoreFileSystem {
    const { directory, fileSystem, diskFileSystem = fileSystem } = this.#context;
    if (isWithin(path, directory)) return fileSystem;
    let disk = '';
    for (const one of this.#byPath.keys()) {
      if (one.length > disk.length && isWithin(path, one)) disk = one;
    }
    return this.#byPath.get(disk)?.fs ?? diskFileSystem;
  }
}
