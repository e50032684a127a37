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

/** Rejects with an error that says nothing about the files, such as EMFILE (spec: O-86e). */
export async function rankOfGroup(root: Root, unit: string): Promise<Rank> {
  const rank = await readRank(root, unit);
  // One error that passes must not decide.
  return rank === UNREADABLE_RANK ? await readRank(root, unit) : rank;
}
