import { randomBytes } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { open, rename, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { badArgument, CliError, ExitCode, lineOf } from 'kontiki/cli';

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
    throw badArgument(`${path} is a directory: name a file, or use \`aws s3 sync\` for a tree`);
  }
  const body = file.createReadStream({ highWaterMark: READ_BYTES });
  return stats.isFile() && stats.size > 0 ? { body, size: stats.size } : { body };
}

/** The file that a download goes to. Of the key, only the last segment can become a name. */
export async function targetOf(key: string, given: string | undefined): Promise<string> {
  const stats = await stat(given ?? '.').catch(() => undefined);
  if (given !== undefined && (given === '-' || !stats?.isDirectory())) return given;
  const name = basename(key);
  if (!/^(\.*|-)$|[\p{Cc}\\]/u.test(name)) return join(given ?? '.', name);
  throw badArgument(`the key ${key} does not end in a usable file name: name the file`);
}

/** Writes a stream to standard output for `-`, or to a file that appears only when it is whole. */
export async function save(body: Readable, path: string): Promise<void> {
  if (path === '-') return await pipeline(body, process.stdout, { end: false });
  const existing = await stat(path).catch(() => undefined);
  if (existing !== undefined && !existing.isFile()) {
    return await pipeline(body, createWriteStream(path));
  }
  const partial = `${path}.${randomBytes(4).toString('hex')}.part`;
  try {
    await pipeline(body, createWriteStream(partial, { flags: 'wx', highWaterMark: READ_BYTES }));
    await rename(partial, path);
  } catch (error) {
    await rm(partial, { force: true });
    throw error;
  }
}
