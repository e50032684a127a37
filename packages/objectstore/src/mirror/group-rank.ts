/** Reads a Raft group in one copy, to tell how far it has come and whether it is intact. */
import { readStoredLog } from 'kontiki';
import { inspectStorage } from 'kontiki/internal';
import { codeOf } from '../common/files.js';
import { isUnreadable } from '../db/salvage/damaged-files.js';
import type { Root } from './trees.js';

/** The higher rank wins, number by number. */
export type Rank = readonly number[];

/** The rank of what has a file that cannot be read. Only what is missing ranks lower. */
export const UNREADABLE_RANK: Rank = [-0.5];

/** Whether a group of this rank was read to its end, so that it has no entries beyond its rank. */
export const isIntact = ([, canStart]: Rank): boolean => canStart === 1;

/** The term and the index of the last entry of an intact group. */
export const lastEntryOf = (rank: Rank): Rank => rank.slice(3, 5);

/** False if the `raft-meta` of an intact group is older than its log. */
export const knowsLastTerm = ([, , , last = 0, , current = 0]: Rank): boolean => current >= last;

/** Collects the errors of a file system and of its open files. */
function watched<Target extends object>(target: Target, errors: unknown[]): Target {
  return new Proxy(target, {
    get(_, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function') return value;
      return async (...args: unknown[]) => {
        try {
          const result = await value.apply(target, args);
          return name === 'open' ? watched(result, errors) : result;
        } catch (error) {
          if (codeOf(error) !== 'ENOENT') errors.push(error);
          throw error;
        }
      };
    },
  });
}

async function readRank(root: Root, unit: string): Promise<Rank> {
  // The readers report a failed read like corruption, so only the file system tells them apart.
  const errors: unknown[] = [];
  const [fs, path] = [watched(root.fs, errors), root.path + unit];
  const [inspected, end] = await Promise.allSettled([
    inspectStorage(path, { fs }),
    // Only this notices that the last segment is gone.
    readStoredLog(path, { from: Number.MAX_SAFE_INTEGER - 1, fileSystem: fs }),
  ]);
  for (const error of errors) if (!isUnreadable(error)) throw error;
  if (errors.length > 0) return UNREADABLE_RANK;
  if (inspected.status === 'rejected' || end.status === 'rejected') return [0];
  const { canStart, problems, segments, metadata } = inspected.value;
  const { term = 0, index = -1 } = end.value.last ?? {};
  const entries = segments.reduce((sum, segment) => sum + segment.entries, 0);
  return [1, Number(canStart), -problems.length, term, index, metadata?.term ?? 0, entries];
}

export const isSegment = (name: string): boolean => /\/current\/log_[^/]*$/.test(name);

/** For reading only: the copy `rest`, with the segments of the copy `log` in place of its own. */
export function withLogOf(log: Root, rest: Root): Root {
  const inLog = (path: string): string => log.path + path.slice(rest.path.length);
  const list: Root['fs']['list'] = async (folder) => {
    const own = await rest.fs.list(folder);
    if (!folder.endsWith('/current')) return own;
    const isOfLog = ({ name }: { name: string }): boolean => isSegment(`${folder}/${name}`);
    const segments = (await log.fs.list(inLog(folder))).filter(isOfLog);
    return [...own.filter((entry) => !isOfLog(entry)), ...segments];
  };
  const fs = new Proxy(rest.fs, {
    get(_, name) {
      const method: unknown = Reflect.get(rest.fs, name);
      if (typeof method !== 'function') return method;
      if (name === 'list') return list;
      return (path: string, ...more: unknown[]) =>
        isSegment(path)
          ? Reflect.get(log.fs, name).call(log.fs, inLog(path), ...more)
          : method.call(rest.fs, path, ...more);
    },
  });
  return { path: rest.path, fs };
}

/** Rejects with an error that says nothing about the files, such as EMFILE (spec: O-86e). */
export async function rankOfGroup(root: Root, unit: string): Promise<Rank> {
  const rank = await readRank(root, unit);
  // One error that passes must not decide.
  return rank === UNREADABLE_RANK ? await readRank(root, unit) : rank;
}
