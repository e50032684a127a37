import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { copyFile } from '../../storage/copy-file.js';
import { join } from '../../storage/paths.js';

/**
 * Durably copies a directory tree, except the relative paths for which `exclude` returns true.
 * Returns the number of bytes copied.
 */
export async function copyTree(
  fs: VirtualFileSystem,
  from: string,
  to: string,
  exclude: (path: string) => boolean = () => false,
  below = '',
): Promise<number> {
  await fs.mkdir(to, { recursive: true });
  let bytes = 0;
  for (const { name, isDirectory } of await fs.list(from)) {
    const path = `${below}${name}`;
    if (exclude(path)) continue;
    const [source, target] = [join(from, name), join(to, name)];
    bytes += isDirectory
      ? await copyTree(fs, source, target, exclude, `${path}/`)
      : await copyFile(fs, source, target);
  }
  await fs.syncDirectory(to);
  return bytes;
}
