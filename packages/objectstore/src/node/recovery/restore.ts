/**
 * `restore` and `recover`, on the directory of a stopped node.
 *
 * `recover` and `restore --from` make the node the only member of a new cluster that succeeds the
 * former one (`succession.ts`), with its own OM and SCM or with those of a backup. A plain
 * `restore` takes the smallest step that lets the node start, and keeps whatever is intact, here or
 * on other nodes (spec: O-90). `RestoreAction` lists the steps.
 *
 * All new folders are first built under other names. One write of `node.json` then makes them
 * current, and the former ones are renamed. An interruption before that write changes nothing.
 * Only a block index that loses no row is replaced by itself, just before that write.
 */

import { join } from 'kontiki/internal';
import { randomUuid } from '../../common/ids.js';
import { freeName } from '../../db/rebuild.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { type ClusterDescription, ROLE_NAMES } from '../../rpc/api/node-api.js';
import { Connections } from '../../rpc/control/connections.js';
import type { Platform } from '../platform.js';
import type { ServiceName } from '../startup/membership.js';
import type { NodeDirectory } from '../startup/node-file.js';
import { type NodeRecord, removedFrom, stateOf, UNSTARTED } from '../startup/node-record.js';
import { rejoinedRecord } from '../startup/rejoin.js';
import { isIntact, judgeDamage } from '../startup/start-plan.js';
import { examineMember, type MemberCondition } from './condition.js';
import { afterMoves } from './moves.js';
import { findRemains, noBackup, type Remains } from './remains.js';
import {
  hasSurvived,
  noDisks,
  noIndex,
  othersAreDown,
  survivorWarning,
  unusedDriveWarnings,
} from './restore-messages.js';
import type { PlannedBackup, RestorePlan, RestoreRequest } from './restore-plan.js';
import {
  type Caller,
  clientOf,
  lookFor,
  type Member,
  type NoticingConnections,
  noticingTls,
} from './running.js';
import { describeSalvaged } from './salvage-report.js';
import { losesNothing, replaceDatabase } from './self-repair.js';
import { chooseStart, type Start } from './service-start.js';
import type { Source } from './sources.js';
import { isBackup, isSalvaged, Staging } from './staging.js';
import { openStopped } from './stopped-node.js';
import { checkFormerIsDown, isSameStore } from './succession.js';

type Members = Readonly<Record<ServiceName, MemberCondition>>;

/** A change whose folders are staged. */
interface Change extends Pick<RestorePlan, 'action' | 'metadata'> {
  /** Absent if nothing changes. */
  readonly record?: NodeRecord;
  /** Runs after the confirmation, and before the record is stored. */
  readonly prepare?: () => Promise<void>;
}

const SERVICES = ['om', 'scm'] as const;

const describe = ({ path, createdMs }: Source): PlannedBackup => ({ path, createdMs });

/** Resolves to the plan, and to whether it was applied. */
export async function restoreNode(
  platform: Platform,
  request: RestoreRequest,
): Promise<RestorePlan & { readonly isDone: boolean }> {
  const directory = await openStopped(platform, request);
  const connections = new Connections({ tls: request.tls, runtime: platform.runtime });
  try {
    await directory.discardStaged();
    return await new Restore(platform, request, directory, connections).run();
  } finally {
    await connections.close();
    await directory.discardStaged().finally(() => directory.close());
  }
}

class Restore {
  readonly #machine: Platform;
  /** On it the copies are one directory. */
  readonly #platform: Platform;
  readonly #request: RestoreRequest;
  readonly #directory: NodeDirectory;
  readonly #caller: Caller & { readonly connections: NoticingConnections };
  readonly #staging: Staging;
  readonly #warnings: string[] = [];
  /** Why each backup that is newer than the one in use cannot be used as a whole. */
  readonly #rejections: string[] = [];
  /** Set if the block index can be repaired where it is, so that the logs of its pipelines stay. */
  #indexRepair: { readonly folder: string; run(): Promise<void> } | undefined;
  readonly #warn = (text: string): void => void this.#warnings.push(text);

  constructor(
    machine: Platform,
    request: RestoreRequest,
    directory: NodeDirectory,
    connections: Connections,
  ) {
    const { signal, onProgress } = request;
    const platform = directory.view(machine);
    this.#machine = machine;
    this.#platform = platform;
    this.#request = request;
    this.#directory = directory;
    this.#caller = { connections: noticingTls(connections), signal };
    this.#staging = new Staging({ platform, directory, signal, onProgress, warn: this.#warn });
  }

  /** A refusal has no plan, so its message names the backups that were rejected. */
  async run(): Promise<RestorePlan & { readonly isDone: boolean }> {
    try {
      return await this.#run();
    } catch (error) {
      if (!isStoreError(error, 'InvalidArgument') || this.#rejections.length === 0) throw error;
      const rejected = `Rejected backups: ${this.#rejections.join('; ')}`;
      throw new StoreError(error.reason, `${error.message}. ${rejected}`, { cause: error });
    }
  }

  async #run(): Promise<RestorePlan & { readonly isDone: boolean }> {
    const request = this.#request;
    const remains = await findRemains({
      platform: this.#platform,
      machine: this.#machine,
      reject: (why) => void this.#rejections.push(why),
      request,
      directory: this.#directory,
      warn: this.#warn,
    });
    const isRepair = request.source === 'backup' && request.from === undefined;
    const change = await (isRepair ? this.#repair(remains) : this.#replace(remains));
    this.#caller.connections.check();
    const plan = await this.#plan(remains, change);
    request.signal.throwIfAborted();
    if (change.record === undefined) return { ...plan, isDone: true };
    if (!request.confirm(plan)) return { ...plan, isDone: false };
    await change.prepare?.();
    await this.#indexRepair?.run();
    await this.#directory.swap(change.record, this.#staging.roles);
    return { ...plan, isDone: true };
  }

  /** `recover` and `restore --from`: the operator has chosen the metadata. */
  async #replace(remains: Remains): Promise<Change> {
    const { backup, addresses, formerIds } = remains;
    await checkFormerIsDown(this.#caller, addresses, formerIds);
    if (backup !== undefined) return await this.#found(remains, { om: [backup], scm: [backup] });
    const { om, scm } = await this.#examineMembers(remains);
    const own = async (name: ServiceName, { log }: MemberCondition): Promise<Start> => [
      'own',
      log === undefined ? undefined : await remains.leftovers.log(name),
    ];
    return await this.#found(remains, { om: await own('om', om), scm: await own('scm', scm) });
  }

  async #repair(remains: Remains): Promise<Change> {
    const { record, mirror } = this.#directory;
    const { node, index, addresses } = remains;
    const members = await this.#examineMembers(remains);
    const state = record === undefined ? 'new' : stateOf(record);
    const isRestored = state === 'restored' || state === 'awaiting';
    const isOldCopy = mirror.doubt !== undefined || record?.claim?.clusterId === node.cluster.id;
    const broken = SERVICES.filter(
      (name) => record?.startedRoles.includes(name) && (!members[name].isIntact || isOldCopy),
    );
    const isSound = broken.length === 0 && (index ?? 'own') === 'own' && !isOldCopy;
    const lost = isSound ? 'nothing' : broken.length > 0 ? 'members' : 'rest';
    if (isIntact({ state, lost })) return { action: 'none' };

    // A restored node that has not run yet joins another restored one by itself.
    const { nodes, leader } = await lookFor(this.#caller, addresses, ({ cluster }) =>
      isRestored ? remains.formerIds.includes(cluster.id) : isSameStore(cluster, node.cluster),
    );
    const others = record === undefined ? [] : otherMembers(record, node.cluster);
    const survivor = survivorAmong(nodes, node.cluster);
    const action = judgeDamage({
      state,
      lost,
      leader: leader ? (leader.cluster.id === node.cluster.id ? 'own' : 'other') : 'none',
      hasOthers: others.length > 0,
      hasSurvivor: survivor !== undefined,
    });
    switch (action) {
      case 'none':
        return { action };
      case 'keep':
        return await this.#keep(remains, record as NodeRecord, broken, leader);
      case 'rejoin':
        return await this.#rejoin(remains, leader as Member);
      case 'others are down':
        throw othersAreDown(remains, others, broken);
      case 'survivor':
        throw hasSurvived(survivor as Member);
      case 'found':
        return await this.#foundFromLatest(remains, members, isSound && isRestored);
    }
  }

  /** The groups must forget a member that has lost its log, since it has forgotten its votes. */
  async #keep(
    remains: Remains,
    record: NodeRecord,
    broken: readonly ServiceName[],
    leader: Member | undefined,
  ): Promise<Change> {
    const hasScm = record.startedRoles.includes('scm') && !broken.includes('scm');
    const scm = hasScm ? join(this.#directory.path, 'scm') : undefined;
    await this.#stageIndex(remains, leader !== undefined, scm);
    if (leader === undefined || broken.length === 0) return { action: 'keep-cluster', record };
    const { runtime } = this.#platform;
    const { claim: _settled, ...kept } = record;
    return {
      action: 'rejoin',
      record: { ...kept, cluster: leader.cluster, ...removedFrom(record, broken) },
      prepare: async () => {
        const { signal } = this.#request;
        for (const name of broken) {
          const group = clientOf({ ...this.#caller, runtime }, name, leader.cluster);
          await group.call('removeMember', { nodeId: record.id }, { signal });
        }
      },
    };
  }

  async #rejoin(remains: Remains, { cluster }: Member): Promise<Change> {
    const { node, disks, index } = remains;
    // The logs of the pipelines belong to the former id.
    if (index === 'own' || isSalvaged(index)) await this.#staging.addIndex(index, disks);
    else await this.#stageIndex(remains, true);
    const record = rejoinedRecord(this.#platform.runtime, node, cluster, disks);
    return { action: 'rejoin', record };
  }

  async #foundFromLatest(remains: Remains, members: Members, isAwaiting: boolean): Promise<Change> {
    const { node, addresses, disks, index } = remains;
    const context = { ...this.#request, platform: this.#platform, mirror: this.#directory.mirror };
    const om = await chooseStart(context, remains, 'om', members.om);
    const scm = await chooseStart(context, remains, 'scm', members.scm);
    if (om !== undefined && scm !== undefined) {
      const others = addresses.filter((address) => address !== node.address);
      if (others.length > 0) this.#warn(survivorWarning(others));
      return await this.#found(remains, { om, scm });
    }
    if (isAwaiting) return { action: 'none' };
    if (index === undefined || index === 'own')
      throw noBackup('of the OM and the SCM', disks.paths);
    await this.#stageIndex(remains, false);
    return { action: 'await-cluster', record: restoredRecord(remains, { addresses }) };
  }

  async #found(remains: Remains, starts: Readonly<Record<ServiceName, Start>>): Promise<Change> {
    const { node, addresses, formerIds } = remains;
    const { appliedIndex, statistics } = await this.#stageService('om', starts.om);
    await this.#stageService('scm', starts.scm);
    await this.#stageIndex(remains, false, this.#directory.stagedFolderOf('scm'));
    const { id, address } = node;
    const roles = ROLE_NAMES.filter(
      (role) => node.roles.includes(role) || this.#staging.roles.some((name) => name === role),
    );
    const cluster: ClusterDescription = {
      id: randomUuid(this.#platform.runtime),
      formerIds,
      seedIndex: appliedIndex,
      ...(node.cluster.expiresUploads && { expiresUploads: true }),
      founders: [{ id, address, roles }],
      om: [address],
      scm: [address],
    };
    const succession = { addresses, lastIndex: appliedIndex };
    const { buckets = 0, keys = 0 } = statistics ?? {};
    const [om] = starts.om;
    const [scm] = starts.scm;
    return {
      action: 'new-cluster',
      record: { ...restoredRecord(remains, succession), roles, cluster },
      metadata: {
        ...(isBackup(om) && { backup: describe(om) }),
        ...(isBackup(scm) && { scmBackup: describe(scm) }),
        appliedIndex,
        buckets,
        keys,
      },
    };
  }

  async #stageService(name: ServiceName, [origin, log]: Start) {
    const seeded = await this.#staging.addService(name, origin, log);
    if (seeded.logProblem === undefined) return seeded;
    const span =
      'the last second, or the last minute on a node with several copies of its metadata';
    const usually = isBackup(origin) || origin === 'empty' ? '' : `: usually those of ${span}`;
    const lost = `Any change after the entry ${seeded.appliedIndex} is lost${usually}`;
    this.#warn(`the log in ${log?.path} cannot be used in full (${seeded.logProblem}). ${lost}`);
    return seeded;
  }

  /**
   * Without a backup of its index, a node is of use only beside others that have the data, or with
   * shards that the SCM in the folder `scm` knows.
   */
  async #stageIndex({ index, disks }: Remains, hasOthers: boolean, scm?: string): Promise<void> {
    if (index === undefined || index === 'own') return;
    if (isSalvaged(index) && losesNothing(index)) {
      const folder = join(this.#directory.path, 'datanode/index');
      const aside = await freeName(this.#platform.fileSystem, folder);
      if (aside !== undefined) {
        const run = () => replaceDatabase(this.#platform, [folder, aside], index);
        this.#indexRepair = { folder, run };
        return void this.#staging.combined.push(describeSalvaged('datanode', index));
      }
    }
    if (index === 'empty') {
      const hasSource = hasOthers || (scm !== undefined && (await this.#staging.hasShards(scm)));
      if (disks.owner === undefined) throw noDisks(this.#request.disks ?? [], hasOthers);
      if (!hasSource) throw noIndex(disks.paths);
      const source = hasOthers ? 'the other nodes supply the blocks' : 'their trailers fill it';
      const kept = `The files on the disks are kept, and ${source}`;
      this.#warn(`there is no usable backup of the block index, so it begins empty. ${kept}`);
    }
    await this.#staging.addIndex(index, disks, hasOthers ? undefined : scm);
  }

  async #examineMembers({ node: { cluster } }: Remains): Promise<Members> {
    const { signal, onProgress } = this.#request;
    const examination = { platform: this.#platform, path: this.#directory.path, signal };
    onProgress('Verifying the OM and the SCM');
    const om = await examineMember(examination, 'om', cluster.id);
    return { om, scm: await examineMember(examination, 'scm', cluster.id) };
  }

  async #plan({ node, index, leftovers }: Remains, change: Change): Promise<RestorePlan> {
    const { action, metadata, record = this.#directory.record } = change;
    const { address = node.address } = record ?? {};
    if (address !== node.address) {
      this.#warn(`the node keeps its address. Start it with --moved ${address}=${node.address}`);
    }
    this.#warnings.push(...unusedDriveWarnings(this.#directory.mirror));
    const { combined } = this.#staging;
    const damage = [...leftovers.files.problems].map(([path, problem]) => `${path} ${problem}`);
    const replaced = [...(change.record?.formerRoles ?? []), ...this.#staging.roles];
    const setAside = this.#indexRepair ? [this.#indexRepair.folder] : [];
    for (const path of replaced.map((name) => join(this.#directory.path, name))) {
      if (await this.#platform.fileSystem.exists(path)) setAside.push(path);
    }
    return {
      schema: 'kontiki.objectstore.restore/1',
      action,
      address,
      formerClusterId: node.cluster.id,
      ...(metadata && { metadata }),
      ...(isBackup(index) && { index: describe(index) }),
      ...(combined.length > 0 && { combined }),
      setAside,
      warnings: [...this.#rejections, ...damage, ...this.#warnings],
    };
  }
}

function restoredRecord(
  { node, disks }: Remains,
  succession: NodeRecord['succession'],
): NodeRecord {
  const diskOwnerId = disks.owner?.nodeId ?? node.id;
  const record = { ...node, ...UNSTARTED, succession };
  return diskOwnerId === node.id ? record : { ...record, diskOwnerId };
}

function otherMembers(record: NodeRecord, { id, om, scm }: ClusterDescription): string[] {
  const { address, claim } = record;
  const members = [...om, ...scm, ...(claim?.clusterId === id ? claim.members : [])];
  return afterMoves(record, members).filter((member) => member !== address);
}

function survivorAmong(nodes: readonly Member[], { id }: ClusterDescription): Member | undefined {
  return nodes.find(
    ({ address, cluster, succession }) =>
      cluster.id === id && succession === undefined && cluster.om.includes(address),
  );
}
