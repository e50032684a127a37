import { join, resolve } from 'node:path';

/** Joins path parts as the platform does. */
export function joinPath(...parts: readonly string[]): string {
  return join(...parts);
}

/** Removes paths that name the same directory twice, such as `a/` and `a`. */
export function distinctPaths(paths: readonly string[]): readonly string[] {
  return [...new Map(paths.map((path) => [resolve(path), path])).values()];
}

export function absolutePath(path: string): string {
  return resolve(path);
}
