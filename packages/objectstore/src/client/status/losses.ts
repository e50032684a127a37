/** Which losses the store would survive as it is now. Pure. */
import type { NodeRef } from '../../model/blocks.js';
import { counted } from '../../model/text.js';
import type { GroupMembers } from '../../rpc/api/group-api.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import { type NodeReply, votersOf } from './member-findings.js';

/** What would follow if one more node, or all nodes of a zone, were lost. */
export interface LossOutcome {
  /** Absent for the loss of any one node. */
  readonly zone?: string;
  /** Every block would still have an intact replica. */
  readonly keepsData: boolean;
  /** The OM and the SCM would keep their majorities, and uploads would go on. */
  readonly keepsService: boolean;
  /** Why not. Empty if both hold. */
  readonly reasons: readonly string[];
}

interface Placement {
  readonly om: GroupMembers;
  readonly scm: GroupMembers;
  readonly storage: StorageStatus;
  readonly replies: readonly NodeReply[];
}

/** Undefined until the SCM has reviewed all containers, and if it runs 0.1.0. */
export function lossesOf(placement: Placement): LossOutcome[] | undefined {
  const { storage, replies } = placement;
  const { fewestReplicas, zones } = storage;
  if (fewestReplicas === undefined || zones === undefined) return undefined;
  const zoneOf = (id: string): string | undefined =>
    storage.nodes.find((node) => node.id === id)?.zone ??
    replies.find(({ node }) => node.id === id)?.zone;
  const isCoded = (storage.redundancy?.codedContainers ?? 0) > 0;
  const none = isCoded
    ? 'some containers already have too few shards, or no replica that is known to be complete'
    : 'some containers already have no replica that is known to be complete';
  const one = isCoded
    ? 'some containers would have too few shards, or no replica'
    : 'some containers have only one replica that is known to be complete';
  const already = fewestReplicas === 0 ? [none] : [];
  const single = fewestReplicas === 1 ? [one] : [];
  const names = new Set([
    ...zones.map(({ name }) => name),
    ...replies.flatMap((reply) => reply.zone ?? []),
  ]);
  const ofZone = (zone: string): LossOutcome => {
    const sole = zones.find(({ name }) => name === zone)?.soleContainers ?? 0;
    const lack = isCoded ? 'the other zones have too little' : 'no other zone has a replica';
    const lost = sole > 0 ? [`${lack} of ${counted(sole, 'container')}`] : [];
    const stops = outages(placement, (ids) => ids.filter((id) => zoneOf(id) !== zone).length);
    return { zone, ...resultOf([...already, ...lost], stops) };
  };
  const ofNode = outages(placement, (ids) => Math.max(0, ids.length - 1));
  return [resultOf([...already, ...single], ofNode), ...[...names].sort().map(ofZone)];
}

/** The node that is the only voter of the OM or the SCM, if there is one. */
export function soleVoterOf(groups: readonly (GroupMembers | undefined)[]): NodeRef | undefined {
  return groups
    .map((group) => (group ? votersOf(group) : []))
    .find(({ length }) => length === 1)?.[0];
}

/**
 * No block is found without the metadata, so the data survives no more than the copies of a node
 * that alone has it (spec: O-95b). Nothing is promised while that node does not reply.
 */
export function boundByMetadata(
  storage: StorageStatus,
  groups: readonly (GroupMembers | undefined)[],
  replies: readonly NodeReply[],
): StorageStatus {
  const sole = soleVoterOf(groups);
  if (sole === undefined || storage.redundancy?.survives === undefined) return storage;
  const { survives, ...rest } = storage.redundancy;
  const reply = replies.find(({ node }) => node.id === sole.id);
  if (reply === undefined || reply.failure !== undefined) return { ...storage, redundancy: rest };
  const disks = Math.min(survives.disks, (reply.metadata?.devices ?? 1) - 1);
  return { ...storage, redundancy: { ...rest, survives: { nodes: 0, disks } } };
}

function resultOf(losses: readonly string[], stops: readonly string[]): LossOutcome {
  const keepsData = losses.length === 0;
  const keepsService = stops.length === 0;
  return { keepsData, keepsService, reasons: [...losses, ...stops] };
}

/** `left` says how many of some nodes would be left. */
function outages(placement: Placement, left: (ids: readonly string[]) => number): string[] {
  const { om, scm, storage, replies } = placement;
  const silent = new Set(replies.flatMap(({ node, failure }) => (failure ? [node.id] : [])));
  const reasons: string[] = [];
  for (const [name, group] of [['OM', om] as const, ['SCM', scm] as const]) {
    const voters = votersOf(group).map(({ id }) => id);
    const isHealthy = (id: string): boolean =>
      (group.states?.find((state) => state.id === id)?.health ?? 'healthy') === 'healthy';
    const count = left(voters.filter((id) => isHealthy(id) && !silent.has(id)));
    if (2 * count > voters.length) continue;
    reasons.push(`the ${name} would have ${count} of its ${counted(voters.length, 'voter')}`);
  }
  const writers = storage.nodes.filter(({ id, takesWrites }) => takesWrites && !silent.has(id));
  if (2 * left(writers.map(({ id }) => id)) <= storage.replicas) {
    reasons.push('too few datanodes would be left for uploads');
  }
  return reasons;
}
