/** Decides which codes the nodes and disks can hold (spec: O-53). Pure. */

import { StoreError } from '../../model/errors.js';
import type { FieldsOf } from '../../model/findings.js';
import {
  type Code,
  codeOf,
  domainsFor,
  domainsToChoose,
  lossesWithin,
  policyOf,
  type Redundancy,
  sameCode,
  spreadEvenly,
  widthOf,
} from '../../model/redundancy.js';
import { counted } from '../../model/text.js';
import { domainsAmong, isWorking, takesNewData } from '../../rpc/api/drives.js';
import type { ContainerRow } from '../state/rows.js';
import {
  type ClusterView,
  hasYetToReport,
  isHealthy,
  isInService,
  isLive,
  type NodeState,
} from '../state/state.js';

export const wantedCodeOf = (view: ClusterView, { policy }: ContainerRow): Code | undefined =>
  codeOf(policy ?? view.policy);

/** Nodes that are down count, so that a code never settles for less than the cluster can give. */
export const domainOf = (view: ClusterView, code: Code): 'node' | 'disk' =>
  view.census.inServiceCount >= domainsFor(code) ? 'node' : 'disk';

/** The disks that take new data, and have this much space. */
const usableDisks = ({ disks }: NodeState, freeBytes: number) =>
  disks.filter((one) => takesNewData(one) && one.freeBytes >= freeBytes);

export const countDisks = (node: NodeState, freeBytes = 0): number =>
  usableDisks(node, freeBytes).length;

/** Like `countDisks`, where folders on one drive count once unless there is no other drive. */
export const countDomains = (node: NodeState, freeBytes = 0): number =>
  new Set(usableDisks(node, freeBytes).map(domainsAmong(node.disks))).size;

/**
 * How many more shards of one shard set a node may get. `held` has the disk of each that it has, or
 * undefined where that is not known yet. One on a drive that takes no new data, or that is crowded
 * already, takes no capacity from the other drives.
 */
export function capacityOf(
  view: ClusterView,
  code: Code,
  node: NodeState,
  held: readonly (string | undefined)[] = [],
): number {
  if (!node.knowsShards) return 0;
  if (domainOf(view, code) === 'node') return code.m - held.length;
  const nameOf = domainsAmong(node.disks);
  const names = held.flatMap((id) => node.disks.filter((disk) => disk.id === id).map(nameOf));
  let capacity = names.length - held.length;
  for (const name of new Set(usableDisks(node, view.settings.minFreeBytes).map(nameOf))) {
    capacity += Math.max(0, code.m - names.filter((one) => one === name).length);
  }
  return capacity;
}

/** The share of a drive that the rebuild of a missing drive leaves to uploads. */
const UPLOAD_RESERVE = 0.1;

/**
 * Whether one more rebuilt shard of `bytes` leaves a node space for uploads (spec: O-53d). `held`
 * is as for `capacityOf`. The datanode gives it the emptiest of the drives with the fewest shards
 * of its set. A drive that has replaced another must get all its shards, however full the node is.
 */
export function leavesSpaceForUploads(
  view: ClusterView,
  node: NodeState,
  held: readonly (string | undefined)[],
  bytes: number,
): boolean {
  const nameOf = domainsAmong(node.disks);
  const names = held.flatMap((id) => node.disks.filter((disk) => disk.id === id).map(nameOf));
  const [best] = usableDisks(node, view.settings.minFreeBytes)
    .map((disk) => ({ disk, count: names.filter((name) => name === nameOf(disk)).length }))
    .sort((a, b) => a.count - b.count || b.disk.freeBytes - a.disk.freeBytes);
  if (best === undefined || (best.count === 0 && node.disks.every(isWorking))) return true;
  return best.disk.freeBytes >= bytes + UPLOAD_RESERVE * best.disk.capacityBytes;
}

/** Whether a drive with space has at least two shards of a set fewer than another drive has. */
export function canSpread(
  view: ClusterView,
  node: NodeState,
  held: readonly (string | undefined)[],
): boolean {
  const nameOf = domainsAmong(node.disks);
  const names = held.flatMap((id) => node.disks.filter((disk) => disk.id === id).map(nameOf));
  const countOn = (name: string): number => names.filter((one) => one === name).length;
  const most = Math.max(0, ...names.map(countOn));
  const usable = usableDisks(node, view.settings.minFreeBytes);
  return usable.some((disk) => countOn(nameOf(disk)) + 2 <= most);
}

/**
 * Whether new data may get this code now. A code that only spreads over disks would give up the
 * loss of a node, so it is used only where replicas do not survive that either (spec: O-53a).
 */
export function canPlace(view: ClusterView, code: Code, nodes = view.census.eligible): boolean {
  if (domainOf(view, code) === 'disk' && view.replicas > 1) return false;
  let capacity = 0;
  for (const node of nodes) {
    capacity += capacityOf(view, code, node);
    if (capacity >= widthOf(code)) return true;
  }
  return false;
}

/**
 * Whether a single node's full drives would make this code survive fewer losses than the policy
 * does on all its working drives (spec: O-53c).
 */
export function isWeakenedByFullDrives(view: ClusterView, code: Code, policy = code): boolean {
  const { census, settings } = view;
  const [only] = census.inServiceCount === 1 ? census.eligible : [];
  if (only === undefined || settings.allowsLessProtection) return false;
  const survivedBy = (one: Code, freeBytes: number): number =>
    lossesWithin(one, spreadEvenly(widthOf(one), countDomains(only, freeBytes)));
  return survivedBy(code, settings.minFreeBytes) < survivedBy(policy, 0);
}

/**
 * The code for blocks that are encoded as they are written. While a single node lacks a disk, it
 * has fewer data pieces, so that new blocks keep their parity. They are converted later.
 */
export function writeCodeOf(view: ClusterView, policy: Redundancy | undefined): Code | undefined {
  const code = codeOf(policy ?? view.policy);
  if (code === undefined) return undefined;
  const least = view.census.inServiceCount === 1 ? 1 : code.k;
  for (let { k } = code; k >= least; k--) {
    const narrower = { ...code, k };
    if (canPlace(view, narrower) && !isWeakenedByFullDrives(view, narrower, code)) return narrower;
  }
  return undefined;
}

/** Whether a single node must refuse uploads, although it has the drives for some code. */
export function lacksSpaceForParity(view: ClusterView, policy: Redundancy | undefined): boolean {
  if (view.replicas > 1 || codeOf(policy ?? view.policy) === undefined) return false;
  const [only, another] = [...view.nodes.values()].filter(isInService);
  if (only === undefined || another !== undefined || !isLive(only)) return false;
  return countDomains(only) >= 2 && writeCodeOf(view, policy) === undefined;
}

/**
 * What the cluster lacks for a code, with the next step. Undefined if it can hold it. To choose a
 * code, folders count, so that a node whose folders share drives still starts with it. For a start,
 * so do as many disks that take no data as the code survives (spec: O-95a).
 */
export function lackOf(
  view: ClusterView,
  code: Code,
  purpose: 'use' | 'choice' | 'start' = 'use',
): { what: string; next: string; fields: FieldsOf<'PolicyUnmet'> } | undefined {
  const nodes = [...view.nodes.values()].filter(isInService);
  const [only] = nodes;
  const isSingle = only !== undefined && nodes.length === 1 && view.replicas === 1;
  const needed = (purpose === 'use' ? domainsFor : domainsToChoose)(code);
  const count = isSingle ? (purpose === 'use' ? countDomains : countDisks)(only) : nodes.length;
  const failed = isSingle && purpose === 'start' ? Math.min(code.m, only.disks.length - count) : 0;
  if (count + failed >= needed) return undefined;
  const name = policyOf(code);
  const disk = isSingle && count < countDisks(only) ? 'drive' : 'disk';
  const unit = isSingle ? `working ${disk}` : 'datanode';
  const why =
    needed > domainsFor(code)
      ? 'one for each copy'
      : `so that none holds more than ${code.m} of its ${widthOf(code)} pieces`;
  const has = `the ${isSingle ? 'node' : 'cluster'} has ${count}`;
  const what = `${name} needs ${counted(needed, unit)}, ${why}, and ${has}`;
  const add = `Add ${counted(needed - count, isSingle ? disk : 'node')}`;
  const narrower = code.k === 1 ? { k: 1, m: count - 1 } : { k: (count - 1) * code.m, m: code.m };
  const fields = { policy: name, needed, available: count };
  if (count < 2) return { what, next: add, fields };
  const suggestedPolicy = policyOf(narrower);
  return {
    what,
    next: `${add}, or choose ${suggestedPolicy}`,
    fields: { ...fields, suggestedPolicy },
  };
}

/** Refuses a policy that the cluster cannot hold. */
export function checkPolicy(view: ClusterView, policy: Redundancy, isStart = false): void {
  const code = codeOf(policy);
  if (code === undefined) return;
  const nodes = [...view.nodes.values()];
  if (nodes.length === 0 || nodes.some((node) => hasYetToReport(node) && isHealthy(node))) {
    throw new StoreError('Unavailable', 'the SCM is waiting for the reports of datanodes');
  }
  const outdated = nodes.find((node) => node.hasReported && !node.knowsShards);
  if (outdated !== undefined) {
    const what = `${outdated.row.address} runs a release without erasure coding`;
    throw new StoreError('PreconditionFailed', `${what}. Upgrade every node first`);
  }
  const lack = lackOf(view, code, isStart ? 'start' : 'choice');
  if (lack !== undefined) throw new StoreError('InvalidArgument', `${lack.what}. ${lack.next}`);
}

/** Refuses to empty a node whose shards the others could not take without crowding them. */
export function checkShardsFit(
  view: ClusterView,
  node: NodeState,
  others: readonly NodeState[],
): void {
  const held = [...node.replicas.values()].flatMap(({ shard }) => {
    const row = shard && view.containers.get(shard.ownerId)?.row;
    return (row && wantedCodeOf(view, row)) ?? [];
  });
  for (const code of [codeOf(view.policy), ...held]) {
    if (code === undefined || others.length >= domainsFor(code)) continue;
    const k = (others.length - 1) * code.m;
    const what = `without ${node.row.address}, ${counted(others.length, 'datanode')} would remain`;
    const narrower = policyOf(k < 1 ? undefined : { ...code, k });
    const next = `run \`kontiki-objectstore redundancy ${narrower}\``;
    const isClusters = sameCode(code, codeOf(view.policy));
    throw new StoreError(
      'InvalidArgument',
      `${what}, and ${policyOf(code)} needs ${domainsFor(code)}. Add a node first, or ` +
        (isClusters ? next : 'copy the objects of the buckets with that policy to other buckets'),
    );
  }
}
