/** Follows the advice of `status`, so that advice which does not work fails the recovery. */

import { posix } from 'node:path';
import type { Finding } from '#src/index.js';
import { acceptImports } from '#src/minio/records.js';
import { FORMER_COPY } from '#src/mirror/place.js';
import { isStoreError } from '#src/model/errors.js';
import type { FieldsOf, FindingCode } from '#src/model/findings.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import { parseRedundancy } from '#src/model/redundancy.js';
import { whileDown } from './faults/fault.js';
import { giveZone } from './faults/planned-work.js';
import type { Observer } from './observer.js';
import { joinFlags, repair, setRedundancy, unfreeze, writeOff } from './operator.js';
import type { Run } from './run.js';
import { command } from './workload/client.js';
import { HOME, type Machine } from './world/machine.js';
import { outlasts } from './world/places.js';

/**
 * Resolves to whether the operator did anything, or to `repair` if `fsck --repair` must follow.
 * `machine` is the node that the finding is about.
 */
type Advice<Code extends FindingCode> = (
  run: Run,
  fields: FieldsOf<Code>,
  machine: Machine | undefined,
) => Promise<boolean | 'repair'>;

/** Only a fault may have left a node with data that it cannot account for, or without its own. */
const isExplained = (machine: Machine): boolean => machine.volumes.some(({ isHarmed }) => isHarmed);

const mayHaveOrphans = (machine: Machine | undefined): boolean =>
  machine !== undefined && (machine.hasLackedDisk || isExplained(machine));

const repairIfRestored = async (run: Run) => run.operator.hasRestored && 'repair';

async function backUp(run: Run) {
  // With a schedule, the finding must end by itself.
  if (run.scenario.backupIntervalMs !== undefined) return false;
  await command(run, ({ store }) => store.admin.backUpToDisks());
  return true;
}

async function cancelEmptying(run: Run, { node, path }: FieldsOf<'DiskEmptied'>) {
  await command(run, ({ store }) => store.admin.emptyDisk(node, path, { cancel: true }));
  return true;
}

/** The store ends the finding by itself. The recovery fails if it does not. */
const wait = async (): Promise<boolean> => false;
/** The end of the faults has started the nodes, and given back their disks, space and clocks. */
const healed = wait;
/** `repairs.ts` adds machines and puts nodes back into service, from the status as a whole. */
const tended = wait;
/** No run has the cause, so the recovery fails on such a finding. */
const unexpected = wait;

/** The advice is for a node that is permanently lost, which the operator knows of a retired one. */
async function removeIfLost(
  run: Run,
  { node, isRemovable }: FieldsOf<'NodeSilent'>,
  machine: Machine | undefined,
) {
  if (!isRemovable || machine !== undefined) return false;
  return (await command(run, ({ store }) => store.admin.removeNode(node))).error === undefined;
}

async function moveOut(_run: Run, { path }: { path: string }, machine: Machine | undefined) {
  machine?.delete(path);
  return true;
}

/** Swaps the drive of `--dir` under the running node, once. One with blocks is only repaired. */
async function replaceDirectory(run: Run, _fields: unknown, machine: Machine | undefined) {
  if (machine === undefined || machine.copies.includes(HOME)) return false;
  const { home, blockVolumes } = machine;
  const hasBlocks = blockVolumes.includes(home) || home.containerRoots.length > 0;
  if (hasBlocks || home.hasLostMetadata || !outlasts(machine, [home])) return false;
  run.tolerance.harm(machine, [home], () => home.wipe());
  home.hasLostMetadata = true;
  return true;
}

/** Without a `path`, a copy is being made. A node without `--dir` has a drive to add. */
async function addDisk(
  run: Run,
  { path }: FieldsOf<'MetadataCopiesLacking'>,
  machine: Machine | undefined,
) {
  const disk = `${HOME}/more/blocks`;
  if (path === undefined || machine === undefined || machine.blockPaths.includes(disk))
    return false;
  if (machine.directoryFlag !== undefined) {
    return path === HOME && (await replaceDirectory(run, {}, machine));
  }
  machine.flags = { ...machine.flags, disks: [...machine.blockPaths, disk] };
  await whileDown(
    [machine],
    (one) => one.stop(),
    () => undefined,
  );
  return true;
}

/** It has every code, so that no new advice goes untried. */
const ADVICE: { readonly [Code in FindingCode]: Advice<Code> } = {
  async ContainersAbsent(run, { node, path, diskState }, machine) {
    if (diskState === 'failed' || machine === undefined || !isExplained(machine)) return false;
    await writeOff(run, node, path);
    return true;
  },
  LaterMetadata: moveOut,
  LaterBackup: moveOut,
  MetadataSetAside: moveOut,
  // The other invariants judge whether the writes that it stands for were excused.
  MetadataDiverged: async (run, fields, machine) =>
    FORMER_COPY.test(posix.basename(fields.path)) && (await moveOut(run, fields, machine)),
  MetadataCopiesLacking: addDisk,
  DriveOutsideQuorum: wait,
  MetadataWithoutHost: unexpected,
  DirectoryUnused: replaceDirectory,
  async FormerMetadata(run, { path }, machine) {
    if (run.operator.hasRestored) return 'repair';
    machine?.delete(path);
    return true;
  },
  // The folder of a container that was deleted while its disk was away is an orphan (O-13).
  Orphans: async (_run, _fields, machine) => mayHaveOrphans(machine) && 'repair',
  NoReplica: repairIfRestored,
  TooFewShards: repairIfRestored,
  BlocksLost: repairIfRestored,
  KeysUseUnknownContainers: repairIfRestored,
  async UnknownContainers(run, { foreignContainers }, machine) {
    if (foreignContainers > 0) return false;
    // A disk that was away may have unacknowledged blocks of a container that is deleted (O-11).
    return (run.operator.hasRestored || mayHaveOrphans(machine)) && 'repair';
  },
  PolicyUnmet: (run, { suggestedPolicy = 'replicas' }) =>
    setRedundancy(run, parseRedundancy(suggestedPolicy)),
  Frozen: unfreeze,
  BackupFailed: backUp,
  BackupOverdue: backUp,
  BackupNeedsFormerKey: backUp,
  DiskEmptying: cancelEmptying,
  DiskEmptyingHasOrphans: cancelEmptying,
  DiskEmptied: cancelEmptying,
  async ZoneMissing(run, _fields, machine) {
    if (machine !== undefined) await giveZone(run, machine);
    return machine !== undefined;
  },
  async SingleReplica(run) {
    if (!run.operator.hasSetReplicas) return false;
    await command(run, ({ store }) => store.admin.setReplicas(3));
    return true;
  },
  NodeSilent: removeIfLost,
  NodeUnreachable: removeIfLost,
  async NodeInMaintenance(run, { node }) {
    await command(run, ({ store }) => store.admin.resumeNode(node));
    return true;
  },
  async ClockJumped(run) {
    await command(run, ({ store }) => store.admin.acceptClock());
    return true;
  },
  async ScmOutdated(run, _fields, machine) {
    if (machine === undefined || !run.operator.hasRestored) return false;
    await whileDown(
      [machine],
      (one) => one.stop(),
      () => undefined,
    );
    return true;
  },
  // The recovery must first see that the loss is reported. It runs the repair after that.
  ReplicasCorrupt: wait,
  ShardsCorrupt: wait,
  ReplicasLacking: wait,
  ShardsLacking: wait,
  ShardsCrowded: wait,
  ZonesUnderused: wait,
  NotCodedYet: wait,
  ReviewPending: wait,
  AuditPending: wait,
  NodeNotReported: wait,
  NodeBusy: wait,
  // The node refuses to run, and `Repairs` replaces it.
  OtherStoreAtAddress: wait,
  AddressClaimed: wait,
  MemberUnhealthy: wait,
  CopyFailed: wait,
  DiskMoveFailed: wait,
  DiskRebuilding: wait,
  ContainersUnverified: wait,
  ScrubLate: wait,
  TaskStalled: wait,
  FilesUnchecked: wait,
  FilesLost: wait,
  FormerFolders: wait,
  FormerMasterKeyMissing: wait,
  ServiceUnavailable: healed,
  PortsUnreachable: healed,
  TooFewWritableNodes: healed,
  TooFewWorkingDisks: healed,
  ClusterFull: healed,
  NodeFull: healed,
  CopyLacksSpace: healed,
  DiskFailed: healed,
  DiskReadOnly: healed,
  DiskFull: healed,
  DiskSlow: healed,
  DirectoryUnreadable: healed,
  DirectoryNearlyFull: healed,
  DirectoryFull: healed,
  ClockOff: healed,
  ClocksDisagree: healed,
  SiteFailing: healed,
  SiteBehind: healed,
  SiteFarBehind: healed,
  SiteLacksObjects: healed,
  SiteDamaged: healed,
  SiteLockBehind: healed,
  SiteDetached: healed,
  SiteRetired: healed,
  WebhookBehind: healed,
  WebhookFull: healed,
  MasterKeyUnused: healed,
  FewerNodesThanReplicas: tended,
  TooFewVoters: tended,
  NodeDecommissioning: tended,
  NodeDecommissioned: tended,
  async ImportUnfinished(run) {
    await command(run, async ({ cluster: { om } }) => {
      for (const { bucket, bucketId } of (await om.call('listImports', { limit: 100 })).items) {
        await om.call('discardImport', { volume: S3_VOLUME, bucket, bucketId });
      }
    });
    return true;
  },
  async ImportUnverified(run) {
    await command(run, ({ cluster }) => acceptImports(cluster.om));
    return true;
  },
  ImportIncomplete: unexpected,
  KeyExceedsUser: unexpected,
  ProviderUnusable: unexpected,
  ProviderUnsafe: unexpected,
  NodeOutdated: unexpected,
  MasterKeyMissing: unexpected,
  FormerMasterKeyNeeded: unexpected,
};

/** A datanode on which the store was restored does not start with its former flags. */
export function startAdvice(run: Run): Observer {
  return {
    onFailure(machine, error) {
      if (!isStoreError(error) || !error.details['needsRestoredRoles']) return;
      machine.flags = { ...machine.flags, roles: undefined };
      for (const other of run.nodes) if (other !== machine) other.flags = joinFlags(run, other);
    },
  };
}

/** One repair deals with all the findings that advise it. */
export async function followAdvice(run: Run, findings: readonly Finding[]): Promise<void> {
  let needsRepair = false;
  for (const { code, fields = {}, what, isEffect } of findings) {
    // Its advice is to deal with the disk, which has a finding of its own.
    if (isEffect && code !== 'ContainersAbsent') continue;
    const machine = run.nodes.find(({ address }) => address === fields.node);
    const follow = ADVICE[code as FindingCode] as Advice<never> | undefined;
    const result = await follow?.(run, fields as never, machine);
    if (result === undefined || result === false) continue;
    needsRepair ||= result === 'repair';
    run.note('fault', `the operator follows the advice for: ${what}`);
  }
  if (needsRepair) await repair(run);
}
