/**
 * Sectors that have lost their bytes. One reads as zeros, or fails each read with EIO until it is
 * written again. It belongs to the inode, so it damages every hard link to its file.
 */
import type { VirtualFile, VirtualFileSystem } from 'kontiki';
import { SimInode } from 'kontiki/internal/simulator';
import type { Volume } from './volume.js';

export const SECTOR_BYTES = 512;

/** By file: the offsets of the sectors that fail. After a power failure they read as zeros. */
const failing = new WeakMap<SimInode, Set<number>>();

const zerosAt = (file: SimInode, at: number): Buffer =>
  Buffer.alloc(Math.min(SECTOR_BYTES, file.sizeBytes - at));

/** The content that a file would have with a bad sector at this offset. */
export function withBadSector(file: SimInode, at: number): Buffer {
  const content = Buffer.from(file.content);
  content.set(zerosAt(file, at), at);
  return content;
}

export function spoilSector(file: SimInode, at: number, givesErrors: boolean): void {
  file.change(zerosAt(file, at), at);
  file.sync(file.changeCount);
  if (givesErrors) failing.set(file, (failing.get(file) ?? new Set<number>()).add(at));
}

/** The sectors that failed read as zeros from now on. */
export function remapSectors(file: SimInode): void {
  failing.delete(file);
}

const failingIn = (file: SimInode, start: number, length: number): number[] =>
  [...(failing.get(file) ?? [])].filter(
    (at) => at < Math.min(file.sizeBytes, start + length) && at + SECTOR_BYTES > start,
  );

const hasFailingSectors = (file: unknown): file is SimInode =>
  file instanceof SimInode && failing.has(file);

function checkSectors(file: SimInode, path: string, start = 0, length = Infinity): void {
  if (failingIn(file, start, length).length === 0) return;
  throw Object.assign(new Error(`EIO: read '${path}' (a bad sector)`), { code: 'EIO' });
}

/** A sector that goes bad while its file is open is still in the page cache. */
function withSectors(opened: VirtualFile, file: SimInode, path: string): VirtualFile {
  const [read, writev] = [opened.read.bind(opened), opened.writev.bind(opened)];
  opened.read = async (buffer, position) => {
    const count = await read(buffer, position);
    checkSectors(file, path, position, buffer.length);
    return count;
  };
  opened.writev = async (buffers, position) => {
    await writev(buffers, position);
    const length = buffers.reduce((sum, one) => sum + one.length, 0);
    for (const at of failingIn(file, position, length)) failing.get(file)?.delete(at);
  };
  return opened;
}

export function openSectors(fs: VirtualFileSystem, { tree }: Volume, path: string, flags: string) {
  const file = flags.startsWith('r') ? tree.find(path) : undefined;
  const opening = fs.open(path, flags);
  return hasFailingSectors(file) ? opening.then((one) => withSectors(one, file, path)) : opening;
}

export function readSectors(fs: VirtualFileSystem, { tree }: Volume, path: string) {
  const file = tree.find(path);
  const reading = fs.readFile(path);
  return hasFailingSectors(file) ? reading.finally(() => checkSectors(file, path)) : reading;
}
