import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { storageOf } from '../db/storage.js';
import { routedFileSystem } from '../drive/file-systems.js';
import { machineFileSystem } from '../rpc/file-system.js';
import { makeFirstCopies } from './first-copies.js';
import { Mirror } from './mirror.js';
import { makeCopy } from './new-copy.js';

/** Calls `before` ahead of each of these methods, which then fails if that throws. */
function guarded(object, names, before) {
  return new Proxy(object, {
    get(_, name) {
      const value = object[name];
      if (typeof value !== 'function') return value;
      if (!names.test(String(name))) return value.bind(object);
      return async (...args) => {
        before();
        return await value.apply(object, args);
      };
    },
  });
}

/** A mirror without a node, with a copy in each of so many folders. It finds those of before. */
export async function mirrorIn(folder: string, count: number, failed: number[] = []) {
  const disks = Array.from({ length: count }, (_, n) => `${folder}/${n}`);
  /** By disk: how many more operations succeed. */
  const fuses = new Map(failed.map((n) => [disks[n], 0]));
  const burn = (path: string) => () => {
    const disk = disks.find((one) => path.startsWith(one))!;
    if (fuses.get(disk) === 0) throw Object.assign(new Error('EIO'), { code: 'EIO' });
    if (fuses.has(disk)) fuses.set(disk, fuses.get(disk)! - 1);
  };
  const failing = (fs) => ({
    ...routedFileSystem((path) => guarded(fs, /./, burn(path))),
    open: async (path, flags) =>
      guarded(await fs.open(path, flags), /write|read|trunc/, burn(path)),
    pin: (path) => fs.pin(path).then((pin) => ({ ...pin, fs: failing(pin.fs) })),
  });
  const real = machineFileSystem();
  const { engine } = storageOf({ fileSystem: real });
  /** By folder: the instance of a database, behind the back of the mirror. */
  const instances = new Map();
  const opening = (how) => async (path) => {
    instances.set(path, await engine[how](path, real));
    return guarded(instances.get(path), /write/, burn(path));
  };
  const copyEngine = { ...engine, create: opening('create'), open: opening('open') };
  const runtime = nodeRuntime();
  const common = { runtime, disks, logger: NULL_LOGGER, signal: new AbortController().signal };
  const mirror = await Mirror.open({
    ...common,
    platform: { runtime, fileSystem: failing(real), processId: process.pid, copyEngine },
    timeoutMs: 600_000,
    identify: async () => undefined,
    onFailure() {},
  });
  const isEmptyDisk = async () => true;
  await makeFirstCopies(mirror, { ...common, nodeId: 'node', wanted: count, isEmptyDisk });
  const context = { ...common, copies: mirror.copies, admissionTo: () => ({ checkFolder() {} }) };
  return { mirror, disks, fuses, instances, copyTo: (place) => makeCopy(context, place) };
}
