/** `node.json`: who this node is, and which cluster it belongs to. */
import { join, resolve } from 'node:path';
import { type FileLock, NULL_LOGGER } from 'kontiki';
import { syncAncestors } from 'kontiki/internal';
import * as v from 'valibot';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import {
  CLUSTER_SCHEMA,
  type ClusterDescription,
  NODE_SCHEMA,
  ROLE_NAMES,
  ROLES_SCHEMA,
  type RoleName,
  type Succession,
} from '../../rpc/api/node-api.js';
import { createDirectory, type StoreFileSystem } from '../../rpc/file-system.js';
import type { Platform } from '../platform.js';

const FORMAT_VERSION = 1;
const FILE_NAME = 'node.json';

export interface NodeRecord {
  readonly id: string;
  readonly address: string;
  readonly roles: readonly RoleName[];
  readonly cluster?: ClusterDescription;
  /** The roles whose directories exist. One that is missing later was lost. */
  readonly startedRoles: readonly RoleName[];
  /** The node has become a member of its groups, and has set the replica count. */
  readonly isSetUp: boolean;
  /** The groups that have removed its member. Their folders are renamed at the next start. */
  readonly formerRoles?: readonly RoleName[];
  /** It has joined a group a second time, and so is no founder any more. */
  readonly hasRejoined?: boolean;
  /** The roles whose restored folders have yet to take the place of the present ones. */
  readonly stagedRoles?: readonly RoleName[] | undefined;
  readonly succession?: Succession | undefined;
  /** It was restored to a later state than the cluster that it then had to join. */
  readonly hadLaterMetadata?: boolean | undefined;
  /** New addresses by old ones, until the OM and the SCM know their members by the new. */
  readonly moves?: Readonly<Record<string, string>> | undefined;
}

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
  moves: v.optional(v.record(v.string(), v.string())),
});

const REJOIN =
  'If the cluster has other nodes, move the whole directory away and start again with --join: ' +
  'the node then gets its data back from them. Otherwise run `kontiki-objectstore restore`';

/** A node's directory, locked against other processes. */
export class NodeDirectory {
  readonly path: string;
  readonly #fs: StoreFileSystem;
  readonly #lock: FileLock;
  #record: NodeRecord | undefined;
  #writing: Promise<unknown> = Promise.resolve();

  private constructor(fs: StoreFileSystem, path: string, lock: FileLock) {
    this.#fs = fs;
    this.path = path;
    this.#lock = lock;
  }

  /** With `mayBeBroken`, lost folders are no error, and an unreadable record counts as none. */
  static async open(
    given: string,
    { fileSystem: fs, processId }: Pick<Platform, 'fileSystem' | 'processId'>,
    { mayBeBroken = false } = {},
  ): Promise<NodeDirectory> {
    const path = resolve(given);
    let lock: FileLock | undefined;
    try {
      await createDirectory(fs, path);
      lock = await fs.tryLock(join(path, 'in_use.lock'), String(processId));
    } catch (cause) {
      const what = `cannot use the directory ${path}: ${messageOf(cause)}`;
      throw new StoreError('InvalidConfiguration', `${what}. Name a writable one`, { cause });
    }
    if (lock === undefined) {
      const next = mayBeBroken
        ? 'Stop it first'
        : 'Stop it, or give this node a directory of its own';
      throw new StoreError('InvalidConfiguration', `another node is using ${path}. ${next}`);
    }
    const directory = new NodeDirectory(fs, path, lock);
    try {
      directory.#record = await readRecord(fs, path, mayBeBroken).catch((error) => {
        if (mayBeBroken && isStoreError(error, 'Corrupt')) return undefined;
        throw error;
      });
      // The last process may have renamed the file into place, or made the folders that lead to
      // it, and ended before the fsync.
      if (directory.#record !== undefined) await fs.syncDirectory(path);
      else await syncAncestors(fs, join(path, FILE_NAME), NULL_LOGGER);
      await directory.#finishSwap();
    } catch (error) {
      await lock.release();
      throw error;
    }
    return directory;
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
      const content = { formatVersion: FORMAT_VERSION, ...record };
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

  /**
   * Stores a record with `stagedRoles`, and puts their folders in place. A later `open` can too.
   */
  async swap(record: NodeRecord): Promise<void> {
    await this.save(record);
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
    await this.save({ ...record, startedRoles: record.stagedRoles, stagedRoles: undefined });
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#writing]);
    await this.#lock.release();
  }
}

async function readRecord(
  fs: StoreFileSystem,
  directory: string,
  mayBeBroken: boolean,
): Promise<NodeRecord | undefined> {
  const path = join(directory, FILE_NAME);
  const exists = await Promise.all(ROLE_NAMES.map((role) => fs.exists(join(directory, role))));
  const present = ROLE_NAMES.filter((_, index) => exists[index]);
  if (!(await fs.exists(path))) {
    const stored = present.filter((role) => role !== 's3');
    if (stored.length === 0) return undefined;
    const what = `${directory} has the data of a node (${stored.join(', ')}), but no ${FILE_NAME}`;
    throw new StoreError('Corrupt', `${what}. Restore that file. ${REJOIN}`);
  }
  const record = parseRecord(path, Buffer.from(await fs.readFile(path)).toString());
  const lost = record.startedRoles.filter((role) => !present.includes(role));
  if (lost.length === 0 || mayBeBroken) return record;
  // A member that forgot its votes and acknowledgements could make the cluster lose writes.
  const what = `${directory} has lost its folder ${lost.join(', ')}`;
  throw new StoreError('Corrupt', `${what}. Mount or restore it. ${REJOIN}`);
}

function parseRecord(path: string, text: string): NodeRecord {
  const corrupt = (why: string): StoreError =>
    new StoreError('Corrupt', `${path} is unreadable: ${why}. Restore it. ${REJOIN}`);
  let content: { formatVersion?: unknown } | null;
  try {
    content = JSON.parse(text.replace(/^\uFEFF/, ''));
  } catch {
    throw corrupt('it is not JSON in UTF-8');
  }
  const version = content?.formatVersion;
  if (typeof version !== 'number') throw corrupt('it has no formatVersion');
  if (version !== FORMAT_VERSION) {
    const what = `${path} has format version ${version}, and this release reads ${FORMAT_VERSION}`;
    throw new StoreError('UnsupportedFormat', `${what}. Start the release that wrote it`);
  }
  const parsed = v.safeParse(SCHEMA, content);
  if (!parsed.success) throw corrupt(`${v.getDotPath(parsed.issues[0])} is invalid`);
  return parsed.output as NodeRecord;
}
