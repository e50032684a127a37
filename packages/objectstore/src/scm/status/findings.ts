/** The problems of datanodes and containers, each with a next step that works. Pure. */

import { BALANCER_OFF_PERCENT } from '../../model/balance.js';
import { END_OF_LOSS, type Finding, finding } from '../../model/findings.js';
import { counted } from '../../model/text.js';
import type { DiskReport } from '../../rpc/api/scm-api.js';
import type { Cluster } from '../cluster.js';
import { eligibleNodes, isClusterFull, nodeWithoutDisks } from '../pipelines/pipeline-placement.js';
import { isMissed } from '../review/audits.js';
import { ownerIdOf } from '../review/holders.js';
import { isDeletable } from '../review/tombstones.js';
import {
  isFull,
  isInService,
  isLive,
  MAX_REPLICAS,
  majorityOf,
  type NodeState,
} from '../state/state.js';
import { codingFindings } from './coding-status.js';

const FIND_KEYS = '`kontiki-objectstore fsck` names the keys';

export function findingsOf(cluster: Cluster, nodes: readonly NodeState[]): Finding[] {
  return [
    ...lossFindings(cluster),
    ...codingFindings(cluster),
    ...capacityFindings(cluster),
    ...zoneFindings(cluster, nodes),
    ...nodes.flatMap((node) => nodeFindings(cluster, node)),
  ];
}

/** The containers that wait for their first audit. */
export function pendingAudits({ sets }: Cluster): number {
  return [...sets.suspects].filter(({ audit, health }) => !audit && health !== 'missing').length;
}

function lossFindings(cluster: Cluster): Finding[] {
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
    const next = `${first}. ${FIND_KEYS}: upload them again, or delete them`;
    findings.push(finding('BlocksLost', { blocks: lostBlocks }, what, next));
  }
  const replicated = [...cluster.sets.lacking].filter(({ row }) => row.layout === undefined);
  const corrupt = replicated.filter(({ isCorrupt }) => isCorrupt).length;
  if (corrupt > 0) {
    const which = counted(corrupt, 'container');
    const what = `Every replica of ${which} is corrupt, so objects may be lost`;
    const first = 'First bring back any node or disk that is away, which may have an intact one';
    const next = `${first}. ${FIND_KEYS}: upload them again, or delete them. ${END_OF_LOSS}`;
    findings.push(finding('ReplicasCorrupt', { containers: corrupt }, what, next));
  }
  const lacking = replicated.length - corrupt;
  if (lacking > 0) {
    const away = cluster.census.paused.find((node) => !isLive(node));
    let next =
      eligibleNodes(cluster).length < cluster.replicas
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
      return [finding('TooFewWorkingDisks', {}, what, 'Deal with the disks that have failed')];
    }
    const what = 'The cluster is full, and refuses uploads';
    return [finding('ClusterFull', {}, what, adviceWhenFull(cluster))];
  }
  if (available < needed && nowMs > settings.silentAfterMs) {
    const need = `Uploads need ${counted(needed, 'datanode')} with free space`;
    const what = `${need}, and the cluster has ${available}`;
    const next =
      'Start the nodes that are down, or add nodes. To go on with fewer copies meanwhile, ' +
      `run \`kontiki-objectstore replicas ${Math.max(1, available)}\``;
    return [finding('TooFewWritableNodes', { needed, available }, what, next)];
  }
  if (registered < replicas) {
    const what = `The cluster has fewer datanodes (${registered}) than replicas (${replicas})`;
    const fields = { needed: replicas, available: registered };
    return [
      finding('FewerNodesThanReplicas', fields, what, 'Add a node, or lower the replica count'),
    ];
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
  return `Delete objects, free disk space, or add ${count > 1 ? `${count} nodes` : 'a node'}`;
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

function emptyingFinding(cluster: Cluster, address: string, disk: DiskReport): Finding {
  const name = `The disk ${disk.path} of ${address}`;
  const { containersLeft = 0 } = disk;
  const fields = { node: address, path: disk.path };
  if (containersLeft === 0 && disk.keepsData === true) {
    const what = `${name} is being emptied, and keeps data that its node does not account for`;
    const next = 'Leave the disk in, and deal with that data first: it may be a last copy';
    return finding('DiskEmptyingHasOrphans', fields, what, next);
  }
  if (containersLeft === 0) {
    const next = 'Restart the node without that --disk, and take the disk out';
    return finding('DiskEmptied', fields, `${name} is empty`, next);
  }
  const isFrozen = cluster.row.isFrozen === true;
  const next = isFrozen
    ? 'Nothing moves until you run `kontiki-objectstore unfreeze`'
    : 'Wait. If the number stays, free or add disk space';
  const what = `${name} is being emptied: ${counted(containersLeft, 'container')} left`;
  return finding('DiskEmptying', { ...fields, containers: containersLeft, isFrozen }, what, next);
}

function diskFindings(cluster: Cluster, address: string, disk: DiskReport): Finding[] {
  const { path, failure, isEmptying, containersLeft } = disk;
  if (isEmptying && (!failure || containersLeft === 0)) {
    return [emptyingFinding(cluster, address, disk)];
  }
  if (!failure) return [];
  const usual = 'Mount or repair it and restart the node, or put an empty disk at that path';
  const { problem = failure, next = usual, ownerId } = disk.failureParts ?? {};
  // The datanode knows the disk's owner only by its id, and an operator knows it by its address.
  const owner = ownerId === undefined ? undefined : cluster.nodes.get(ownerId)?.row;
  const why = owner === undefined ? problem : problem.replace(owner.id, owner.address);
  const what = `The disk ${path} of ${address} failed: ${why}`;
  return [finding('DiskFailed', { node: address, path }, what, next)];
}

function nodeFindings(cluster: Cluster, node: NodeState): Finding[] {
  const { address, maintenance } = node.row;
  if (maintenance === undefined) return stateFindings(cluster, node);
  const what = `${address} is in maintenance until ${new Date(maintenance.untilMs).toISOString()}`;
  const next = `When the work is done, run \`kontiki-objectstore node resume ${address}\``;
  const fields = { node: address, untilMs: maintenance.untilMs };
  return [
    finding('NodeInMaintenance', fields, what, next),
    ...(isLive(node) ? stateFindings(cluster, node) : []),
  ];
}

function stateFindings(cluster: Cluster, node: NodeState): Finding[] {
  const { address, service } = node.row;
  const about = { node: address };
  if (service === 'decommissioned') {
    const next = 'Remove it from the cluster, and stop it';
    return [finding('NodeDecommissioned', about, `${address} is decommissioned`, next)];
  }
  if (node.liveness !== 'responsive') {
    const next = 'Start it. If it is permanently lost, remove it from the cluster';
    return [finding('NodeSilent', about, `${address} sends no heartbeats`, next)];
  }
  if (!node.hasReported) {
    return [
      finding('NodeNotReported', about, `${address} has not reported yet`, 'Wait a few seconds'),
    ];
  }
  const findings = node.disks.flatMap((disk) => diskFindings(cluster, address, disk));
  if (isFull(cluster, node) && node.disks.some(({ failure }) => failure === undefined)) {
    const next = 'Delete objects, or free or add disk space';
    findings.push(finding('NodeFull', about, `${address} is full`, next));
  }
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
    const next = 'Check its disks and its network. The copy is retried';
    findings.push(finding('CopyFailed', { ...about, containerId: id }, what, next));
    break;
  }
  const unknown = [...node.unknown].filter((id) => {
    const report = node.replicas.get(id);
    if (report === undefined || cluster.containers.has(ownerIdOf(report))) return false;
    return !isDeletable(cluster.tombstones.get(ownerIdOf(report)), report);
  });
  const containers = unknown.length + node.foreign.size;
  if (containers > 0) {
    const what = `${address} has ${counted(containers, 'container')} unknown to the SCM`;
    const next =
      'They are kept: the SCM may be an old copy, and its current directories would know them. ' +
      (node.foreign.size > 0
        ? 'To give them up, decommission and remove the node, and join it again on empty ones'
        : 'Otherwise `kontiki-objectstore fsck --repair` keeps what keys use, and frees the rest');
    const fields = { ...about, containers, foreignContainers: node.foreign.size };
    findings.push(finding('UnknownContainers', fields, what, next));
  }
  return findings;
}
