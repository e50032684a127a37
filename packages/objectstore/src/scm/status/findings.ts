/** The problems of datanodes and containers, each with a next step that works. Pure. */
import { BALANCER_OFF_PERCENT } from '../../model/balance.js';
import { END_OF_LOSS, error, type Finding, warning } from '../../model/findings.js';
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
  for (const [count, what] of [
    [missing.length - coded, 'No running node has a replica of'],
    [coded, 'The running nodes and working disks have too few shards of'],
  ] as const) {
    const next = `Start the nodes that are down, with their disks. ${FIND_KEYS}`;
    if (count > 0) findings.push(error(`${what} ${counted(count, 'container')}`, next));
  }
  const lostBlocks = suspects
    .filter(({ health }) => health !== 'missing')
    .reduce((sum, { audit }) => sum + (audit?.lostBlocks ?? 0), 0);
  if (lostBlocks > 0) {
    const what = `No running node has ${counted(lostBlocks, 'block')} of stored objects`;
    const next = 'Start the nodes that are down, with their current directories and disks';
    findings.push(error(what, `${next}. ${FIND_KEYS}: upload them again, or delete them`));
  }
  const replicated = [...cluster.sets.lacking].filter(({ row }) => row.layout === undefined);
  const corrupt = replicated.filter(({ isCorrupt }) => isCorrupt).length;
  if (corrupt > 0) {
    const which = counted(corrupt, 'container');
    const what = `Every replica of ${which} is corrupt, so objects may be lost`;
    const first = 'First bring back any node or disk that is away, which may have an intact one';
    findings.push(
      error(what, `${first}. ${FIND_KEYS}: upload them again, or delete them. ${END_OF_LOSS}`),
    );
  }
  const lacking = replicated.length - corrupt;
  if (lacking > 0) {
    const away = cluster.census.paused.find((node) => !isLive(node));
    let next =
      eligibleNodes(cluster).length < cluster.replicas
        ? 'Start the nodes that are down, free disk space, or add a node'
        : 'Wait while they are copied';
    if (away) next = `Start ${away.row.address}: during its maintenance they are not replaced`;
    findings.push(warning(`Replicas are lacking for ${counted(lacking, 'container')}`, next));
  }
  if (cluster.reviews.isSweeping) {
    findings.push(warning('The SCM has not reviewed all containers yet', 'Wait a minute'));
  }
  const unaudited = pendingAudits(cluster);
  if (unaudited > 0) {
    const what = `The keys are not yet compared with ${counted(unaudited, 'container')}`;
    findings.push(warning(`${what}, after a restart or a repair`, 'Wait until that is done'));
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
      return [error(what, 'Deal with the disks that have failed')];
    }
    return [error('The cluster is full, and refuses uploads', adviceWhenFull(cluster))];
  }
  if (available < needed && nowMs > settings.silentAfterMs) {
    const what = `Uploads need ${counted(needed, 'datanode')} with free space`;
    const next =
      'Start the nodes that are down, or add nodes. To go on with fewer copies meanwhile, ' +
      `run \`kontiki-objectstore replicas ${Math.max(1, available)}\``;
    return [error(`${what}, and the cluster has ${available}`, next)];
  }
  if (registered < replicas) {
    const what = `The cluster has fewer datanodes (${registered}) than replicas (${replicas})`;
    return [warning(what, 'Add a node, or lower the replica count')];
  }
  if (
    replicas === 1 &&
    registered >= MAX_REPLICAS &&
    (cluster.policy ?? 'replicas') === 'replicas'
  ) {
    const what = 'Each block has one replica, so objects are unreadable while any datanode is down';
    return [warning(what, 'Run `kontiki-objectstore replicas 3`')];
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
    const what = `No zone is set for ${unzoned[0].row.address}${more}, unlike the rest`;
    return [warning(what, 'Restart each with --zone. Until then, no data moves between zones')];
  }
  const { misplaced } = sets;
  if (misplaced.size === 0) return [];
  const what = `The replicas of ${counted(misplaced.size, 'container')} could be in more zones`;
  return [
    warning(what, 'Wait while they are moved. Each zone needs a running node with free space'),
  ];
}

function emptyingFinding(cluster: Cluster, address: string, disk: DiskReport): Finding {
  const name = `The disk ${disk.path} of ${address}`;
  const { containersLeft = 0 } = disk;
  if (containersLeft === 0 && disk.keepsData === true) {
    const what = `${name} is being emptied, and keeps data that its node does not account for`;
    return warning(what, 'Leave the disk in, and deal with that data first: it may be a last copy');
  }
  if (containersLeft === 0) {
    return warning(
      `${name} is empty`,
      'Restart the node without that --disk, and take the disk out',
    );
  }
  const next = cluster.row.isFrozen
    ? 'Nothing moves until you run `kontiki-objectstore unfreeze`'
    : 'Wait. If the number stays, free or add disk space';
  return warning(`${name} is being emptied: ${counted(containersLeft, 'container')} left`, next);
}

/** A failure may end in a next step of its own, and may name another node by its id. */
function diskFindings(cluster: Cluster, address: string, disk: DiskReport): Finding[] {
  const { path, failure, isEmptying, containersLeft } = disk;
  if (isEmptying && (!failure || containersLeft === 0)) {
    return [emptyingFinding(cluster, address, disk)];
  }
  if (!failure) return [];
  const usual = 'Mount or repair it and restart the node, or put an empty disk at that path';
  const [, why = failure, next = usual] = /^(.*?)\. ([A-Z].*)$/s.exec(failure) ?? [];
  const named = why.replace(/(?<=the node )\S+$/, (id) => cluster.nodes.get(id)?.row.address ?? id);
  return [error(`The disk ${path} of ${address} failed: ${named}`, next)];
}

function nodeFindings(cluster: Cluster, node: NodeState): Finding[] {
  const { address, maintenance } = node.row;
  if (maintenance === undefined) return stateFindings(cluster, node);
  const what = `${address} is in maintenance until ${new Date(maintenance.untilMs).toISOString()}`;
  const next = `When the work is done, run \`kontiki-objectstore node resume ${address}\``;
  return [warning(what, next), ...(isLive(node) ? stateFindings(cluster, node) : [])];
}

function stateFindings(cluster: Cluster, node: NodeState): Finding[] {
  const { address, service } = node.row;
  if (service === 'decommissioned') {
    return [warning(`${address} is decommissioned`, 'Remove it from the cluster, and stop it')];
  }
  if (node.liveness !== 'responsive') {
    const next = 'Start it. If it is permanently lost, remove it from the cluster';
    return [warning(`${address} sends no heartbeats`, next)];
  }
  if (!node.hasReported) return [warning(`${address} has not reported yet`, 'Wait a few seconds')];
  const findings = node.disks.flatMap((disk) => diskFindings(cluster, address, disk));
  if (isFull(cluster, node) && node.disks.some(({ failure }) => failure === undefined)) {
    findings.push(warning(`${address} is full`, 'Delete objects, or free or add disk space'));
  }
  if (service === 'decommissioning') {
    const arriving = [...node.replications.keys()].filter((id) => !node.replicas.has(id));
    const left = node.replicas.size + arriving.length;
    const what = `${address} is being decommissioned: ${counted(left, 'container')} left`;
    findings.push(warning(what, 'Keep it running'));
  }
  for (const [id, { count, message }] of node.replicationFailures) {
    const container = cluster.containers.get(cluster.shards.ownerOf(id) ?? id);
    const isNeeded = container?.health === 'underReplicated' || container?.row.plan !== undefined;
    if (count < 2 || !isNeeded || container?.isCorrupt === true) continue;
    const what = `${address} cannot copy container ${id}: ${message}`;
    findings.push(warning(what, 'Check its disks and its network. The copy is retried'));
    break;
  }
  const unknown = [...node.unknown].filter((id) => {
    const report = node.replicas.get(id);
    if (report === undefined || cluster.containers.has(ownerIdOf(report))) return false;
    return !isDeletable(cluster.tombstones.get(ownerIdOf(report)), report);
  });
  const strangers = unknown.length + node.foreign.size;
  if (strangers > 0) {
    const what = `${address} has ${counted(strangers, 'container')} unknown to the SCM`;
    const next =
      'They are kept: the SCM may be an old copy, and its current directories would know them. ' +
      (node.foreign.size > 0
        ? 'To give them up, decommission and remove the node, and join it again on empty ones'
        : 'Otherwise `kontiki-objectstore fsck --repair` keeps what keys use, and frees the rest');
    findings.push(warning(what, next));
  }
  return findings;
}
