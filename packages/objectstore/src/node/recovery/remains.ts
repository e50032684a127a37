/** Finds out what a stopped node is, and which of its backups and indexes a restore can use. */
import { resolve } from 'kontiki/internal';
import { randomUuid } from '../../common/ids.js';
import { INDEX_FORMAT } from '../../datanode/index.js';
import { formatAddress, parseAddress } from '../../model/address.js';
import { StoreError } from '../../model/errors.js';
import { type ClusterDescription, lineageOf, ROLE_NAMES } from '../../rpc/api/node-api.js';
import type { Platform } from '../platform.js';
import type { NodeDirectory } from '../startup/node-file.js';
import type { NodeRecord } from '../startup/node-record.js';
import { examineIndex } from './condition.js';
import { Leftovers } from './leftovers.js';
import { afterMoves } from './moves.js';
import type { RestoreRequest } from './restore-plan.js';
import { salvage } from './salvage.js';
import {
  checkSameStore,
  findDisks,
  laterIndexOf,
  namedBackup,
  newestBackup,
  newestHeader,
  positionIn,
  type Source,
  type StoreDisks,
} from './sources.js';
import type { Origin } from './staging.js';

/** What the node is, by its directory or else by its disks, and what it has left. */
export interface Remains {
  readonly node: Pick<NodeRecord, 'id' | 'address' | 'roles'> & {
    readonly cluster: ClusterDescription;
  };
  readonly disks: StoreDisks;
  /** The backup of the OM and the SCM that was named, or else the newest. */
  readonly backup: Source | undefined;
  /** Its damaged copies and backups too. */
  readonly leftovers: Leftovers;
  /** Where its block index is best taken from. Undefined if it needs none. */
  readonly index: Origin | undefined;
  /** Of the members of the former clusters. */
  readonly addresses: readonly string[];
  readonly formerIds: readonly string[];
}

interface Search {
  /** As `NodeDirectory.view` returns it. */
  readonly platform: Platform;
  /** The one that `platform` is a view of. */
  readonly machine: Platform;
  readonly request: RestoreRequest;
  readonly directory: NodeDirectory;
  warn(text: string): void;
  /** A backup cannot be used as a whole. */
  reject(why: string): void;
}

export async function findRemains(search: Search): Promise<Remains> {
  const { platform, request, directory, warn, reject } = search;
  const { fileSystem: fs } = platform;
  const { source, from, disks: named = [], join: seeds = [], onProgress } = request;
  const { record, path } = directory;
  const isRepair = source === 'backup' && from === undefined;
  const mayDeclareLost = isRepair && record !== undefined && directory.mirror.doubt === 'unproven';
  const disks = await findDisks(fs, { named, directory: path, record, mayDeclareLost }, warn);
  if (directory.damage !== undefined) warn(directory.damage);
  const { members } = directory.mirror.copies;
  if (source === 'member' && request.directory && !members.some((one) => one.isDirectory)) {
    const used = `The copies in ${members.map((one) => one.path).join(', ')} are read and changed`;
    warn(`${used}, and not ${request.directory}. To go on from that folder, name no --disk`);
  }
  onProgress('Verifying the backups');
  const reading = { mirror: directory.mirror, signal: request.signal };
  const where = { disks: disks.paths };
  const indexBackup = await newestBackup(reading, { ...where, kind: 'index' }, reject);
  let backup: Source | undefined;
  if (from !== undefined) backup = await namedBackup(reading, resolve(from));
  else if (source === 'backup') {
    backup = await newestBackup(reading, { ...where, kind: 'metadata' }, reject);
  }
  // The node's own index was put back with its metadata, and lacks the blocks of the later keys.
  const laterIndex =
    from === undefined ? undefined : await laterIndexOf(reading, { ...where, path: from }, reject);
  const node = identify(
    search,
    laterIndex ?? indexBackup ?? (await newestHeader(fs, disks.paths, 'index')),
    backup ?? (await newestHeader(fs, disks.paths, 'metadata')),
    disks,
  );
  const { mirror } = directory;
  const { cluster } = node;
  const leftovers = new Leftovers({
    platform: search.machine,
    mirror,
    cluster,
    disks: disks.paths,
  });
  if (backup !== undefined) checkSameStore(backup, node);
  const formers = [node.cluster, ...(backup ? [backup.cluster] : [])];
  const addresses = [
    ...formers.flatMap(({ om, scm }) => [...om, ...scm]),
    // A node that was killed during a move may list its members only by their old addresses.
    ...(record ? afterMoves(record, [...cluster.om, ...cluster.scm]) : []),
    ...(record?.succession?.addresses ?? []),
    ...(record?.claim?.clusterId === node.cluster.id ? record.claim.members : []),
    ...seeds.map((text) => formatAddress(parseAddress(text))),
  ];
  return {
    node,
    disks,
    backup,
    leftovers,
    index: laterIndex ?? (await chooseIndex(search, disks, indexBackup, leftovers)),
    addresses: [...new Set(addresses)],
    formerIds: [...new Set(formers.flatMap(lineageOf))],
  };
}

async function chooseIndex(
  { platform, request, directory }: Search,
  disks: StoreDisks,
  backup: Source | undefined,
  found: Leftovers,
): Promise<Origin | undefined> {
  const { record, path, mirror } = directory;
  const { source, from, signal, onProgress } = request;
  const isRepair = source === 'backup' && from === undefined;
  const isChecked = isRepair && record?.startedRoles.includes('datanode') === true;
  if (disks.owner === undefined && !isChecked) return undefined;
  onProgress('Verifying the block index');
  const flush = await examineIndex({ platform, path, signal }, disks.owner?.indexId);
  if (flush !== undefined && mirror.doubt === undefined) return 'own';
  const backedUp =
    backup === undefined ? -1 : await positionIn({ mirror, signal }, backup, 'datanode');
  const salvaged = await salvage({
    ...{ name: 'datanode', format: INDEX_FORMAT, signal, onProgress },
    leftovers: await found.of('datanode'),
    indexId: disks.owner?.indexId,
    beyond: Math.max(flush ?? -1, backedUp),
  });
  return salvaged ?? (flush !== undefined && flush >= backedUp ? 'own' : (backup ?? 'empty'));
}

/** Without a record in its directory or a backup on its disks, it becomes a new node. */
function identify(
  { platform, request, directory }: Search,
  index: Source | undefined,
  backup: Source | undefined,
  disks: StoreDisks,
) {
  const { record, path } = directory;
  const { source, address: given } = request;
  const isMember = record?.roles.includes('om') && record.roles.includes('scm');
  if (source === 'member' && (record?.cluster === undefined || !isMember)) {
    const next = 'Name the directory of a surviving member, or restore a backup';
    const what = `${path} holds no member of both the OM and the SCM`;
    throw new StoreError('InvalidArgument', `${what}. ${next}`);
  }
  const cluster = record?.cluster ?? index?.cluster ?? backup?.cluster ?? disks.cluster;
  const isLookedFor = request.join !== undefined;
  if (cluster === undefined || (cluster === disks.cluster && !isLookedFor)) {
    throw noBackup('at all', request.disks ?? []);
  }
  const node = record ?? index?.node;
  const address = given === undefined ? node?.address : formatAddress(parseAddress(given));
  if (address === undefined) {
    const what = `nothing in the named folders says which address the node of ${path} had`;
    const next =
      'Name every --disk that the node had. Only if all of its other disks are lost, or if it is ' +
      'a new node, give it an --address';
    throw new StoreError('InvalidArgument', `${what}. ${next}`);
  }
  const id = node?.id ?? disks.owner?.nodeId ?? randomUuid(platform.runtime);
  return { id, address, roles: node?.roles ?? ROLE_NAMES, cluster };
}

export function noBackup(what: string, disks: readonly string[]): StoreError {
  const where = disks.length === 0 ? 'no --disk was named' : `it is not on ${disks.join(', ')}`;
  const next =
    'Name every --disk of the node, a running node of the store with --join, or a backup that ' +
    'was made elsewhere with --from';
  return new StoreError('InvalidArgument', `there is no usable backup ${what}: ${where}. ${next}`);
}
