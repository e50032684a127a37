/** Describes erasure coding to the operator. Pure. */
import { END_OF_LOSS, type Finding, finding, REPAIR_KEYS } from '../../model/findings.js';
import {
  codeOf,
  lossesWithin,
  policyOf,
  sameCode,
  spreadEvenly,
  widthOf,
} from '../../model/redundancy.js';
import { counted } from '../../model/text.js';
import type { ContainerCoding, RedundancyStatus, Tolerance } from '../../rpc/api/coding-api.js';
import { countDrives, takesNewData } from '../../rpc/api/drives.js';
import type { Cluster } from '../cluster.js';
import { usedToCode } from '../coding/converter.js';
import { countDomains, domainOf, lackOf, writeCodeOf } from '../coding/domains.js';
import { isMissed } from '../review/audits.js';
import { plannedSetOf } from '../review/encodings.js';
import { type CodedGroup, groupOf } from '../state/coded-groups.js';
import type { ContainerRow } from '../state/rows.js';
import { adviceOnLoss } from './disk-findings.js';

/** The coded containers, apart from missing ones that no key needs. */
export function codedGroups({ sets }: Cluster): Readonly<CodedGroup>[] {
  const groups = [...sets.codedGroups.values()];
  for (const container of sets.suspects) {
    const condition = container.health === 'missing' && container.coding?.condition;
    if (condition && isMissed(container)) groups.push(groupOf(condition));
  }
  return groups;
}

export const containersIn = (groups: readonly Readonly<CodedGroup>[]): number =>
  groups.reduce((sum, { containers }) => sum + containers, 0);

/** The replicated containers that may have data. */
function countReplicated(cluster: Cluster): number {
  const { containers, pipelines, index } = cluster;
  const { coded, suspects } = cluster.sets;
  const unclosed = [...pipelines.values()].flatMap(({ containerIds }) => [...containerIds]);
  const empty = unclosed.filter((id) =>
    index.of(id).every(({ report }) => report.blockCount === 0),
  );
  const unneeded = [...suspects].filter(
    (one) =>
      !one.row.layout && one.row.state === 'closed' && one.health === 'missing' && !isMissed(one),
  );
  return containers.size - coded.size - empty.length - unneeded.length;
}

/** `fewestReplicas` is that of the replicated containers, and undefined until all are reviewed. */
export function redundancyStatusOf(cluster: Cluster, fewestReplicas?: number): RedundancyStatus {
  const policy = cluster.policy ?? 'replicas';
  const code = codeOf(policy);
  const isAllCoded = code !== undefined && countReplicated(cluster) === 0;
  const margin = isAllCoded ? Number.POSITIVE_INFINITY : (fewestReplicas ?? 0) - 1;
  const least = { nodes: margin, disks: margin };
  const totals = { codedContainers: 0, codedBytes: 0, storedBytes: 0 };
  for (const { survives, used, wholeBytes, storedBytes } of codedGroups(cluster)) {
    least.nodes = Math.min(least.nodes, survives.nodes);
    least.disks = Math.min(least.disks, survives.disks);
    totals.codedContainers += used;
    totals.codedBytes += wholeBytes;
    totals.storedBytes += storedBytes;
  }
  const survives = Number.isFinite(least.nodes) ? least : toleranceOfNewData(cluster);
  return {
    policy,
    domain: code === undefined ? 'node' : domainOf(cluster, code),
    ...totals,
    unconverted: cluster.sets.unconverted.size,
    converting: cluster.sets.converting.size,
    savedBytes: totals.codedBytes * cluster.replicas - totals.storedBytes,
    ...(fewestReplicas !== undefined && survives.nodes >= 0 && { survives }),
  };
}

/** For a store without data: what the least spread placement of its policy would survive. */
function toleranceOfNewData(cluster: Cluster): Tolerance {
  const code = writeCodeOf(cluster, undefined);
  if (code === undefined) return { nodes: cluster.replicas - 1, disks: cluster.replicas - 1 };
  if (domainOf(cluster, code) === 'node') return { nodes: 1, disks: 1 };
  const drives = cluster.census.eligible.map(({ disks }) =>
    countDrives(disks.filter(takesNewData)),
  );
  const loads = spreadEvenly(widthOf(code), Math.min(...drives));
  return { nodes: 0, disks: lossesWithin(code, loads) };
}

export function codingFindings(cluster: Cluster): Finding[] {
  const findings: Finding[] = [];
  const lacking = [...cluster.sets.lacking].filter(({ row }) => row.layout !== undefined);
  const corrupt = lacking.filter(({ isCorrupt }) => isCorrupt).length;
  if (corrupt > 0) {
    const containers = counted(corrupt, 'container');
    const what = `Too few shards of ${containers} are intact, so objects may be lost`;
    const first = 'Start the nodes that are down, with their disks';
    const steps = adviceOnLoss(cluster, `${first}. ${REPAIR_KEYS}. ${END_OF_LOSS}`);
    findings.push(finding('ShardsCorrupt', { containers: corrupt }, what, steps));
  }
  const degraded = lacking.filter(({ isCorrupt }) => !isCorrupt);
  if (degraded.length > 0) {
    const isRebuilt = degraded.every(({ coding }) => coding?.condition?.builders.length);
    const next = isRebuilt
      ? 'Wait while they are rebuilt. If the number stays, free space or add a disk'
      : 'Start the nodes that are down, replace failed disks, free space, or add a node or a disk';
    const what = `Shards are lacking for ${counted(degraded.length, 'container')}`;
    findings.push(finding('ShardsLacking', { containers: degraded.length }, what, next));
  }
  return [...findings, ...policyFindings(cluster)];
}

function policyFindings(cluster: Cluster): Finding[] {
  const { census, replicas } = cluster;
  const code = codeOf(cluster.policy);
  if (census.unreported.length > 0) return [];
  const lack = code && lackOf(cluster, code);
  if (code !== undefined && lack !== undefined) {
    const used = writeCodeOf(cluster, undefined);
    const instead = sameCode(used, code)
      ? 'It survives the loss of a disk, and not of a node'
      : `New data gets ${used ? policyOf(used) : counted(replicas, 'replica')}`;
    const how = '`kontiki-objectstore redundancy` changes the policy';
    const what = `The policy ${lack.what}. ${instead}`;
    return [finding('PolicyUnmet', lack.fields, what, `${lack.next}. ${how}`)];
  }
  const findings = cluster.sets.lacking.size === 0 ? crowdingFindings(cluster) : [];
  if (replicas === 1 && hasUncoded(cluster)) {
    const what = 'Some data has a single copy until it is coded';
    const isStuck = cluster.sets.unconverted.size > 0 && cluster.row.isFrozen === true;
    const next = isStuck
      ? 'Run `kontiki-objectstore unfreeze`'
      : 'Wait. It needs free space on each disk';
    findings.push(finding('NotCodedYet', { isFrozen: isStuck }, what, next));
  }
  return findings;
}

/** A single node crowds a drive with a shard whose repair was under way when another one failed. */
function crowdingFindings(cluster: Cluster): Finding[] {
  const { census, replicas, settings } = cluster;
  const [only] = census.inServiceCount === 1 ? census.eligible : [];
  const drives = only === undefined ? 0 : countDomains(only, settings.minFreeBytes);
  const crowded = codedGroups(cluster).filter(({ isCrowded, spreadsOver }) =>
    replicas > 1 ? isCrowded : spreadsOver <= drives,
  );
  const containers = containersIn(crowded);
  if (containers === 0) return [];
  const [place, cure] = replicas > 1 ? ['node', 'add a node'] : ['drive', 'free space'];
  const what = `One ${place} has too many shards of ${counted(containers, 'container')}`;
  const next = `Wait while they are moved. If the number stays, ${cure}`;
  return [finding('ShardsCrowded', { containers }, what, next)];
}

function hasUncoded(cluster: Cluster): boolean {
  if (!usedToCode(cluster).next().done) return true;
  for (const id of cluster.sets.unconverted) {
    const { row, isCorrupt, health } = cluster.containers.get(id) ?? {};
    // One with lost blocks has a finding of its own, and waiting would not get it coded.
    if (row?.layout === undefined && !isCorrupt && health !== 'missing') return true;
  }
  return false;
}

export function describeCoding(row: ContainerRow): ContainerCoding | undefined {
  const { policy, layout, plan } = row;
  if (policy === undefined && layout === undefined && plan === undefined) return undefined;
  const becoming = plan && policyOf(plannedSetOf(row));
  return { ...(policy && { policy }), ...(layout && { layout }), ...(becoming && { becoming }) };
}
