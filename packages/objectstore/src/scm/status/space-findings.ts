/** Finds a repair or a decommissioning that waits for space, and so would never end. Pure. */
import { type Finding, finding } from '../../model/findings.js';
import { sizeText } from '../../model/text.js';
import { isWritable } from '../../rpc/api/drives.js';
import type { Cluster } from '../cluster.js';
import { domainOf } from '../coding/domains.js';
import { shardBytesOf } from '../placement/shard-placement.js';
import { inEncoding, wholeBytesOf } from '../review/encodings.js';
import { holdersOf } from '../review/holders.js';
import { type ContainerState, isInService, isServing, type NodeState } from '../state/state.js';

/** Those that wait stay at the start of the set, while the others leave it. */
const MAX_EXAMINED = 256;

export function spaceFindings(cluster: Cluster): Finding[] {
  if (cluster.sets.lacking.size === 0) return [];
  const nodes = [...cluster.nodes.values()]
    .filter((node) => isServing(node) && node.disks.some(isWritable))
    .sort((a, b) => b.freeBytes - a.freeBytes);
  let examined = 0;
  for (const container of cluster.sets.lacking) {
    const found = lackOfSpace(cluster, container, nodes);
    if (found !== undefined) return [found];
    if (++examined === MAX_EXAMINED) break;
  }
  return [];
}

/** `nodes` begins with the emptiest. */
function lackOfSpace(
  cluster: Cluster,
  container: ContainerState,
  nodes: readonly NodeState[],
): Finding | undefined {
  const { row, all, copying } = holdersOf(cluster, container);
  const { layout } = row;
  if (row.state !== 'closed' || container.isCorrupt || copying.length > 0) return undefined;
  const parts = inEncoding(all, layout);
  // A part that is corrupt is repaired where it is, and one that is briefly away is waited for.
  const staying = parts.filter(({ node }) => isInService(node) && node.liveness !== 'dead');
  if (staying.length >= (layout ? layout.k + layout.m : cluster.replicas)) return undefined;
  const most =
    layout === undefined ? 1 : domainOf(cluster, layout) === 'node' ? layout.m : Infinity;
  const best = nodes.find((node) => parts.filter((one) => one.node === node).length < most);
  const bytes = layout ? shardBytesOf(all, layout) : wholeBytesOf(all);
  const neededBytes = bytes + cluster.settings.minFreeBytes;
  if (best === undefined || best.freeBytes >= neededBytes) return undefined;
  const what =
    `No node has the space for a copy of container ${row.id}: it needs ` +
    `${sizeText(neededBytes)} on one disk, and ${best.row.address} has ${sizeText(best.freeBytes)}`;
  const leaving = parts.find(({ node }) => node.row.service === 'decommissioning')?.node.row
    .address;
  const add = 'Add a node or a disk, or free disk space';
  const next = leaving
    ? `${add}. Until then the decommissioning of ${leaving} cannot end. ` +
      `\`kontiki-objectstore node recommission ${leaving}\` calls it off`
    : add;
  const fields = { containerId: row.id, neededBytes, availableBytes: best.freeBytes };
  return finding('CopyLacksSpace', fields, what, next);
}
