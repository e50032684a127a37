import { lchown, readdir, stat } from 'node:fs/promises';
import { LOCK_FILE } from '../../server/offline/index.js';
import { join } from '../../storage/paths.js';

/** When run as root, gives the written files to the server's user, so that it can open them. */
export async function giveToOwner(root: string): Promise<void> {
  const current = join(root, 'current');
  const { uid, gid } = await stat(current);
  if (process.getuid?.() !== 0 || uid === 0) return;
  const names = (await readdir(current)).filter((name) => /^(raft-meta|log_)/.test(name));
  for (const path of [join(root, LOCK_FILE), ...names.map((name) => join(current, name))]) {
    await lchown(path, uid, gid);
  }
}
