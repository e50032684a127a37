import type { VirtualFile, VirtualFileSystem } from '../runtime/vfs/types.js';

const BLOCK_BYTES = 1 << 20;

/**
 * Copies a file of any size durably, and returns its size in bytes. An existing target is an error
 * (EEXIST) unless `flags` is 'w'.
 */
export async function copyFile(
  fs: VirtualFileSystem,
  from: string,
  to: string,
  flags: 'wx' | 'w' = 'wx',
): Promise<number> {
  const source = await fs.open(from, 'r');
  try {
    return await copyOpenFile(fs, source, to, flags);
  } finally {
    await source.close();
  }
}

/** Like `copyFile`, for a source that is open already. */
export async function copyOpenFile(
  fs: VirtualFileSystem,
  source: VirtualFile,
  to: string,
  flags: 'wx' | 'w' = 'wx',
): Promise<number> {
  const target = await fs.open(to, flags);
  try {
    let position = 0;
    for (;;) {
      // A new buffer each time: a write may still reference the previous one.
      const block = new Uint8Array(BLOCK_BYTES);
      const count = await source.read(block, position);
      if (count === 0) break;
      await target.writev([block.subarray(0, count)], position);
      position += count;
    }
    await target.sync();
    return position;
  } finally {
    await target.close();
  }
}
