import type { Logger } from '../common/logger.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { join } from './paths.js';

/** Suffix of the temporary file that is written and then renamed over the target. */
export const TEMPORARY_SUFFIX = '.tmp';

/**
 * Replaces a file atomically: the old or the new content exists at all times, and the new content
 * is durable when this resolves (spec: storage 2). The temporary file is deleted on failure.
 */
export async function replaceFile(
  fs: VirtualFileSystem,
  directory: string,
  name: string,
  content: Uint8Array,
  logger: Logger,
): Promise<void> {
  await putFile(fs, directory, name, content, logger);
  await fs.syncDirectory(directory);
}

/**
 * Like `replaceFile`, but a power failure may restore the old content until the directory is
 * synced.
 */
export async function putFile(
  fs: VirtualFileSystem,
  directory: string,
  name: string,
  content: Uint8Array,
  logger: Logger,
): Promise<void> {
  const path = join(directory, name);
  const temporary = path + TEMPORARY_SUFFIX;
  try {
    const file = await fs.open(temporary, 'w');
    try {
      await file.writev([content], 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await fs.rename(temporary, path);
  } catch (error) {
    await fs.unlink(temporary).catch((unlinkError: unknown) => {
      logger.log('debug', `${temporary} stays`, { error: unlinkError });
    });
    throw error;
  }
}
