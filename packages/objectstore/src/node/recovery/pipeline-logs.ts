/** Carries the logs of pipelines over to a block index that `restore` builds (spec: O-137e). */
import { isWithin } from 'kontiki/internal';
import { isUnreadable } from '../../db/salvage/damaged-files.js';
import { copyTree, treeOf } from '../../mirror/trees.js';
import { problemOf } from '../../model/errors.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';

export interface LogCopy {
  readonly fs: StoreFileSystem;
  /** The node's directory, and the staged folder of its datanode. */
  readonly directory: string;
  readonly staged: string;
  warn(text: string): void;
}

const ROLE = '/datanode';

/** Resolves to false if the pipeline's log is gone, or has a bad sector. */
export async function copyPipelineLog(copy: LogCopy, pipelineId: string): Promise<boolean> {
  const { fs, directory, staged, warn } = copy;
  const log = `/raft/${pipelineId}`;
  if (!(await fs.exists(directory + ROLE + log))) return false;
  try {
    const all = [...(await treeOf({ fs, path: directory }))];
    const own = all.filter(([name]) => isWithin(name, ROLE + log));
    const tree = new Map(own.map(([name, kind]) => [name.slice(ROLE.length), kind]));
    await copyTree({ fs, path: directory + ROLE }, tree, { fs, path: staged });
    return true;
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    await fs.removeTree(staged + log);
    const what = `${directory + ROLE + log} cannot be read (${problemOf(error)})`;
    warn(`${what}, so its last blocks may be missing. After the startup, run \`fsck\``);
    return false;
  }
}
