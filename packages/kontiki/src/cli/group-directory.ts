import { existsSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from '../storage/paths.js';
import { badArgument } from './cli-error.js';

const isOfGroup = (path: string) => existsSync(join(path, 'current'));

/**
 * Resolves a group directory: the given path, or the only group in a storage directory. Throws a
 * CliError that lists the groups if there are several. A path without a group is returned as is,
 * for the caller to reject.
 */
export function groupDirectoryOf(path: string): string {
  const named = resolve(path);
  if (isOfGroup(named) || statSync(named, { throwIfNoEntry: false })?.isDirectory() !== true) {
    return named;
  }
  const groups = readdirSync(named)
    .sort()
    .map((name) => join(named, name))
    .filter(isOfGroup);
  const [only = named, ...others] = groups;
  if (others.length === 0) return only;
  throw badArgument(`${named} has several groups; give one of ${groups.join(', ')}`);
}
