import posix from 'node:path/posix';
import { IllegalArgumentException } from '../../protocol/exceptions.js';
import type { CallId } from '../../protocol/ids.js';
import { isWithin, join, withSlashes } from '../../storage/paths.js';

const DATA_FILE_NAME = /^(.+)@(\d+)$/;
/** File names are limited to 255 bytes; the rest is reserved for the version. */
const MAX_NAME_BYTES = 230;

/**
 * The relative path that a client's path means (spec: examples 5.3). Throws
 * IllegalArgumentException when it is not strictly below the root, or too long.
 */
export function normalizePath(path: string, directory: string): string {
  // A client's relative path is read in the same way on every system.
  const root = posix.resolve('/', withSlashes(directory));
  const full = posix.resolve(root, isWithin(path, directory) ? `/${withSlashes(path)}` : path);
  if (full === root) {
    throw new IllegalArgumentException(
      `The file path ${path} resolved to ${full} is the root directory ${root}`,
    );
  }
  const prefix = root.endsWith('/') ? root : `${root}/`;
  if (!full.startsWith(prefix)) {
    throw new IllegalArgumentException(
      `The file path ${path} resolved to ${full} is not a sub-path under root directory ${root}`,
    );
  }
  const relative = full.slice(prefix.length);
  if (encodeURIComponent(relative).length > MAX_NAME_BYTES) {
    throw new IllegalArgumentException(`The file path ${path} is too long`);
  }
  return relative;
}

/**
 * The data file of one version of a path, in a flat folder. Each version has its own name, so an
 * uncommitted write cannot affect committed data.
 */
export function dataFilePath(directory: string, path: string, versionId: number): string {
  return join(directory, `${encodeURIComponent(path)}@${versionId}`);
}

/** Parses the name of a data file; undefined for other names. */
export function parseDataFileName(name: string): { path: string; versionId: number } | undefined {
  const match = DATA_FILE_NAME.exec(name);
  if (match?.[1] === undefined) return undefined;
  const versionId = Number(match[2]);
  if (!Number.isSafeInteger(versionId)) return undefined;
  try {
    return { path: decodeURIComponent(match[1]), versionId };
  } catch {
    // Not percent-encoded: not ours.
    return undefined;
  }
}

/** The file that a data stream is written to until its log entry comes. */
export function partFilePath(directory: string, clientUuid: string, streamId: CallId): string {
  return join(directory, `${clientUuid}_${streamId}.part`);
}

export function isPartFileName(name: string): boolean {
  return /^[\da-f-]{36}_-?\d+\.part$/.test(name);
}
