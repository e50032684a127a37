/**
 * A container starts as root, because the folders that Docker creates belong to root. With
 * `KONTIKI_RUN_AS`, which the image sets, a node makes its folders writable for a plain user and
 * then becomes that user, before it opens a port. Certificates and secrets have been read by then.
 *
 * A start looks only at the top of each folder. It walks a file or folder there if that is the
 * node's and has another owner, as after a run as root. Each folder changes its owner after its
 * contents, so that the next start finishes an interrupted walk. Nothing else changes its owner: no
 * file of the user's, and no part of a volume that MinIO has written.
 */
import {
  existsSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  type Stats,
  statSync,
} from 'node:fs';
import type { Logger } from 'kontiki';
import { badArgument, lineOf } from 'kontiki/cli';
import { dirname, join, resolve } from 'kontiki/internal';
import { isHanging } from '../../node/startup/folder-looks.js';
import { findHungFolders } from './hung-folders.js';
import { isOwnEntry, type NodeFolder } from './own-entries.js';

export interface User {
  readonly uid: number;
  readonly gid: number;
}

const MAX_ID = 2 ** 31 - 1;
const STAY = 'or set KONTIKI_RUN_AS=root';

/** Undefined if the process is to stay root. */
export function parseUser(text: string): User | undefined {
  if (/^(root|0|0:0|)$/.test(text)) return undefined;
  const [, uid, gid = uid] = /^([1-9]\d*)(?::(\d+))?$/.exec(text) ?? [];
  if (Number(uid) <= MAX_ID && Number(gid) <= MAX_ID) return { uid: Number(uid), gid: Number(gid) };
  const what = `KONTIKI_RUN_AS is ${JSON.stringify(text.slice(0, 40))}`;
  throw badArgument(`${what}: write UID:GID in numbers, such as 1000:1000, or root`);
}

/** The path and the folders above it, as far as they exist and answer, the innermost first. */
function lineage(path: string): (readonly [string, Stats] | undefined)[] {
  const paths = [resolve(path)];
  for (const one of paths) if (one !== dirname(one)) paths.push(dirname(one));
  return paths.map((one) => (existsSync(one) ? [one, statSync(one)] : undefined));
}

/** A folder that belongs to a plain user stays theirs: the node runs as that user. */
export function userFor(folders: readonly NodeFolder[], fallback: User): User {
  const lineages = folders.map(({ path }) => lineage(path));
  for (let depth = 0; lineages.some(({ length }) => depth < length); depth++) {
    const owner = lineages.map((one) => one[depth]?.[1]).find((one) => one && one.uid !== 0);
    if (owner !== undefined) return { uid: owner.uid, gid: owner.gid || fallback.gid };
  }
  return fallback;
}

function give(path: string, { uid, gid }: User): void {
  lchownSync(path, uid, gid);
  // Some shared folders accept the call and ignore it. Each start would walk all of them.
  if (lstatSync(path).uid !== uid) throw new Error('its file system keeps no owners');
}

/** Follows no link. */
function giveTree(path: string, user: User): void {
  const stats = lstatSync(path);
  if (stats.isDirectory()) for (const name of readdirSync(path)) giveTree(join(path, name), user);
  if (stats.uid !== user.uid) give(path, user);
}

/**
 * The folders that exist or may be created. One that would lie in an empty folder may belong on a
 * drive that is not mounted, and would pass for its replacement. Only a new node gets that one.
 */
export function presentOrNew(folders: readonly NodeFolder[]): NodeFolder[] {
  const namesIn = (path: string): string[] => {
    try {
      return readdirSync(path);
    } catch {
      // The node reports a drive that it cannot read.
      return [];
    }
  };
  const isUsed = ({ path }: NodeFolder): boolean =>
    namesIn(path).some((name) => name === 'node.json' || name === 'disk.json');
  if (!folders.some(isUsed)) return [...folders];
  return folders.filter(({ path }) => {
    const [own, ...above] = lineage(path);
    return own !== undefined || namesIn(above.find(Boolean)?.[0] ?? '/').length > 0;
  });
}

/** Creates the folder if need be, and lets the user write to it and to the node's files in it. */
export function handOver({ path: given, kind }: NodeFolder, user: User): void {
  mkdirSync(dirname(resolve(given)), { recursive: true, mode: 0o755 });
  mkdirSync(given, { recursive: true, mode: 0o700 });
  const path = realpathSync(given);
  const names = readdirSync(path);
  if (names.includes('.minio.sys')) return;
  for (const name of names.filter((one) => isOwnEntry(kind, one))) {
    if (lstatSync(join(path, name)).uid !== user.uid) giveTree(join(path, name), user);
  }
  const { uid, mode } = statSync(path);
  if (uid !== user.uid && (mode & 0o007) !== 0o007) give(path, user);
}

/** The groups that the user needs to reach the folders. Throws if no group is enough. */
export function groupsToReach(folders: readonly NodeFolder[], user: User): number[] {
  const above = folders.flatMap(({ path }) => lineage(path).slice(1));
  return above.flatMap((found) => {
    if (found === undefined) return [];
    const [path, { uid, gid, mode }] = found;
    if (uid === user.uid || mode & 0o001) return [];
    if (mode & 0o010) return [gid];
    const what = `the node runs as the user ${user.uid}, who may not enter ${path}`;
    throw badArgument(`${what}: allow that with \`chmod o+rx\`, ${STAY}`);
  });
}

/** Undefined unless the process is root and `KONTIKI_RUN_AS` names another user. */
const wantedUser = (): User | undefined =>
  process.getuid?.() === 0 ? parseUser(process.env['KONTIKI_RUN_AS'] ?? '') : undefined;

/** Call it before anything touches the folders. A node with a single one can only wait for it. */
export async function prepareToLeaveRoot(
  folders: readonly NodeFolder[],
  logger: Logger,
): Promise<void> {
  if (wantedUser() === undefined || folders.length < 2) return;
  await findHungFolders(
    folders.map(({ path }) => path),
    logger,
  );
}

export function leaveRoot(given: readonly NodeFolder[], logger: Logger): void {
  const fallback = wantedUser();
  if (fallback === undefined) return;
  const folders = given.filter(({ path }) => given.length < 2 || !isHanging(path));
  const user = userFor(folders, fallback);
  // Those of `--group-add` stay.
  const added = process.getgroups?.().filter((gid) => gid !== 0) ?? [];
  const groups = [...added, ...groupsToReach(folders, user)];
  for (const folder of presentOrNew(folders)) {
    try {
      handOver(folder, user);
    } catch (error) {
      // The user may be able to write there all the same, or the node may do without this drive.
      logger.log('warn', `${folder.path} was not given to the user ${user.uid}: ${lineOf(error)}`);
    }
  }
  try {
    process.setgroups?.(groups);
    process.setgid?.(user.gid);
    process.setuid?.(user.uid);
  } catch (error) {
    const what = `the node does not run as root, and cannot become the user ${user.uid}`;
    const next = `Start the container as that user (--user ${user.uid}:${user.gid}), ${STAY}`;
    throw badArgument(`${what} (${lineOf(error)}). ${next}`);
  }
}
