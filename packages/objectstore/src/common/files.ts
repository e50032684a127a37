/** Small operations on files, each with the fsyncs and the handling of absence that it needs. */

import type { VirtualFileSystem } from 'kontiki';
import { dirname } from 'kontiki/internal';

const COPY_BYTES = 1024 * 1024;

/** The code of a system error, such as `ENOENT`. */
export function codeOf(error: unknown): unknown {
  return (error as { code?: unknown } | undefined)?.code;
}

/** Resolves to undefined if the operation finds that its file does not exist. */
export function unlessMissing<Result>(operation: Promise<Result>): Promise<Result | undefined> {
  return operation.catch((error) => {
    if (codeOf(error) !== 'ENOENT') throw error;
    return undefined;
  });
}

/** The entries of a folder. One that does not exist has none. */
export async function namesIn(fs: VirtualFileSystem, directory: string): Promise<string[]> {
  return (await unlessMissing(fs.list(directory)))?.map(({ name }) => name) ?? [];
}

export async function readBuffer(fs: VirtualFileSystem, path: string): Promise<Buffer> {
  const content = await fs.readFile(path);
  return Buffer.from(content.buffer, content.byteOffset, content.length);
}

/** The bytes of a file of any size. Each part is valid until the next one is asked for. */
export async function* contentOf(
  fs: VirtualFileSystem,
  path: string,
): AsyncGenerator<Buffer, void> {
  const file = await fs.open(path, 'r');
  try {
    const buffer = Buffer.allocUnsafe(COPY_BYTES);
    for (let position = 0, count = -1; count !== 0; position += count) {
      count = await file.read(buffer, position);
      if (count > 0) yield buffer.subarray(0, count);
    }
  } finally {
    await file.close();
  }
}

/**
 * Creates or truncates a file, has `fill` write to it, and fsyncs it. Its name is not durable yet.
 */
export async function writeFile(
  fs: VirtualFileSystem,
  path: string,
  fill: (append: (bytes: Uint8Array) => Promise<void>) => Promise<void>,
): Promise<void> {
  const file = await fs.open(path, 'w');
  let position = 0;
  try {
    await fill(async (bytes) => {
      await file.writev([bytes], position);
      position += bytes.length;
    });
    await file.datasync();
  } finally {
    await file.close();
  }
}

/**
 * Creates or replaces a small file, atomically and durably. A drive may be mounted or unmounted at
 * any moment. If `checkDrive` passes, the new content lies on the right one, and on any other the
 * rename finds no file.
 */
export async function replaceFile(
  fs: VirtualFileSystem,
  path: string,
  content: Uint8Array,
  checkDrive?: () => Promise<void>,
): Promise<void> {
  await writeFile(fs, `${path}.new`, (append) => append(content));
  if (checkDrive !== undefined) await checkDrive();
  await fs.rename(`${path}.new`, path);
  await fs.syncDirectory(dirname(path));
}

/** Durably creates a directory that may exist. Not its parent, whose absence means a lost disk. */
export async function makeDirectory(fs: VirtualFileSystem, path: string): Promise<void> {
  await fs.mkdir(path, { recursive: false }).catch((error) => {
    if (codeOf(error) !== 'EEXIST') throw error;
  });
  await fs.syncDirectory(dirname(path));
}
