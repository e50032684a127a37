/**
 * Joins and compares the paths of this system. On Windows, what is made of an absolute path with
 * forward slashes keeps them. So code that has its folders from `resolveWithSlashes`, as the object
 * store has, may append `/name` to a path and split it at `/`. Other paths get backslashes there.
 */
import native from 'node:path';

let system: typeof native = native;

/** Lets a simulation have the paths of another system. Without one, it returns to this one's. */
export function usePathsOf(other: typeof native = native): void {
  system = other;
}

const isWindows = (): boolean => system.sep === '\\';

/** Elsewhere, a backslash is part of a name. */
export const withSlashes = (path: string): string =>
  isWindows() ? path.replaceAll('\\', '/') : path;

const speltLike = (model: string | undefined, path: string): string =>
  isWindows() && /^([a-z]:)?\/[^\\]*$/i.test(model ?? '') ? withSlashes(path) : path;

export const join = (...parts: readonly string[]): string =>
  speltLike(parts[0], system.join(...parts));
export const dirname = (path: string): string => system.dirname(path);
export const basename = (path: string, suffix?: string): string => system.basename(path, suffix);
export const extname = (path: string): string => system.extname(path);

/** With forward slashes, as a name in a snapshot or an archive has them. */
export const relative = (from: string, to: string): string =>
  withSlashes(system.relative(from, to));

/** A single `/data` gets no drive letter, so that a simulated disk is the same on every system. */
export function resolve(...parts: readonly string[]): string {
  const path = speltLike(parts[0], system.resolve(...parts));
  const isRooted = parts.length === 1 && /^\/(?![\\/])/.test(parts[0] ?? '');
  return isRooted ? path.replace(/^[a-z]:/i, '') : path;
}

export const joinWithSlashes = (...parts: readonly string[]): string => withSlashes(join(...parts));
export const resolveWithSlashes = (...parts: readonly string[]): string =>
  withSlashes(resolve(...parts.map(withSlashes)));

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
