import { randomBytes } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { open, rename, rm, stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { badArgument, CliError, ExitCode, lineOf } from 'kontiki/cli';
import { basename, dirname, extname, join } from 'kontiki/internal';

const READ_BYTES = 1024 * 1024;

/** Opens a file, or standard input for `-`. The size is known for a regular file. */
export async function openSource(path: string): Promise<{ body: Readable; size?: number }> {
  if (path === '-') return { body: process.stdin };
  const file = await open(path).catch((cause) => {
    throw new CliError(`cannot read ${path}: ${lineOf(cause)}`, ExitCode.FAILURE, { cause });
  });
  const stats = await file.stat();
  if (stats.isDirectory()) {
    await file.close();
    throw badArgument(`${path} is a directory: name a file, or add --recursive`);
  }
  const body = file.createReadStream({ highWaterMark: READ_BYTES });
  return stats.isFile() && stats.size > 0 ? { body, size: stats.size } : { body };
}

export async function checkIsFolder(path: string): Promise<void> {
  const stats = await stat(path).catch((cause) => {
    throw new CliError(`cannot read ${path}: ${lineOf(cause)}`, ExitCode.FAILURE, { cause });
  });
  if (!stats.isDirectory()) throw badArgument(`${path} is not a folder: leave out --recursive`);
}

/** The media type that a file name's extension stands for, if any. */
export async function contentTypeOf(name: string): Promise<string | undefined> {
  // Its table is large, and only `put` needs it.
  const { default: mime } = await import('mime');
  return mime.getType(extname(name)) ?? undefined;
}

/** What Windows takes for a device, a drive or a stream of a file, or shortens to another name. */
const SPECIAL_ON_WINDOWS = /[<>:"|?*]|[. ]$|^(con|prn|aux|nul|(com|lpt)[\d¹²³])\s*(\.|$)/i;

/** Whether a segment of a key may become the name of a file or folder. */
export function isUsableName(name: string, platform: string = process.platform): boolean {
  if (/^\.{0,2}$|[\p{Cc}\\]/u.test(name)) return false;
  return platform !== 'win32' || !SPECIAL_ON_WINDOWS.test(name);
}

/** The file that a download goes to. Of the key, only the last segment can become a name. */
export async function targetOf(key: string, given: string | undefined): Promise<string> {
  // Whatever keeps a path from being examined is reported when it is written.
  const statsOf = (path: string) => stat(path).catch(() => undefined);
  if (given === '-' || (given !== undefined && !(await statsOf(given))?.isDirectory())) {
    return given;
  }
  const name = basename(key);
  if (!isUsableName(name) || name === '-') {
    throw badArgument(`the key ${key} does not end in a usable file name: name the file`);
  }
  const path = join(given ?? '.', name);
  if ((await statsOf(path))?.isFile() !== false) return path;
  throw badArgument(`${path} is not a regular file: name the file`);
}

/** Writes a stream to standard output for `-`, or to a file that appears only when it is whole. */
export async function save(body: Readable, path: string): Promise<void> {
  if (path === '-') return await pipeline(body, process.stdout, { end: false });
  const existing = await stat(path).catch(() => undefined);
  if (existing !== undefined && !existing.isFile()) {
    return await pipeline(body, createWriteStream(path));
  }
  await saveWhole(body, path, (partial) => rename(partial, path));
}

/** Writes a stream to a new file beside `path`, which `publish` then renames. */
export async function saveWhole(
  body: Readable,
  path: string,
  publish: (partial: string) => unknown,
): Promise<void> {
  // Not derived from the file's name, which may already be as long as a name can be.
  const partial = join(dirname(path), `.${randomBytes(8).toString('hex')}.part`);
  try {
    await pipeline(body, createWriteStream(partial, { flags: 'wx', highWaterMark: READ_BYTES }));
    await publish(partial);
  } catch (error) {
    await rm(partial, { force: true });
    throw error;
  }
}
