import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageUnavailableError } from '../../storage/errors.js';
import { basename, join } from '../../storage/paths.js';
import {
  type BackupReply,
  POLL_MS,
  replyName,
  requestName,
  SILENT_POLLS,
} from '../../storage/snapshot/backup-request.js';

/**
 * Has the server of `root` copy its durable state, and returns the directory of the copy. Open its
 * files at once, since the server removes them after a few seconds. Rejects with
 * StorageUnavailableError. `backup-request.ts` describes the protocol.
 */
export async function requestCopy(fs: VirtualFileSystem, root: string): Promise<string> {
  const id = randomUUID();
  const directory = join(root, 'tmp');
  const [request, reply] = [join(directory, requestName(id)), join(directory, replyName(id))];
  try {
    for (let silentPolls = 0; silentPolls < SILENT_POLLS; silentPolls++) {
      if (await fs.exists(reply)) {
        const found = JSON.parse(Buffer.from(await fs.readFile(reply)).toString()) as BackupReply;
        if ('name' in found) return join(directory, basename(found.name));
        throw new StorageUnavailableError(`the server cannot copy its state: ${found.error}`);
      }
      if ((await fs.exists(directory)) && !(await fs.exists(request))) {
        await (await fs.open(request, 'w')).close();
        silentPolls = 0;
      }
      await sleep(POLL_MS);
    }
  } finally {
    await fs.removeTree(request);
  }
  throw new StorageUnavailableError(
    `the state in ${root} is a database, which only its server can copy while it runs, and no ` +
      'server responds. If it is stopped, leave out --online',
  );
}
