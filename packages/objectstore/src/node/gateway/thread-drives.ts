import type { Runtime } from 'kontiki';
import { dirname } from 'kontiki/internal';
import { MAX_DEPTH, threadDepth } from '../../common/file-threads.js';
import { Drive } from '../../drive/drive.js';
import { queuedFileSystem } from '../../drive/file-systems.js';
import type { DepthRange } from '../../drive/growing-depth.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { S3GatewayOptions } from '../../s3/index.js';
import type { Conditions } from './protocol.js';

export interface ThreadDrivesOptions {
  readonly runtime: Runtime;
  readonly fileSystem: StoreFileSystem;
  readonly timeoutMs: number;
  conditions(): Pick<Conditions, 'threads' | 'driveDepth' | 'mostReads'>;
}

/** A gateway thread's queue and deadlines for each drive (spec: O-80). */
export class ThreadDrives {
  readonly #options: ThreadDrivesOptions;
  readonly #byPath = new Map<string, { drive: Drive; fs: StoreFileSystem }>();

  constructor(options: ThreadDrivesOptions) {
    this.#options = options;
  }

  readonly readsPerDrive = (): DepthRange => ({
    least: this.#operationsPerDrive(),
    most: this.#options.conditions().mostReads ?? MAX_DEPTH,
  });

  readonly #operationsPerDrive = (): number => {
    const { driveDepth = MAX_DEPTH, threads } = this.#options.conditions();
    return threadDepth(driveDepth, threads);
  };

  at(path: string): StoreFileSystem {
    return this.#queueAt(path).fs;
  }

  #queueAt(path: string): { drive: Drive; fs: StoreFileSystem } {
    const known = this.#byPath.get(path);
    if (known !== undefined) return known;
    const { runtime, fileSystem, timeoutMs } = this.#options;
    const maxRunning = this.#operationsPerDrive;
    const drive = new Drive({ path, runtime, timeoutMs, maxRunning });
    const queue = { drive, fs: queuedFileSystem(drive, fileSystem) };
    this.#byPath.set(path, queue);
    return queue;
  }

  /** The file of this spool loses its name at once, so that its space returns with its thread. */
  spool(
    row: number,
    conditions: () => Pick<Conditions, 'spoolDirectory' | 'spoolFolderId'>,
  ): S3GatewayOptions['spool'] {
    const open: StoreFileSystem['open'] = async (path, flags) => {
      const directory = dirname(path);
      const { drive } = this.#queueAt(directory);
      const pin = await this.at(directory).pin(directory);
      try {
        if (pin.id !== conditions().spoolFolderId) throw new Error('another directory is there');
        const fs = queuedFileSystem(drive, pin.fs);
        const file = await fs.open(`${path}-${row}`, flags);
        await fs.unlink(`${path}-${row}`).catch(async (error) => {
          await file.close();
          throw error;
        });
        return file;
      } finally {
        await drive.release(() => pin.release());
      }
    };
    return {
      fileSystem: { open, freeBytes: (path, skips) => this.at(path).freeBytes(path, skips) },
      get directory() {
        return conditions().spoolDirectory;
      },
    };
  }
}
