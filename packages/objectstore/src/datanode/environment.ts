import { dirname } from 'node:path';
import type { Logger, Runtime, VirtualFileSystem } from 'kontiki';
import type { MessagePool } from 'kontiki/internal';
import type { Database } from '../db/database.js';
import type { StoreFileSystem } from '../rpc/file-system.js';
import type { OpenFiles } from './disk/open-files.js';
import type { DatanodeMetrics } from './metrics.js';
import type { DatanodeSettings } from './settings.js';

/** What all parts of a datanode work with. */
export interface Environment {
  readonly settings: DatanodeSettings;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly metrics: DatanodeMetrics;
  readonly fs: StoreFileSystem;
  readonly files: OpenFiles;
  /** For large reads. */
  readonly buffers: MessagePool;
  /** The block index. */
  readonly index: Database;
  /** Aborts when the datanode closes. */
  readonly signal: AbortSignal;
}

/** The code of a system error, such as `ENOENT`. */
export function codeOf(error: unknown): unknown {
  return (error as { code?: unknown } | undefined)?.code;
}

/** The entries of a folder. One that does not exist has none. */
export async function namesIn(fs: VirtualFileSystem, directory: string): Promise<string[]> {
  try {
    return (await fs.list(directory)).map(({ name }) => name);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return [];
    throw error;
  }
}

/** Removes a file that may not exist. */
export async function removeFile(
  { fs, files }: Pick<Environment, 'fs' | 'files'>,
  path: string,
): Promise<void> {
  await fs.unlink(path).catch((error) => {
    if (codeOf(error) !== 'ENOENT') throw error;
  });
  files.forget(path);
}

/**
 * Writes bytes back to where they were read, unless the file was removed since. If an earlier
 * process has left them, their fsync may have failed, and Linux then skips them in each later one.
 */
export async function writeAgain(
  { files }: Pick<Environment, 'files'>,
  path: string,
  position: number,
  bytes: Uint8Array,
): Promise<void> {
  await files
    .use(path, 'existing', (file) => file.writev([bytes], position))
    .catch((error) => {
      if (codeOf(error) !== 'ENOENT') throw error;
    });
}

/** Durably creates a directory that may exist. Not its parent, whose absence means a lost disk. */
export async function makeDirectory(fs: VirtualFileSystem, path: string): Promise<void> {
  await fs.mkdir(path, { recursive: false }).catch((error) => {
    if (codeOf(error) !== 'EEXIST') throw error;
  });
  await fs.syncDirectory(dirname(path));
}

/** Creates or replaces a small file, atomically and durably. */
export async function replaceFile(
  fs: VirtualFileSystem,
  path: string,
  content: Uint8Array,
): Promise<void> {
  const file = await fs.open(`${path}.new`, 'w');
  try {
    await file.writev([content], 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await fs.rename(`${path}.new`, path);
  await fs.syncDirectory(dirname(path));
}
