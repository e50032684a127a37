/** `node.json`: who this node is, and which cluster it belongs to. */

import { crc32c, join } from 'kontiki/internal';
import * as v from 'valibot';
import { isKnownLevel, RELEASE_LEVEL } from '../../db/levels.js';
import { RESTORE_ADVICE } from '../../db/records.js';
import { isUnreadable } from '../../db/salvage/damaged-files.js';
import { Mirror, type MirrorOptions } from '../../mirror/mirror.js';
import type { Identity } from '../../mirror/startup-decision.js';
import type { Root } from '../../mirror/trees.js';
import { isStoreError, problemOf, StoreError, withNextStep } from '../../model/errors.js';
import {
  CLUSTER_SCHEMA,
  NODE_SCHEMA,
  ROLE_NAMES,
  ROLES_SCHEMA,
  type RoleName,
} from '../../rpc/api/node-api.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { Platform } from '../platform.js';
import { type NodeRecord, staged, swapped } from './node-record.js';

/**
 * From this version on, the file has a checksum. A node gets it with the second copy of its
 * metadata, because an earlier release would change one copy and not the others. Each later version
 * is a level of the store; see `level-watch.ts`.
 */
const CHECKED_VERSION = 2;
const FILE_NAME = 'node.json';

/** The name of the folder of a former member. */
export const FORMER_MEMBER = /^(om|scm|datanode)\.former-\d+$/;

const roles = ROLES_SCHEMA;
const SCHEMA = v.object({
  ...NODE_SCHEMA.entries,
  cluster: v.optional(CLUSTER_SCHEMA),
  startedRoles: roles,
  isSetUp: v.boolean(),
  formerRoles: v.optional(roles),
  hasRejoined: v.optional(v.boolean()),
  stagedRoles: v.optional(roles),
  succession: v.optional(
    v.object({ addresses: v.array(v.string()), lastIndex: v.optional(v.number()) }),
  ),
  hadLaterMetadata: v.optional(v.boolean()),
  diskOwnerId: v.optional(v.string()),
  claim: v.optional(
    v.object({ address: v.string(), clusterId: v.string(), members: v.array(v.string()) }),
  ),
  moves: v.optional(v.record(v.string(), v.string())),
});

export type DirectoryOptions = Omit<MirrorOptions, 'identify' | 'isForced'> & {
  readonly platform: Pick<Platform, 'checkFolders'>;
  /** Lost folders are no error, an unreadable record counts as none, and any copy will do. */
  readonly mayBeBroken?: boolean;
};

/** A node's directory in all its copies, locked against other processes. */
export class NodeDirectory {
  readonly path: string;
  readonly mirror: Mirror;
  /** With `mayBeBroken`: what is wrong with a `node.json` that counts as missing. */
  damage: string | undefined;
  readonly #fs: StoreFileSystem;
  #record: NodeRecord | undefined;
  #version = 1;
  #writing: Promise<unknown> = Promise.resolve();

  private constructor(mirror: Mirror) {
    this.mirror = mirror;
    this.path = mirror.root;
    this.#fs = mirror.fileSystem;
  }

  static async open(options: DirectoryOptions): Promise<NodeDirectory> {
    const { mayBeBroken = false } = options;
    const folders = [options.directory ?? [], options.disks].flat();
    if (options.platform.checkFolders) await options.platform.checkFolders(folders);
    const mirror = await Mirror.open({ ...options, identify, isForced: mayBeBroken });
    const directory = new NodeDirectory(mirror);
    const { fileSystem: fs, root: path, copies } = mirror;
    try {
      const stored = await readRecord(fs, path, mayBeBroken).catch((error) => {
        if (!mayBeBroken || !(isStoreError(error, 'Corrupt') || isUnreadable(error))) throw error;
        directory.damage = problemOf(error);
        return undefined;
      });
      directory.#record = stored?.record;
      directory.#version = stored?.version ?? (copies.stamp === undefined ? 1 : CHECKED_VERSION);
      // The last process may have renamed the file into place, or made the folders that lead to
      // it, and ended before the fsync.
      if (stored !== undefined) await fs.syncDirectory(path);
      else await copies.change((place) => place.syncPath());
      await directory.#finishSwap();
    } catch (error) {
      await mirror.close();
      throw error;
    }
    return directory;
  }

  /** The platform on which the roles see the copies as one directory. */
  view(platform: Platform): Platform {
    const { fileSystem, engine: databaseEngine } = this.mirror;
    return { ...platform, fileSystem, databaseEngine };
  }

  /** Undefined before the first start. */
  get record(): NodeRecord | undefined {
    return this.#record;
  }

  /** Replaces the file atomically and durably. */
  save(record: NodeRecord): Promise<void> {
    this.#record = record;
    const write = async (): Promise<void> => {
      const path = join(this.path, FILE_NAME);
      const fields = { formatVersion: this.#version, ...record };
      const content = this.#version === 1 ? fields : { ...fields, checksum: checksumOf(fields) };
      const file = await this.#fs.open(`${path}.tmp`, 'w');
      try {
        await file.writev([Buffer.from(`${JSON.stringify(content, undefined, 2)}\n`)], 0);
        await file.sync();
      } finally {
        await file.close();
      }
      await this.#fs.rename(`${path}.tmp`, path);
      await this.#fs.syncDirectory(this.path);
    };
    const written = this.#writing.then(write, write);
    this.#writing = written;
    return written;
  }

  get formatVersion(): number {
    return this.#version;
  }

  /** Makes the releases that do not know this version refuse the directory. */
  async raiseFormat(version = CHECKED_VERSION): Promise<void> {
    this.#version = Math.max(this.#version, version);
    if (this.#record !== undefined) await this.save(this.#record);
  }

  /** Renames the folder of a role, so that the role starts empty. Nothing is deleted. */
  async setAside(role: RoleName): Promise<void> {
    const folder = join(this.path, role);
    if (!(await this.#fs.exists(folder))) return;
    let number = 1;
    while (await this.#fs.exists(`${folder}.former-${number}`)) number++;
    await this.#fs.rename(folder, `${folder}.former-${number}`);
    await this.#fs.syncDirectory(this.path);
  }

  /** Where a restore builds the folder of a role. */
  stagedFolderOf(role: RoleName): string {
    return join(this.path, `${role}.staged`);
  }

  /** Removes what an unfinished restore has built. */
  async discardStaged(): Promise<void> {
    if (this.#record?.stagedRoles !== undefined) return;
    for (const role of ROLE_NAMES) await this.#fs.removeTree(this.stagedFolderOf(role));
  }

  /** Stores a record, and puts the staged folders in place. A later `open` can finish that. */
  async swap(record: NodeRecord, stagedRoles: readonly RoleName[]): Promise<void> {
    const isMirror = this.mirror.places.all.some(({ stamp }) => stamp !== undefined);
    // An earlier release would refuse the disks of a former id, and call them another node's.
    const isGuarded = isMirror || record.diskOwnerId !== undefined;
    if (isGuarded) this.#version = Math.max(this.#version, CHECKED_VERSION);
    await this.mirror.prevail(record.id);
    await this.save({ ...record, ...staged(record, stagedRoles) });
    await this.#finishSwap();
  }

  async #finishSwap(): Promise<void> {
    const record = this.#record;
    if (record?.stagedRoles === undefined) return;
    for (const role of record.stagedRoles) {
      if (!(await this.#fs.exists(this.stagedFolderOf(role)))) continue;
      await this.setAside(role);
      await this.#fs.rename(this.stagedFolderOf(role), join(this.path, role));
    }
    await this.#fs.syncDirectory(this.path);
    await this.save({ ...record, ...swapped(record) });
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#writing]);
    await this.mirror.close();
  }
}

interface Stored {
  readonly version: number;
  readonly record: NodeRecord;
}

const checksumOf = (fields: object): number => crc32c(Buffer.from(JSON.stringify(fields)));

async function identify({ fs, path }: Root): Promise<Identity | undefined> {
  const file = join(path, FILE_NAME);
  try {
    const { id, cluster } = parseRecord(
      file,
      Buffer.from(await fs.readFile(file)).toString(),
    ).record;
    return { id, clusterId: cluster?.id, formerIds: cluster?.formerIds ?? [] };
  } catch (error) {
    if (isStoreError(error, 'UnsupportedFormat')) throw error;
    // If no other copy has the file, the start reads it again, and reports this.
    return undefined;
  }
}

async function readRecord(
  fs: StoreFileSystem,
  directory: string,
  mayBeBroken: boolean,
): Promise<Stored | undefined> {
  const path = join(directory, FILE_NAME);
  const exists = await Promise.all(ROLE_NAMES.map((role) => fs.exists(join(directory, role))));
  const present = ROLE_NAMES.filter((_, index) => exists[index]);
  if (!(await fs.exists(path))) {
    const roles = present.filter((role) => role !== 's3');
    if (roles.length === 0) return undefined;
    const what = `${directory} has the data of a node (${roles.join(', ')}), but no ${FILE_NAME}`;
    throw new StoreError('Corrupt', `${what}. Put that file back if you can. ${RESTORE_ADVICE}`);
  }
  const stored = parseRecord(path, Buffer.from(await fs.readFile(path)).toString());
  const lost = stored.record.startedRoles.filter((role) => !present.includes(role));
  if (lost.length === 0 || mayBeBroken) return stored;
  // A member that forgot its votes and acknowledgements could make the cluster lose writes.
  const what = `${directory} has lost its folder ${lost.join(', ')}`;
  throw new StoreError('Corrupt', `${what}. Mount it if you can. ${RESTORE_ADVICE}`);
}

function parseRecord(path: string, text: string): Stored {
  const corrupt = (why: string): StoreError =>
    withNextStep('Corrupt', `${path} is unreadable: ${why}`, RESTORE_ADVICE);
  let content: { formatVersion?: unknown; checksum?: unknown } | null;
  try {
    content = JSON.parse(text.replace(/^\uFEFF/, ''));
  } catch {
    throw corrupt('it is not JSON in UTF-8');
  }
  const version = content?.formatVersion;
  if (typeof version !== 'number') throw corrupt('it has no formatVersion');
  const { checksum, ...fields } = content ?? {};
  const isKnown = Number.isInteger(version) && isKnownLevel(version);
  const isChecked = checksum !== undefined || (isKnown && version >= CHECKED_VERSION);
  if (isChecked && checksum !== checksumOf(fields)) throw corrupt('it fails its checksum');
  if (!isKnown) {
    const known = `this release reads 1 to ${RELEASE_LEVEL}`;
    const what = `${path} has format version ${version}, and ${known}`;
    throw new StoreError('UnsupportedFormat', `${what}. Start the release that wrote it`);
  }
  const parsed = v.safeParse(SCHEMA, content);
  if (!parsed.success) throw corrupt(`${v.getDotPath(parsed.issues[0])} is invalid`);
  return { version, record: parsed.output as NodeRecord };
}
