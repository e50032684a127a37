/** File systems that are made of others. */
import type { FileLock, VirtualFile } from 'kontiki';
import type { StoreFileSystem } from '../rpc/file-system.js';
import type { Drive } from './drive.js';

/** A folder may have thousands of files. */
const TREE = { patience: 20 };
const FILE = { undo: (file: VirtualFile) => file.close() };
const LOCK = { undo: (lock: FileLock | undefined) => lock?.release() };

function queuedFile(drive: Drive, file: VirtualFile): VirtualFile {
  const writeThrough = file.writeThrough?.bind(file);
  const writeUncached = file.writeUncached?.bind(file);
  const queued: VirtualFile = {
    writev: (buffers, position) => drive.run(() => file.writev(buffers, position)),
    read: (buffer, position) => drive.run(() => file.read(buffer, position)),
    datasync: () => drive.run(() => file.datasync()),
    sync: () => drive.run(() => file.sync()),
    truncate: (sizeBytes) => drive.run(() => file.truncate(sizeBytes)),
    allocate: (sizeBytes) => drive.run(() => file.allocate(sizeBytes)),
    size: () => drive.run(() => file.size()),
    close: () => drive.release(() => file.close()),
  };
  if (writeThrough !== undefined) {
    queued.writeThrough = (buffers, position) => drive.run(() => writeThrough(buffers, position));
  }
  if (writeUncached !== undefined) {
    queued.writeUncached = (buffers, position) => drive.run(() => writeUncached(buffers, position));
  }
  return queued;
}

/** Passes every operation through the queue of a drive. */
export function queuedFileSystem(drive: Drive, fs: StoreFileSystem): StoreFileSystem {
  return {
    open: async (path, flags) =>
      queuedFile(drive, await drive.run(() => fs.open(path, flags), FILE)),
    readFile: (path) => drive.run(() => fs.readFile(path)),
    rename: (from, to) => drive.run(() => fs.rename(from, to)),
    unlink: (path) => drive.run(() => fs.unlink(path)),
    mkdir: (path, options) => drive.run(() => fs.mkdir(path, options)),
    removeTree: (path) => drive.run(() => fs.removeTree(path), TREE),
    list: (path) => drive.run(() => fs.list(path)),
    exists: (path) => drive.run(() => fs.exists(path)),
    stat: (path) => drive.run(() => fs.stat(path)),
    isWritable: (path) => drive.run(() => fs.isWritable(path)),
    syncDirectory: (path) => drive.run(() => fs.syncDirectory(path)),
    freeBytes: (path) => drive.run(() => fs.freeBytes(path)),
    space: (path) => drive.run(() => fs.space(path)),
    deviceOf: (path) => drive.run(() => fs.deviceOf(path)),
    async tryLock(path, content) {
      const lock = await drive.run(() => fs.tryLock(path, content), LOCK);
      return lock && { release: () => drive.release(() => lock.release()) };
    },
  };
}

/** Gives each operation to the file system that `choose` returns for its path. */
export function routedFileSystem(choose: (path: string) => StoreFileSystem): StoreFileSystem {
  return {
    open: (path, flags) => choose(path).open(path, flags),
    readFile: (path) => choose(path).readFile(path),
    rename: (from, to) => choose(from).rename(from, to),
    unlink: (path) => choose(path).unlink(path),
    mkdir: (path, options) => choose(path).mkdir(path, options),
    removeTree: (path) => choose(path).removeTree(path),
    list: (path) => choose(path).list(path),
    exists: (path) => choose(path).exists(path),
    stat: (path) => choose(path).stat(path),
    isWritable: (path) => choose(path).isWritable(path),
    syncDirectory: (path) => choose(path).syncDirectory(path),
    freeBytes: (path) => choose(path).freeBytes(path),
    space: (path) => choose(path).space(path),
    deviceOf: (path) => choose(path).deviceOf(path),
    tryLock: (path, content) => choose(path).tryLock(path, content),
  };
}

export const isWithin = (path: string, folder: string): boolean =>
  path.startsWith(folder) && (path.length === folder.length || path[folder.length] === '/');
