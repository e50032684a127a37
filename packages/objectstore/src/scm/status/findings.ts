/** The problems of datanodes and containers, each with a next step that works. Pure. */

import { BALANCER_OFF_PERCENT } from '../../model/balance.js';
import {
  END_OF_LOSS,
  FIND_KEYS,
  type Finding,
  finding,
  OWN_OBJECTS,
  REPAIR_KEYS,
} from '../../model/findings.js';
import { counted } from '../../model/text.js';
import type { Tolerance } from '../../rpc/api/coding-api.js';
import type { Cluster } from '../cluster.js';
import { eligibleNodes, isClusterFull, nodeWithoutDisks } from '../pipelines/pipeline-placement.js';
import { isMissed } from '../review/audits.js';
import { ownerIdOf } from '../review/holders.js';
import { isDeletable } from '../review/tombstones.js';
import { isInService, isLive, MAX_REPLICAS, majorityOf, type NodeState } from '../state/state.js';
import { codingFindings } from './coding-status.js';
import { adviceOnLoss, diskFindings, fullFindings, isTooFullForCode } from './disk-findings.js';
import { spaceFindings } from './space-findings.js';

/**
 * `survives` is what the containers survive without the nodes and disks that are away. No advice
 * gives one of those up unless that is known, and no audit has found or may find a loss
 * (spec: O-96).
 */
export function findingsOf(
  cluster: Cluster,
  nodes: readonly NodeState[],
  survives: Tolerance | undefined,
): Finding[] {
  const hasDoubts = [...cluster.sets.suspects].some(({ audit }) => audit?.lostBlocks !== 0);
  const margin = hasDoubts || !cluster.reviews.isCurrent ? undefined : survives;
  const ofSpace = spaceFindings(cluster);
  return [
    ...ofSpace,
    ...lossFindings(cluster, ofSpace.length > 0),
    ...codingFindings(cluster),
    ...capacityFindings(cluster),
    ...zoneFindings(cluster, nodes),
    ...nodes.flatMap((node) => nodeFindings(cluster, node, margin)),
  ];
}

/** The containers that wait for their first audit. */
export function pendingAudits({ sets }: Cluster): number {
  return [...sets.suspects].filter(({ audit, health }) => !audit && health !== 'missing').length;
}

function lossFindings(cluster: Cluster, lacksSpace: boolean): Finding[] {
  const findings: Finding[] = [];
  const suspects = [...cluster.sets.suspects];
  const missing = suspects.filter(isMissed);
  const coded = missing.filter(({ row }) => row.layout !== undefined).length;
  for (const [code, containers, lack] of [
    ['NoReplica', missing.length - coded, 'No running node has a replica of'],
    ['TooFewShards', coded, 'The running nodes and working disks have too few shards of'],
  ] as const) {
    const next = `Start the nodes that are down, with their disks. ${FIND_KEYS}`;
    const what = `${lack} ${counted(containers, 'container')}`;
    if (containers > 0) findings.push(finding(code, { containers }, what, next));
  }
  const lostBlocks = suspects
    .filter(({ health }) => health !== 'missing')
    .reduce((sum, { audit }) => sum + (audit?.lostBlocks ?? 0), 0);
  if (lostBlocks > 0) {
    const what = `No running node has ${counted(lostBlocks, 'block')} of stored objects`;
    const first = 'Start the nodes that are down, with their current directories and disks';
    const next = adviceOnLoss(cluster, `${first}. ${REPAIR_KEYS}`);
    findings.push(finding('BlocksLost', { blocks: lostBlocks }, what, next));
  }
  const replicated = [...cluster.sets.lacking].filter(({ row }) => row.layout === undefined);
  const corrupt = replicated.filter(({ isCorrupt }) => isCorrupt).length;
  if (corrupt > 0) {
    const which = counted(corrupt, 'container');
    const what = `Every replica of ${which} is corrupt, so objects may be lost`;
    const first = 'First bring back any node or disk that is away, which may have an intact one';
    const next = adviceOnLoss(cluster, `${first}. ${REPAIR_KEYS}. ${END_OF_LOSS}`);
    findings.push(finding('ReplicasCorrupt', { containers: corrupt }, what, next));
  }
  const lacking = replicated.length - corrupt;
  if (lacking > 0) {
    const away = cluster.census.paused.find((node) => !isLive(node));
    let next =
      lacksSpace || eligibleNodes(cluster).length < cluster.replicas
        ? 'Start the nodes that are down, free disk space, or add a node'
        : 'Wait while they are copied';
    if (away) next = `Start ${away.row.address}: during its maintenance they are not replaced`;
    const what = `Replicas are lacking for ${counted(lacking, 'container')}`;
    findings.push(finding('ReplicasLacking', { containers: lacking }, what, next));
  }
  if (cluster.reviews.isSweeping) {
    const what = 'The SCM has not reviewed all containers yet';
    findings.push(finding('ReviewPending', {}, what, 'Wait a minute'));
  }
  const unaudited = pendingAudits(cluster);
  if (unaudited > 0) {
    const which = counted(unaudited, 'container');
    const what = `The keys are not yet compared with ${which}, after a restart or a repair`;
    findings.push(
      finding('AuditPending', { containers: unaudited }, what, 'Wait until that is done'),
    );
  }
  return findings;
}

function capacityFindings(cluster: Cluster): Finding[] {
  const { replicas, nowMs, settings } = cluster;
  const available = eligibleNodes(cluster).length;
  const registered = [...cluster.nodes.values()].filter(isInService).length;
  const needed = majorityOf(replicas);
  if (isClusterFull(cluster)) {
    if (nodeWithoutDisks(cluster) !== undefined) {
      const what = 'Too few datanodes have a working disk with free space, so uploads are refused';
      return [finding('TooFewWorkingDisks', {}, what, 'Deal with the disks that `status` names')];
    }
    const what = 'The cluster is full, and refuses uploads';
    return [finding('ClusterFull', {}, what, adviceWhenFull(cluster))];
  }
  if (isTooFullForCode(cluster)) {
    const what = 'Too few drives have space for the parity, so uploads are refused';
    return [finding('ClusterFull', {}, what, 'Free space on the full disks, or add a disk')];
  }
  if (available < needed && nowMs > settings.silentAfterMs) {
    const need = `Uploads need ${counted(needed, 'datanode')} with free space`;
    const what = `${need}, and the cluster has ${available}`;
    const next = 'Start the nodes that are down, or add nodes';
    return [finding('TooFewWritableNodes', { needed, available }, what, next)];
  }
  if (registered < replicas) {
    const what = `The cluster has fewer datanodes (${registered}) than replicas (${replicas})`;
    const fields = { needed: replicas, available: registered };
    return [finding('FewerNodesThanReplicas', fields, what, 'Add a node')];
  }
  if (
    replicas === 1 &&
    registered >= MAX_REPLICAS &&
    (cluster.policy ?? 'replicas') === 'replicas'
  ) {
    const what = 'Each block has one replica, so objects are unreadable while any datanode is down';
    return [finding('SingleReplica', {}, what, 'Run `kontiki-objectstore replicas 3`')];
  }
  return [];
}

/** One empty node is enough if the balancer can then make space on a second one. */
function adviceWhenFull(cluster: Cluster): string {
  const { replicas, settings, row, moves, census } = cluster;
  if (moves.size > 0 && row.isFrozen !== true) return 'Wait while data moves to emptier nodes';
  const available = eligibleNodes(cluster).length;
  const isOn = settings.balanceThresholdPercent < BALANCER_OFF_PERCENT && row.isFrozen !== true;
  const isOneEnough = isOn && available === 0 && census.inServiceCount >= replicas;
  const count = isOneEnough && census.zoneCount < 2 ? 1 : majorityOf(replicas) - available;
  return `Free disk space, or add ${count > 1 ? `${count} nodes` : 'a node'}. ${OWN_OBJECTS}`;
}

function zoneFindings({ census, sets }: Cluster, nodes: readonly NodeState[]): Finding[] {
  const unzoned = nodes.filter((node) => isInService(node) && node.row.zone === undefined);
  if (census.zoneCount > 0 && unzoned[0] !== undefined) {
    const more = unzoned.length > 1 ? ` and ${counted(unzoned.length - 1, 'other node')}` : '';
    const node = unzoned[0].row.address;
    const what = `No zone is set for ${node}${more}, unlike the rest`;
    const next = 'Restart each with --zone. Until then, no data moves between zones';
    return [finding('ZoneMissing', { node, nodes: unzoned.length }, what, next)];
  }
  const { misplaced } = sets;
  if (misplaced.size === 0) return [];
  const what = `The replicas of ${counted(misplaced.size, 'container')} could be in more zones`;
  const next = 'Wait while they are moved. Each zone needs a running node with free space';
  return [finding('ZonesUnderused', { containers: misplaced.size }, what, next)];
}

function nodeFindings(cluster: Cluster, node: NodeState, margin: Tolerance | undefined): Finding[] {
  const { address, maintenance } = node.row;
  if (maintenance === undefined) return stateFindings(cluster, node, margin);
  const what = `${address} is in maintenance until ${new Date(maintenance.untilMs).toISOString()}`;
  const next = `When the work is done, run \`kontiki-objectstore node resume ${address}\``;
  const fields = { node: address, untilMs: maintenance.untilMs };
  return [
    finding('NodeInMaintenance', fields, what, next),
    ...(isLive(node) ? stateFindings(cluster, node, margin) : []),
  ];
}

/** A node that has only been slow or paused for a while is no candidate for a removal. */
function silenceFinding({ row, liveness }: NodeState, margin: Tolerance | undefined): Finding {
  const { address } = row;
  const isRemovable = liveness === 'dead' && margin !== undefined;
  let next = 'Start it. Once it counts as dead, `status` says whether the others have all its data';
  if (margin === undefined)
    next = 'Start it with its disks, which may have the only copy of some data';
  if (isRemovable) {
    const remove = `kontiki-objectstore node remove ${address}`;
    next = `Start it. The others have all its data. If it is permanently lost, run \`${remove}\``;
  }
  const what = `${address} sends no heartbeats`;
  return finding('NodeSilent', { node: address, isRemovable }, what, next);
}

function stateFindings(
  cluster: Cluster,
  node: NodeState,
  margin: Tolerance | undefined,
): Finding[] {
  const { address, service } = node.row;
  const about = { node: address };
  if (service === 'decommissioned') {
    const keep = '. Keep its disks: they have containers that the SCM does not know';
    const hasUnknown = countUnknown(cluster, node) > 0;
    const next = `Remove it from the cluster, and stop it${hasUnknown ? keep : ''}`;
    return [finding('NodeDecommissioned', about, `${address} is decommissioned`, next)];
  }
  if (node.liveness !== 'responsive') return [silenceFinding(node, margin)];
  if (!node.hasReported) {
    return [
      finding('NodeNotReported', about, `${address} has not reported yet`, 'Wait a few seconds'),
    ];
  }
  const findings = node.disks.flatMap((disk) => diskFindings(cluster, address, disk, margin));
  findings.push(...fullFindings(cluster, node));
  if (service === 'decommissioning') {
    const arriving = [...node.replications.keys()].filter((id) => !node.replicas.has(id));
    const left = node.replicas.size + arriving.length;
    const what = `${address} is being decommissioned: ${counted(left, 'container')} left`;
    findings.push(
      finding('NodeDecommissioning', { ...about, containers: left }, what, 'Keep it running'),
    );
  }
  for (const [id, { count, message }] of node.replicationFailures) {
    const container = cluster.containers.get(cluster.shards.ownerOf(id) ?? id);
    const isNeeded = container?.health === 'underReplicated' || container?.row.plan !== undefined;
    if (count < 2 || !isNeeded || container?.isCorrupt === true) continue;
    const what = `${address} cannot copy container ${id}: ${message}`;
    const next = 'Check its disks, their free space and its network. The copy is retried';
    findings.push(finding('CopyFailed', { ...about, containerId: id }, what, next));
    break;
  }
  const containers = countUnknown(cluster, node);
  if (containers > 0) {
    const what = `${address} has ${counted(containers, 'container')} unknown to the SCM`;
    const next =
      'They are kept: the SCM may be an old copy, and its current directories would know them. ' +
      (node.foreign.size > 0
        ? 'Otherwise, if `kontiki-objectstore fsck` finds no lost key, decommission the ' +
          'node, and join another in its place'
        : 'Otherwise `kontiki-objectstore fsck --repair` keeps what keys use, and frees the rest');
    const fields = { ...about, containers, foreignContainers: node.foreign.size };
    findings.push(finding('UnknownContainers', fields, what, next));
  }
  return findings;
}

function countUnknown(cluster: Cluster, node: NodeState): number {
  const unknown = [...node.unknown].filter((id) => {
    const report = node.replicas.get(id);
    if (report === undefined || cluster.containers.has(ownerIdOf(report))) return false;
    return !isDeletable(cluster.tombstones.get(ownerIdOf(report)), report);
  });
  return unknown.length + node.foreign.size;
}
