/**
 * Ties a database to its directory. Both hold the same random name, so a file that was put there by
 * hand is refused, even if both groups have the same id. A leader's copy and an online backup
 * replace the whole directory and come without the second file, which is then written again. A
 * third file, beside the log, lists the names that this member has had, so a directory that was put
 * there by hand is refused too.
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
const KNOWN_FILE = 'database-ids';

interface Files {
  readonly fs: VirtualFileSystem;
  readonly logger: Logger;
  /** Where the member has its log. */
  readonly currentDirectory: string;
}

async function textOf(fs: VirtualFileSystem, path: string): Promise<string | undefined> {
  return (await fs.exists(path)) ? Buffer.from(await fs.readFile(path)).toString() : undefined;
}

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
  { fs, logger, currentDirectory }: Files,
  connection: Connection,
  path: string,
  sync: () => Promise<void>,
): Promise<void> {
  const stored = storedIdentity(connection);
  const written = await textOf(fs, join(dirname(path), IDENTITY_FILE));
  const known = (await textOf(fs, join(currentDirectory, KNOWN_FILE)))?.split('\n');
  const next = "Put this member's own files back, or replace the member";
  if (written !== undefined && written !== stored) {
    const text = `it belongs to another group or member, since it does not match ${IDENTITY_FILE}`;
    throw new StorageCorruptedError(path, undefined, `${text}. ${next}`);
  }
  if (written !== undefined && known?.includes(written) === false) {
    const text =
      `it belongs to another group or member, since current/${KNOWN_FILE} does not list it, and ` +
      "may have changes that are not in this member's log";
    throw new StorageCorruptedError(dirname(path), undefined, `${text}. ${next}`);
  }
  const id = stored ?? randomUUID();
  if (stored === undefined) connection.exec(`CREATE TABLE _kontiki_identity AS SELECT '${id}' id`);
  if (known?.includes(id) !== true) {
    const text = [...(known ?? []), id].join('\n');
    await replaceFile(fs, currentDirectory, KNOWN_FILE, Buffer.from(text), logger);
  }
  if (written !== undefined) return;
  await sync();
  await replaceFile(fs, dirname(path), IDENTITY_FILE, Buffer.from(id), logger);
}
