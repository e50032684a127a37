import { dirname } from 'kontiki/internal';
import type { StoreFileSystem } from '../rpc/file-system.js';

export interface MountPoint {
  /** The highest folder up to which a path stays on its file system. */
  readonly top: string;
  /** The path and its parents below that. A drive that was mounted at one of them is away. */
  readonly below: readonly string[];
}

export async function mountPointOf(
  fs: Pick<StoreFileSystem, 'deviceOf'>,
  path: string,
): Promise<MountPoint> {
  const { fileSystem } = await fs.deviceOf(path);
  const below: string[] = [];
  let top = path;
  while (top !== dirname(top) && (await fs.deviceOf(dirname(top))).fileSystem === fileSystem) {
    below.push(top);
    top = dirname(top);
  }
  return { top, below };
}
