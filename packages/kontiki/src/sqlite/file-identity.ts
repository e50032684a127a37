/**
 * Ties a database to its directory. Both hold the same random name, so a file that was put there by
 * hand is refused, even if both groups have the same id. A leader's copy and an online backup
 * replace the whole directory and come without the second file, which is then written again.
 */
import { randomUUID } from 'node:crypto';
import type { Logger } from '../common/logger.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { replaceFile } from '../storage/atomic-file.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { removeFileDurably } from '../storage/meta/raft-meta-conf.js';
import { dirname, join } from '../storage/paths.js';
import type { Connection } from './driver.js';

const IDENTITY_FILE = 'state.id';

function storedIdentity(connection: Connection): string | undefined {
  const table = "SELECT 1 FROM sqlite_schema WHERE name = '_kontiki_identity'";
  if (connection.prepare(table).get() === undefined) return undefined;
  return String(connection.prepare('SELECT id FROM _kontiki_identity').get()?.['id']);
}

/** Call it before SQLite creates the file. The server decides whether its log can rebuild it. */
export async function forgetLostDatabase(fs: VirtualFileSystem, path: string): Promise<void> {
  if (!(await fs.exists(path))) await removeFileDurably(fs, dirname(path), IDENTITY_FILE);
}

/** `sync` makes the database durable. Rejects with StorageCorruptedError. */
export async function requireOwnDatabase(
  { fs, logger }: { readonly fs: VirtualFileSystem; readonly logger: Logger },
  connection: Connection,
  path: string,
  sync: () => Promise<void>,
): Promise<void> {
  const file = join(dirname(path), IDENTITY_FILE);
  const stored = storedIdentity(connection);
  if (await fs.exists(file)) {
    if (Buffer.from(await fs.readFile(file)).toString() === stored) return;
    throw new StorageCorruptedError(
      path,
      undefined,
      `it belongs to another group or member, since it does not match ${IDENTITY_FILE}. ` +
        "Put this member's own file back, or replace the member",
    );
  }
  const id = stored ?? randomUUID();
  if (stored === undefined) connection.exec(`CREATE TABLE _kontiki_identity AS SELECT '${id}' id`);
  await sync();
  await replaceFile(fs, dirname(path), IDENTITY_FILE, Buffer.from(id), logger);
}
