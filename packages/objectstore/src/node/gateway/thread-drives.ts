import type { Runtime } from 'kontiki';
import { MAX_DEPTH, threadDepth } from '../../common/file-threads.js';
import { Drive } from '../../drive/drive.js';
import { queuedFileSystem } from '../../drive/file-systems.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { S3GatewayOptions } from '../../s3/index.js';
import type { Conditions } from './protocol.js';

export interface ThreadDrivesOptions {
  readonly runtime: Runtime;
  readonly fileSystem: StoreFileSystem;
  readonly timeoutMs: number;
  conditions(): Pick<Conditions, 'threads' | 'driveDepth'>;
}

/** A gateway thread's queue and deadlines for each drive (spec: O-80). */
export class ThreadDrives {
  readonly #options: ThreadDrivesOptions;
  readonly #byPath = new Map<string, StoreFileSystem>();

  constructor(options: ThreadDrivesOptions) {
    this.#options = options;
  }

  /** For its writes, and as many for its reads. */
  readonly operationsPerDrive = (): number => {
    const { driveDepth = MAX_DEPTH, threads } = this.#options.conditions();
    return threadDepth(driveDepth, threads);
  };

  at(path: string): StoreFileSystem {
    const known = this.#byPath.get(path);
    if (known !== undefined) return known;
    const { runtime, fileSystem, timeoutMs } = this.#options;
    const maxRunning = this.operationsPerDrive;
    const fs = queuedFileSystem(new Drive({ path, runtime, timeoutMs, maxRunning }), fileSystem);
    this.#byPath.set(path, fs);
    return fs;
  }

  /** The file of this spool loses its name at once, so that its space returns with its thread. */
  spool(row: number, directory: () => string): S3GatewayOptions['spool'] {
    const open: StoreFileSystem['open'] = async (path, flags) => {
      const fs = this.at(directory());
      const file = await fs.open(`${path}-${row}`, flags);
      await fs.unlink(`${path}-${row}`).catch(async (error) => {
        await file.close();
        throw error;
      });
      return file;
    };
    return {
      fileSystem: { open, freeBytes: (path) => this.at(path).freeBytes(path) },
      get directory() {
        return directory();
      },
    };
  }
}
