/** `disk.json`: which cluster, node and block index a disk belongs to. */

import type { VirtualFileSystem } from 'kontiki';
import { syncAncestors } from 'kontiki/internal';
import * as v from 'valibot';
import { codeOf, replaceFile } from '../../common/files.js';
import { type ErrorDetails, withNextStep } from '../../model/errors.js';
import { decodeJson, encodeJson } from '../../rpc/control/control-protocol.js';
import type { Environment } from '../environment.js';
import type { Disk } from './disk.js';

const FORMAT_VERSION = 1;
const IDENTITY_FILE = 'disk.json';
export const LOCK_FILE = 'in_use.lock';
/** What a disk may hold before it is formatted. A node without `--dir` begins in `metadata`. */
const LEFTOVERS = new Set([
  'lost+found',
  `${IDENTITY_FILE}.new`,
  'mark.new',
  LOCK_FILE,
  'metadata',
]);

/** A node cannot tell what a disk that it cannot open has, so it never advises to empty one. */
const KEEP_IT =
  'It may have the only copy of some objects, so keep it as it is. To go on without it, put an ' +
  'empty drive or directory in its place';

const VERSIONED = v.object({ version: v.number() });
const IDENTITY = v.object({
  id: v.string(),
  clusterId: v.string(),
  nodeId: v.string(),
  indexId: v.string(),
});

export type DiskIdentity = v.InferOutput<typeof IDENTITY>;

/** The error that keeps a disk out of use. `status` shows its problem and its next step. */
export function unusable(problem: string, next: string, details: ErrorDetails = {}): Error {
  return withNextStep('InvalidConfiguration', problem, next, { details });
}

/** Undefined if there is none. */
export async function readDiskIdentity(
  fs: VirtualFileSystem,
  path: string,
): Promise<DiskIdentity | undefined> {
  const file = `${path}/${IDENTITY_FILE}`;
  let json: unknown;
  try {
    json = decodeJson(await fs.readFile(file));
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    if (!(error instanceof SyntaxError)) throw error;
  }
  if (v.is(VERSIONED, json) && json.version !== FORMAT_VERSION) {
    throw withNextStep(
      'UnsupportedFormat',
      `it has format version ${json.version}, and this release reads version ${FORMAT_VERSION}`,
      'Start the release that wrote it',
    );
  }
  if (v.is(VERSIONED, json) && v.is(IDENTITY, json)) return json;
  const next = `Restore that file. ${KEEP_IT}`;
  throw withNextStep('Corrupt', `${file} is corrupt`, next);
}

/** What is at a disk's path now may be an empty mount point, or another disk. */
export async function isMounted(fs: VirtualFileSystem, disk: Disk): Promise<boolean> {
  const identity = await readDiskIdentity(fs, disk.path);
  return identity?.id === disk.id && (await disk.folder?.isAtPath()) === true;
}

export async function assertMounted(fs: VirtualFileSystem, disk: Disk): Promise<void> {
  if (!(await isMounted(fs, disk))) throw new Error(`${disk.path} is not mounted`);
}

/** Throws if the disk is not this owner's. */
export function checkOwner(
  found: DiskIdentity,
  owner: Omit<DiskIdentity, 'id'>,
  formerClusterIds: readonly string[],
): void {
  if (found.clusterId !== owner.clusterId && !formerClusterIds.includes(found.clusterId)) {
    const next = `Check the path. ${KEEP_IT}`;
    throw unusable(`it belongs to the cluster ${found.clusterId}`, next);
  }
  if (found.nodeId !== owner.nodeId) {
    const next = `Give it back to that node. ${KEEP_IT}`;
    const ownerId = found.nodeId;
    throw unusable(`it belongs to the node ${ownerId}`, next, { ownerId });
  }
  if (found.indexId !== owner.indexId) {
    const next = `Restore the directory of this node. ${KEEP_IT}`;
    throw unusable('it belongs to a block index that this node has lost', next);
  }
}

/**
 * It may have empty directories, which set-ups for MinIO make to get buckets. `containers` shows
 * that it was a disk.
 */
export async function isEmptyDisk(fs: VirtualFileSystem, path: string): Promise<boolean> {
  for (const { name, isDirectory } of await fs.list(path)) {
    if (LEFTOVERS.has(name)) continue;
    if (!isDirectory || name === 'containers') return false;
    if ((await fs.list(`${path}/${name}`)).length > 0) return false;
  }
  return true;
}

/** Makes an existing, empty directory a disk. */
export async function formatDisk(
  { fs, logger }: Pick<Environment, 'fs' | 'logger'>,
  path: string,
  identity: DiskIdentity,
): Promise<void> {
  if (!(await isEmptyDisk(fs, path))) {
    const next = 'If it was a disk of the store, restore that file. Otherwise name an empty one';
    throw unusable(`it has no ${IDENTITY_FILE} and is not empty`, next);
  }
  // An earlier process may have made some of these folders, and ended before their fsync. This
  // comes first, because a start that finds the identity relies on the path.
  await syncAncestors(fs, path, logger);
  await writeDiskIdentity(fs, path, identity);
}

export function writeDiskIdentity(fs: VirtualFileSystem, path: string, identity: DiskIdentity) {
  const content = encodeJson({ version: FORMAT_VERSION, ...identity });
  return replaceFile(fs, `${path}/${IDENTITY_FILE}`, content);
}
