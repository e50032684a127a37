/** The names that a node gives to the files and folders at the top of its directory and disks. */
import { isMirrored } from '../../mirror/trees.js';

const OF_BOTH = /^(in_use\.lock|s3-spool)$/;
const OF_DIRECTORY =
  /^(blocks|host\.lock|kontiki\.(ballast|scratch)|update|copy|mirror\.json(\.\w+)?)$/;
const OF_DISK =
  /^(metadata|containers|backups|incoming|set-aside|probe|(mark|disk\.json)(\.new)?)$/;

export interface NodeFolder {
  readonly path: string;
  readonly kind: 'directory' | 'disk';
}

export function foldersOf(
  directory: string | undefined,
  disks: readonly string[] = [],
): NodeFolder[] {
  const folders = disks.map((path): NodeFolder => ({ path, kind: 'disk' }));
  return directory === undefined ? folders : [{ path: directory, kind: 'directory' }, ...folders];
}

export function isOwnEntry(kind: NodeFolder['kind'], name: string): boolean {
  if (OF_BOTH.test(name)) return true;
  if (kind === 'disk') return OF_DISK.test(name);
  const plain = name.replace(/\.(former|corrupt|outdated)-\d+(\.open)?$/, '');
  return isMirrored(plain) || (name !== 'copy' && OF_DIRECTORY.test(plain));
}
