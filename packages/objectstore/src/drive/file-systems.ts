/** File systems that are made of others. */
import type { FileLock, VirtualFile } from 'kontiki';
import type { PinnedFolder, StoreFileSystem } from '../rpc/file-system.js';
import type { Drive } from './drive.js';

/** A folder may have thousands of files. */
const TREE = { patience: 20 };
const FILE = { undo: (file: VirtualFile) => file.close() };
const LOCK = { undo: (lock: FileLock | undefined) => lock?.release() };
const PIN = { undo: (pin: PinnedFolder) => pin.release() };

function queuedFile(drive: Drive, change: Drive['run'], file: VirtualFile): VirtualFile {
  const writeThrough = file.writeThrough?.bind(file);
  const writeUncached = file.writeUncached?.bind(file);
  const queued: VirtualFile = {
    writev: (buffers, position) => change(() => file.writev(buffers, position)),
    read: (buffer, position) => drive.run(() => file.read(buffer, position)),
    datasync: () => drive.run(() => file.datasync()),
    sync: () => drive.run(() => file.sync()),
    truncate: (sizeBytes) => change(() => file.truncate(sizeBytes)),
    allocate: (sizeBytes) => change(() => file.allocate(sizeBytes)),
    size: () => drive.run(() => file.size()),
    close: () => drive.release(() => file.close()),
  };
  if (writeThrough !== undefined) {
    queued.writeThrough = (buffers, position) => change(() => writeThrough(buffers, position));
  }
  if (writeUncached !== undefined) {
    queued.writeUncached = (buffers, position) => change(() => writeUncached(buffers, position));
  }
  return queued;
}

/**
 * Passes every operation through the queue of a drive. `refusalOfChange` is asked as each change
 * leaves the queue.
 */
export function queuedFileSystem(
  drive: Drive,
  fs: StoreFileSystem,
  refusalOfChange?: () => Error | undefined,
): StoreFileSystem {
  const change: Drive['run'] = (start, options) =>
    drive.run(() => {
      const refusal = refusalOfChange?.();
      return refusal === undefined ? start() : Promise.reject(refusal);
    }, options);
  return {
    async open(path, flags) {
      const open = () => fs.open(path, flags);
      const file = await (flags === 'r' ? drive.run(open, FILE) : change(open, FILE));
      return queuedFile(drive, change, file);
    },
    pin: (path) => change(() => fs.pin(path), PIN),
    readFile: (path) => drive.run(() => fs.readFile(path)),
    rename: (from, to) => change(() => fs.rename(from, to)),
    link: (from, to) => change(() => fs.link(from, to)),
    unlink: (path) => change(() => fs.unlink(path)),
    mkdir: (path, options) => change(() => fs.mkdir(path, options)),
    removeTree: (path) => change(() => fs.removeTree(path), TREE),
    list: (path) => drive.run(() => fs.list(path)),
    exists: (path) => drive.run(() => fs.exists(path)),
    stat: (path) => drive.run(() => fs.stat(path)),
    isWritable: (path) => drive.run(() => fs.isWritable(path)),
    syncDirectory: (path) => change(() => fs.syncDirectory(path)),
    freeBytes: (...args) => drive.run(() => fs.freeBytes(...args)),
    space: (path) => drive.run(() => fs.space(path)),
    deviceOf: (path) => drive.run(() => fs.deviceOf(path)),
    async tryLock(path, content) {
      const lock = await change(() => fs.tryLock(path, content), LOCK);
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
    link: (from, to) => choose(to).link(from, to),
    unlink: (path) => choose(path).unlink(path),
    mkdir: (path, options) => choose(path).mkdir(path, options),
    removeTree: (path) => choose(path).removeTree(path),
    list: (path) => choose(path).list(path),
    exists: (path) => choose(path).exists(path),
    stat: (path) => choose(path).stat(path),
    isWritable: (path) => choose(path).isWritable(path),
    syncDirectory: (path) => choose(path).syncDirectory(path),
    freeBytes: (path, skipsReserved) => choose(path).freeBytes(path, skipsReserved),
    space: (path) => choose(path).space(path),
    deviceOf: (path) => choose(path).deviceOf(path),
    pin: (path) => choose(path).pin(path),
    tryLock: (path, content) => choose(path).tryLock(path, content),
  };
}
