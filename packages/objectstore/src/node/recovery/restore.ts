/**
 * `restore` and `recover`, on the directory of a stopped node. Both make it the only member of a
 * new cluster that succeeds the former one (`succession.ts`). They differ in where the OM and the
 * SCM come from: a backup, or this node's own members.
 *
 * All new folders are first built under other names. One write of `node.json` then makes them
 * current, and the former ones are renamed. An interruption before that write changes nothing.
 */
import { join, resolve } from 'node:path';
import { NULL_LOGGER, type TlsOptions } from 'kontiki';
import { randomUuid } from '../../common/ids.js';
import { DEFAULT_DATANODE_SETTINGS, INDEX_FORMAT, reconcileIndex } from '../../datanode/index.js';
import { BackupReader, type DatabaseName, pagesOf } from '../../db/backup-file.js';
import { isCorrupt } from '../../db/records.js';
import { formatAddress, parseAddress } from '../../model/address.js';
import { StoreError } from '../../model/errors.js';
import { type ClusterDescription, lineageOf, ROLE_NAMES } from '../../rpc/api/node-api.js';
import { Connections } from '../../rpc/control/connections.js';
import { createDirectory } from '../../rpc/file-system.js';
import type { Platform } from '../platform.js';
import { NodeDirectory, type NodeRecord } from '../startup/node-file.js';
import { createFrom, openDatabase, type Pages, type Seeded, seed, seedFromMember } from './seed.js';
import { checkSameStore, namedBackup, newestBackup, ownerOf, type Source } from './sources.js';
import { checkFormerIsDown } from './succession.js';

export interface RestoreRequest {
  /** `restore` takes the metadata from a `backup`, and `recover` from the `member` on this node. */
  readonly source: 'backup' | 'member';
  /** Optional for a node that has only disks. */
  readonly directory?: string | undefined;
  readonly disks?: readonly string[] | undefined;
  /** Default: the newest backup on the disks. */
  readonly from?: string | undefined;
  /** Default: the address that the node had. */
  readonly address?: string | undefined;
  readonly tls?: TlsOptions | undefined;
  readonly signal: AbortSignal;
  onProgress(text: string): void;
  /** Is called when all is prepared. Nothing changes unless it returns true. */
  confirm(plan: RestorePlan): boolean;
}

export interface RestorePlan {
  readonly schema: 'kontiki.objectstore.restore/1';
  readonly address: string;
  readonly formerClusterId: string;
  /** Absent if the node only gets its block index back, and waits for another that is restored. */
  readonly metadata?: {
    /** Absent if it is this node's own. */
    readonly backup?: { readonly path: string; readonly createdMs: number };
    readonly appliedIndex: number;
    readonly buckets: number;
    readonly keys: number;
  };
  /** Absent if the node's block index is intact, or it has no disks. */
  readonly index?: { readonly path: string; readonly createdMs: number };
  /** The folders that get another name, and are kept. */
  readonly setAside: readonly string[];
  readonly warnings: readonly string[];
}

const SERVICES = ['om', 'scm'] as const;

/** Resolves to the plan, and to whether it was confirmed. */
export async function restoreNode(
  platform: Platform,
  request: RestoreRequest,
): Promise<RestorePlan & { readonly isDone: boolean }> {
  const directory = await NodeDirectory.open({
    platform,
    directory: request.directory,
    disks: request.disks ?? [],
    timeoutMs: DEFAULT_DATANODE_SETTINGS.diskTimeoutMs,
    logger: NULL_LOGGER,
    signal: request.signal,
    // The call that meets the failure rejects.
    onFailure: () => undefined,
    mayBeBroken: true,
  });
  try {
    await directory.discardStaged();
    return await new Restore(directory.view(platform), request, directory).run();
  } finally {
    await directory.discardStaged().finally(() => directory.close());
  }
}

class Restore {
  readonly #platform: Platform;
  readonly #request: RestoreRequest;
  readonly #directory: NodeDirectory;
  readonly #warnings: string[] = [];
  readonly #staged: DatabaseName[] = [];

  constructor(platform: Platform, request: RestoreRequest, directory: NodeDirectory) {
    this.#platform = platform;
    this.#request = request;
    this.#directory = directory;
  }

  async run(): Promise<RestorePlan & { readonly isDone: boolean }> {
    const request = this.#request;
    const directory = this.#directory;
    const disks = await this.#disks();
    const ownerId = await ownerOf(this.#platform.fileSystem, disks, directory.record);
    request.onProgress('Verifying the backups');
    const needsIndex = disks.length > 0 && !(await this.#hasIndex());
    const index = needsIndex || !directory.record ? await this.#newest(disks, 'index') : undefined;
    const backup = await this.#metadataBackup(disks);
    const known = this.#identity(index, backup, ownerId);
    if (backup !== undefined) checkSameStore(backup, known);
    if (needsIndex && index === undefined) throw noIndex(disks);
    const formers = [known.cluster, ...(backup ? [backup.cluster] : [])];
    const addresses = [...new Set(formers.flatMap(({ om, scm }) => [...om, ...scm]))];
    const formerIds = [...new Set(formers.flatMap(lineageOf))];
    await this.#checkDown(addresses, formerIds);

    const hasMetadata = request.source === 'member' || backup !== undefined;
    if (!hasMetadata && !needsIndex) {
      if (directory.record?.succession === undefined)
        throw noBackup('of the OM and the SCM', disks);
      // An earlier run has restored the block index, which is all that these disks have.
      return { ...(await this.#plan(known, undefined, undefined)), isDone: true };
    }
    const om = hasMetadata ? await this.#stageServices(backup, known.cluster.id) : undefined;
    if (needsIndex && index !== undefined) await this.#stageIndex(index, disks);
    const plan = await this.#plan(known, om && { om, backup }, needsIndex ? index : undefined);
    request.signal.throwIfAborted();
    if (!request.confirm(plan)) return { ...plan, isDone: false };

    const { id, address } = known;
    const roles = ROLE_NAMES.filter(
      (role) => known.roles.includes(role) || this.#staged.some((name) => name === role),
    );
    const successor: ClusterDescription = {
      id: randomUuid(this.#platform.runtime),
      formerIds,
      seedIndex: om?.appliedIndex ?? 0,
      founders: [{ id, address, roles }],
      om: [address],
      scm: [address],
    };
    await directory.swap({
      id,
      address,
      roles,
      cluster: om ? successor : known.cluster,
      isSetUp: false,
      startedRoles: [],
      stagedRoles: this.#staged,
      succession: { addresses, ...(om && { lastIndex: om.appliedIndex }) },
    });
    return { ...plan, isDone: true };
  }

  async #disks(): Promise<string[]> {
    const given = (this.#request.disks ?? []).map((disk) => resolve(disk));
    const inside = join(this.#directory.path, 'blocks');
    const hasInside = await this.#platform.fileSystem.exists(join(inside, 'disk.json'));
    return [...new Set([...given, ...(hasInside ? [inside] : [])])];
  }

  /** Whether the node has a block index of which every row can be read. */
  async #hasIndex(): Promise<boolean> {
    const path = join(this.#directory.path, 'datanode/index');
    if (!(await this.#platform.fileSystem.exists(path))) return false;
    try {
      const index = await openDatabase(this.#platform, path, INDEX_FORMAT);
      const records = index.records();
      try {
        while ((await records.next(4096)).length > 0) this.#request.signal.throwIfAborted();
      } finally {
        await records.close();
        await index.close();
      }
      return true;
    } catch (error) {
      if (!isCorrupt(error)) throw error;
      return false;
    }
  }

  #newest(disks: readonly string[], kind: 'index' | 'metadata'): Promise<Source | undefined> {
    return newestBackup(this.#platform.fileSystem, { disks, kind }, (why) => {
      this.#warnings.push(why);
    });
  }

  async #metadataBackup(disks: readonly string[]): Promise<Source | undefined> {
    const { source, from } = this.#request;
    if (source === 'member') return undefined;
    if (from === undefined) return await this.#newest(disks, 'metadata');
    return await namedBackup(this.#platform.fileSystem, resolve(from));
  }

  /**
   * Finds the node's identity in its directory, or else on its disks. Without either, it becomes a
   * new node.
   */
  #identity(index: Source | undefined, backup: Source | undefined, ownerId: string | undefined) {
    const { record, path } = this.#directory;
    const { source, address: given } = this.#request;
    const isMember = SERVICES.every((name) => record?.roles.includes(name));
    if (source === 'member' && (record?.cluster === undefined || !isMember)) {
      const next = 'Name the directory of a surviving member, or restore a backup';
      const what = `${path} holds no member of both the OM and the SCM`;
      throw new StoreError('InvalidArgument', `${what}. ${next}`);
    }
    const cluster = record?.cluster ?? index?.cluster ?? backup?.cluster;
    if (cluster === undefined) throw noBackup('at all', this.#request.disks ?? []);
    const node = record ?? index?.node;
    const address = given === undefined ? node?.address : formatAddress(parseAddress(given));
    if (address === undefined) {
      const next = 'Give it an --address, or name the --disk directories of the node that it was';
      throw new StoreError('InvalidArgument', `${path} becomes a new node. ${next}`);
    }
    const id = ownerId ?? randomUuid(this.#platform.runtime);
    return { id, address, roles: node?.roles ?? ROLE_NAMES, cluster };
  }

  async #checkDown(addresses: readonly string[], formerIds: readonly string[]): Promise<void> {
    const { tls, signal } = this.#request;
    const connections = new Connections({ tls, runtime: this.#platform.runtime });
    await checkFormerIsDown({ connections, signal }, addresses, formerIds).finally(() =>
      connections.close(),
    );
  }

  /** Builds the OM and the SCM in their staged folders, and resolves to what the OM holds. */
  async #stageServices(backup: Source | undefined, clusterId: string): Promise<Seeded> {
    const results: Seeded[] = [];
    for (const name of SERVICES) {
      const target = { name, folder: await this.#stage(name) };
      const own = { folder: join(this.#directory.path, name), clusterId };
      this.#request.onProgress(`Copying the ${name.toUpperCase()}`);
      results.push(
        await (backup === undefined
          ? seedFromMember(this.#platform, target, own, (text) => this.#warnings.push(text))
          : this.#read(backup, name, (pages) => seed(this.#platform, target, pages))),
      );
    }
    return results[0] as Seeded;
  }

  async #stageIndex(backup: Source, disks: readonly string[]): Promise<void> {
    const platform = this.#platform;
    const { signal, onProgress } = this.#request;
    const path = `${await this.#stage('datanode')}/index`;
    await this.#read(backup, 'datanode', (pages) => createFrom(platform, path, pages));
    const index = await openDatabase(platform, path, INDEX_FORMAT);
    const missing = await reconcileIndex({
      index,
      fs: platform.fileSystem,
      disks,
      onProgress(done, total) {
        signal.throwIfAborted();
        onProgress(`Compared ${done} of ${total} containers with the disks`);
      },
    }).finally(() => index.close());
    for (const disk of missing) {
      const next = 'If it still exists, mount it and name it with --disk before you go on';
      this.#warnings.push(`the disk that was at ${disk} had containers, and is missing. ${next}`);
    }
  }

  async #stage(name: DatabaseName): Promise<string> {
    const folder = this.#directory.stagedFolderOf(name);
    await createDirectory(this.#platform.fileSystem, folder);
    this.#staged.push(name);
    return folder;
  }

  async #read<Result>(
    { path }: Source,
    name: DatabaseName,
    use: (pages: Pages) => Promise<Result>,
  ): Promise<Result> {
    const { fileSystem } = this.#platform;
    const { sizeBytes } = await fileSystem.stat(path);
    await using reader = await BackupReader.open(fileSystem, path);
    await reader.header();
    const pages = pagesOf(reader, name);
    return await use(() => {
      this.#request.signal.throwIfAborted();
      const percent = Math.floor((100 * reader.position) / sizeBytes);
      this.#request.onProgress(`Reading the ${name} from ${path}: ${percent} %`);
      return pages();
    });
  }

  async #plan(
    { address, cluster }: Pick<NodeRecord, 'address'> & { readonly cluster: ClusterDescription },
    metadata: { readonly om: Seeded; readonly backup: Source | undefined } | undefined,
    index: Source | undefined,
  ): Promise<RestorePlan> {
    const describe = ({ path, createdMs }: Source) => ({ path, createdMs });
    const setAside: string[] = [];
    for (const path of this.#staged.map((name) => join(this.#directory.path, name))) {
      if (await this.#platform.fileSystem.exists(path)) setAside.push(path);
    }
    const { buckets = 0, keys = 0 } = metadata?.om.statistics ?? {};
    const backup = metadata?.backup && { backup: describe(metadata.backup) };
    return {
      schema: 'kontiki.objectstore.restore/1',
      address,
      formerClusterId: cluster.id,
      ...(metadata && {
        metadata: { ...backup, appliedIndex: metadata.om.appliedIndex, buckets, keys },
      }),
      ...(index && { index: describe(index) }),
      setAside,
      warnings: this.#warnings,
    };
  }
}

function noIndex(disks: readonly string[]): StoreError {
  const what = 'the block index of this node is missing or corrupt';
  const why = `there is no backup of it on ${disks.join(', ')}`;
  const next = 'Name every --disk of the node, or run the command on another node';
  return new StoreError('InvalidArgument', `${what}, and ${why}. ${next}`);
}

function noBackup(what: string, disks: readonly string[]): StoreError {
  const where = disks.length === 0 ? 'no --disk was named' : `it is not on ${disks.join(', ')}`;
  const next = 'Name every --disk of the node, and a backup that was made elsewhere with --from';
  return new StoreError('InvalidArgument', `there is no backup ${what}: ${where}. ${next}`);
}
