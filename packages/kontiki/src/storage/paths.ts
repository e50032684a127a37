/**
 * Joins and compares the paths of this system. Every result has forward slashes, which Windows
 * takes too. So other code may append `/name` to a result, and split it at `/`. A path that comes
 * from a user goes through one of these functions first.
 */
import native from 'node:path';

let system: typeof native = native;

/** Lets a simulation have the paths of another system. Without one, it returns to this one's. */
export function usePathsOf(other: typeof native = native): void {
  system = other;
}

const isWindows = (): boolean => system.sep === '\\';

/** Elsewhere, a backslash is part of a name. */
const withSlashes = (path: string): string => (isWindows() ? path.replaceAll('\\', '/') : path);

export const join = (...parts: readonly string[]): string => withSlashes(system.join(...parts));
export const dirname = (path: string): string => withSlashes(system.dirname(path));
export const basename = (path: string, suffix?: string): string => system.basename(path, suffix);
export const extname = (path: string): string => system.extname(path);
export const relative = (from: string, to: string): string =>
  withSlashes(system.relative(from, to));

/** A single `/data` gets no drive letter, so that a simulated disk is the same on every system. */
export function resolve(...parts: readonly string[]): string {
  const path = withSlashes(system.resolve(...parts));
  const isRooted = parts.length === 1 && /^[\\/](?![\\/])/.test(parts[0] ?? '');
  return isRooted ? path.replace(/^[a-z]:/i, '') : path;
}

const comparable = (path: string): string => (isWindows() ? withSlashes(path).toLowerCase() : path);

/** Whether `path` is `folder` or lies below it. It resolves neither. */
export function isWithin(path: string, folder: string): boolean {
  const inner = comparable(path);
  const outer = comparable(folder);
  if (!inner.startsWith(outer)) return false;
  return inner.length === outer.length || inner[outer.length] === '/' || outer.endsWith('/');
}

/** Removes paths that name the same directory twice, such as `a/` and `a`. */
export function distinctPaths(paths: readonly string[]): readonly string[] {
  return [...new Map(paths.map((path) => [comparable(system.resolve(path)), path])).values()];
}
