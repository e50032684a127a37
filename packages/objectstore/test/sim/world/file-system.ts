import type { VirtualFile, VirtualFileSystem } from 'kontiki';
import { SimInode, type SimProcess } from 'kontiki/internal/simulator';
import type { PinnedFolder, StoreFileSystem } from '#src/rpc/file-system.js';
import type { Removal } from '../observer.js';
import type { Run } from '../run.js';
import { openSectors, readSectors } from './bad-sectors.js';
import type { Machine } from './machine.js';
import { VOLUME_BYTES, type Volume } from './volume.js';

/** The library names the real process and host, whose length would decide how the write tears. */
const ownerFor = (content: string): string => (content.includes('@') ? '1@simulated' : content);

const refuse = (code: string, path: string): Promise<never> =>
  Promise.reject(Object.assign(new Error(`${code}: ${path}`), { code }));

type Place = Pick<Removal, 'machine' | 'volume' | 'path'>;

function shortens(run: Run, place: Place, keptBytes: number, replacement?: SimInode): void {
  const file = place.volume.tree.find(place.path);
  if (!(file instanceof SimInode) || file.sizeBytes <= keptBytes) return;
  const removal = { ...place, file, keptBytes, ...(replacement && { replacement }) };
  run.emit((observer) => observer.onRemoval?.(removal));
}

/** An open file of a container, which tells the invariants before it loses bytes. */
function watched(run: Run, opened: VirtualFile, place: Place): VirtualFile {
  const file = place.volume.tree.find(place.path);
  const truncate = opened.truncate.bind(opened);
  opened.truncate = (sizeBytes) => {
    shortens(run, place, sizeBytes);
    return truncate(sizeBytes);
  };
  const writev = opened.writev.bind(opened);
  opened.writev = (buffers, position) => {
    if (file instanceof SimInode && position < file.sizeBytes) {
      const replacement = SimInode.of(file.content);
      replacement.change(Buffer.concat(buffers), position);
      const isSame =
        Buffer.compare(file.content, replacement.content.subarray(0, file.sizeBytes)) === 0;
      if (!isSame && place.volume.tree.find(place.path) === file) {
        run.emit((observer) =>
          observer.onOverwrite?.({ ...place, file, keptBytes: 0, replacement }),
        );
      }
    }
    return writev(buffers, position);
  };
  return run.scenario.writesThrough ? opened : Object.assign(opened, { writeThrough: undefined });
}

/** How a process finds its files. */
interface View {
  locate(given: string): [Volume, string];
  open(volume: Volume): VirtualFileSystem;
}

/** Where a path leads now. */
function follow(machine: Machine, given: string): [Volume, string] {
  const [volume, path] = machine.locate(given);
  return [machine.covers.get(volume) ?? volume, path];
}

/** The volumes of a machine as one process sees them, each at its mount point. */
export function mountAll(run: Run, machine: Machine, process: SimProcess): StoreFileSystem {
  const mounted = new Map<Volume, VirtualFileSystem>();
  return fileSystemOf(run, machine, {
    locate: (given) => follow(machine, given),
    open(volume) {
      const fs = mounted.get(volume) ?? volume.mount(process);
      mounted.set(volume, fs);
      return fs;
    },
  });
}

/** Paths within the folder stay on the volume that has it now. */
async function pin(run: Run, machine: Machine, view: View, folder: string): Promise<PinnedFolder> {
  const [volume, root] = view.locate(folder);
  await view.open(volume).stat(root);
  let isReleased = false;
  const locate: View['locate'] = (given) => {
    if (isReleased) run.fail('foreign drives', `${machine.host} uses a released pin for ${given}`);
    const isInside = `${given}/`.startsWith(`${folder}/`);
    return isInside ? [volume, root + given.slice(folder.length)] : follow(machine, given);
  };
  return {
    id: volume.name + root,
    nativePath: folder,
    fs: fileSystemOf(run, machine, { ...view, locate }),
    isAtPath: async () => follow(machine, folder)[0] === volume && machine.has(folder),
    async release() {
      isReleased = true;
    },
  };
}

function fileSystemOf(run: Run, machine: Machine, view: View): StoreFileSystem {
  const at = <Result>(
    given: string,
    use: (fs: VirtualFileSystem, path: string, volume: Volume) => Result,
  ): Result => {
    const [volume, path] = view.locate(given);
    return use(view.open(volume), path, volume);
  };
  return {
    open: (given, flags) =>
      at(given, (fs, path, volume) => {
        if (volume.isReadOnly && flags === 'r+') return refuse('EROFS', given);
        if (!flags.startsWith('r')) run.emit((observer) => observer.onCreate?.(machine, given));
        if (!path.includes('/containers/')) return openSectors(fs, volume, path, flags);
        if (flags.startsWith('w') && !flags.includes('x'))
          shortens(run, { machine, volume, path }, 0);
        const opening = openSectors(fs, volume, path, flags);
        return opening.then((file) => watched(run, file, { machine, volume, path }));
      }),
    rename: (from, to) =>
      at(from, (fs, path, volume) => {
        const [target, targetPath] = view.locate(to);
        if (target !== volume) return refuse('EXDEV', from);
        const file = volume.tree.find(path);
        if (file instanceof SimInode) {
          run.emit((observer) => observer.onRename?.(machine, from, file, to));
          shortens(run, { machine, volume, path: targetPath }, 0, file);
        }
        const tell = () => run.emit((observer) => observer.onRenamed?.(machine, from, to));
        return fs.rename(path, targetPath).then(tell);
      }),
    link: (from, to) =>
      at(to, async (fs, path, volume) => {
        const [source, sourcePath] = view.locate(from);
        if (source !== volume || run.scenario.lacksLinks) return refuse('EXDEV', from);
        await fs.stat(sourcePath);
        const code = volume.faultOf({ operation: 'create', path });
        if (code || volume.tree.find(path)) return refuse(code ?? 'EEXIST', to);
        return volume.tree.put(path, volume.tree.file(sourcePath));
      }),
    space: (given) =>
      at(given, async (fs, path, volume) => {
        await fs.stat(path);
        return { totalBytes: VOLUME_BYTES, availableBytes: volume.availableBytes };
      }),
    deviceOf: (given) =>
      at(given, async (fs, path, { name }) => {
        await fs.stat(path);
        return { drive: name, fileSystem: name };
      }),
    freeBytes: (given) =>
      at(given, (fs, path, volume) => fs.stat(path).then(() => volume.availableBytes)),
    readFile: (given) => at(given, (fs, path, volume) => readSectors(fs, volume, path)),
    unlink: (given) => at(given, (fs, path) => fs.unlink(path)),
    mkdir: (given, options) => at(given, (fs, path) => fs.mkdir(path, options)),
    removeTree: (given) => at(given, (fs, path) => fs.removeTree(path)),
    list: (given) => at(given, (fs, path) => fs.list(path)),
    exists: (given) => at(given, (fs, path) => fs.exists(path)),
    stat: (given) => at(given, (fs, path) => fs.stat(path)),
    isWritable: (given) =>
      at(given, async (fs, path, volume) => (await fs.isWritable(path)) && !volume.isReadOnly),
    syncDirectory(given) {
      run.emit((observer) => observer.onDirectorySync?.(machine, given));
      return at(given, (fs, path) => fs.syncDirectory(path));
    },
    pin: (given) => pin(run, machine, view, given),
    tryLock: (given, content) => at(given, (fs, path) => fs.tryLock(path, ownerFor(content))),
  };
}
