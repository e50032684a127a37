import type { VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import { toUnavailableError } from '../../storage/name-error.js';
import { join } from '../../storage/paths.js';

const BLOCK_BYTES = 1 << 20;

/** Ranges of a file to replace with new content of any length. */
export interface FilePatch {
  readonly name: string;
  /** How much of the file is kept. */
  readonly sizeBytes: number;
  /** By ascending position, without overlap. */
  readonly replacements: readonly {
    readonly position: number;
    readonly sizeBytes: number;
    readonly content: Uint8Array;
  }[];
}

/**
 * Replaces a file by a patched copy, durably. A crash leaves the old or the new file, and perhaps
 * the temporary one, which the next call overwrites.
 */
export async function patchFile(
  fs: VirtualFileSystem,
  directory: string,
  patch: FilePatch,
  temporaryName: string,
): Promise<void> {
  const path = join(directory, patch.name);
  const temporary = join(directory, temporaryName);
  try {
    const target = await fs.open(temporary, 'w');
    try {
      let position = 0;
      for await (const block of patchedBlocks(fs, path, patch)) {
        await target.writev([block], position);
        position += block.length;
      }
      await target.sync();
    } finally {
      await target.close();
    }
    await fs.rename(temporary, path);
    await fs.syncDirectory(directory);
  } catch (error) {
    throw toUnavailableError(error, `${path} cannot be replaced`);
  }
}

async function* patchedBlocks(
  fs: VirtualFileSystem,
  path: string,
  patch: FilePatch,
): AsyncGenerator<Uint8Array> {
  const source = await fs.open(path, 'r');
  try {
    let from = 0;
    for (const { position, sizeBytes, content } of patch.replacements) {
      yield* blocksOf(source, path, from, position);
      yield content;
      from = position + sizeBytes;
    }
    yield* blocksOf(source, path, from, patch.sizeBytes);
  } finally {
    await source.close();
  }
}

async function* blocksOf(
  file: VirtualFile,
  path: string,
  from: number,
  to: number,
): AsyncGenerator<Uint8Array> {
  for (let position = from; position < to; ) {
    const block = new Uint8Array(Math.min(BLOCK_BYTES, to - position));
    const count = await file.read(block, position);
    if (count === 0) throw new StorageCorruptedError(path, position, 'it ends here');
    yield block.subarray(0, count);
    position += count;
  }
}
