import { constants } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { messageOf } from '../../common/errors.js';
import { loadNativeModule, type NativeModule } from '../native-module.js';
import { Descriptor } from './descriptor.js';
import { FileLockUnsupportedError, systemCodeOf } from './errors.js';
import type { FileLock } from './types.js';

/** The part of `fs-native-extensions` that is used. */
interface NativeLocks {
  tryLock(fd: number): boolean;
  unlock(fd: number): void;
}

/** The package's addon, without the JavaScript around it. */
interface LockAddon {
  tryLock(fd: number, offset: number, length: number, isExclusive: boolean): void;
  unlock(fd: number, offset: number, length: number): void;
}

const PACKAGE = 'fs-native-extensions';

/**
 * On Alpine the package looks for a musl build, which it does not ship. Its Linux build uses only
 * functions that musl has too, so that one is loaded directly.
 */
function loadLinuxBuild(): NativeModule<NativeLocks> {
  const root = dirname(createRequire(import.meta.url).resolve(PACKAGE));
  const file = join(root, 'prebuilds', `linux-${process.arch}`, `${PACKAGE}.node`);
  const { module: addon, error } = loadNativeModule<LockAddon>(file);
  if (addon === undefined) return { error };
  const tryLock = (fd: number): boolean => {
    try {
      addon.tryLock(fd, 0, 0, true);
      return true;
    } catch (refusal) {
      if (systemCodeOf(refusal) === 'EAGAIN') return false;
      throw refusal;
    }
  };
  return { module: { tryLock, unlock: (fd) => addon.unlock(fd, 0, 0) } };
}

function loadLocks(): NativeModule<NativeLocks> {
  // There the first lock would end the process, for want of `uv_get_osfhandle`.
  if ('deno' in process.versions)
    return { error: new Error('Deno lacks them. Run servers on Node') };
  const loaded = loadNativeModule<NativeLocks>(PACKAGE);
  const hasNoBuild = systemCodeOf(loaded.error) === 'ADDON_NOT_FOUND';
  return hasNoBuild && process.platform === 'linux' ? loadLinuxBuild() : loaded;
}

let native: NativeModule<NativeLocks> | undefined;

function nativeLocks(): NativeLocks {
  native ??= loadLocks();
  if (native.module === undefined) {
    throw new FileLockUnsupportedError(
      `no file locks on ${process.platform}-${process.arch}: ${messageOf(native.error)}`,
      { cause: native.error },
    );
  }
  return native.module;
}

class HeldLock implements FileLock {
  readonly #file: Descriptor;
  #released: Promise<void> | undefined;

  constructor(file: Descriptor) {
    this.#file = file;
  }

  release(): Promise<void> {
    this.#released ??= this.#unlockAndClose();
    return this.#released;
  }

  async #unlockAndClose(): Promise<void> {
    try {
      nativeLocks().unlock(this.#file.fd);
    } finally {
      await this.#file.close();
    }
  }
}

/**
 * Takes the whole-file write lock without waiting; returns undefined if it is already held (spec:
 * storage 1.6).
 *
 * Linux: an open-file-description record lock (`F_OFD_SETLK`). It conflicts with Java's `fcntl`
 * lock in both directions, and with a second lock in this same process; unlike Java's it is not
 * lost when another descriptor of the file is closed. The kernel drops it when the process dies.
 * macOS: a BSD lock, which excludes other Kontiki processes but not Ratis. Windows: `LockFileEx`.
 * Elsewhere: FileLockUnsupportedError.
 */
export async function tryLockFile(path: string, content: string): Promise<FileLock | undefined> {
  const locks = nativeLocks();
  // An existing file is neither truncated nor recreated: another process may be writing to it.
  const file = await Descriptor.open(path, constants.O_RDWR | constants.O_CREAT, true);
  try {
    if (!locks.tryLock(file.fd)) {
      await file.close();
      return undefined;
    }
    // Longer old content keeps its tail, as in Ratis. The content is only informational, so it need
    // not survive a power failure.
    await file.write([Buffer.from(content, 'utf8')], 0);
    return new HeldLock(file);
  } catch (error) {
    await file.close().catch(() => undefined);
    throw error;
  }
}
