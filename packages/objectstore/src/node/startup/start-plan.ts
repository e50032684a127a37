/**
 * Who a node is after a loss, and which metadata it trusts. `start` and `restore` gather the facts,
 * and then act. Pure. The spec has the same tables, with the reason for each line (spec: O-93).
 */
import type { NodeState } from './node-record.js';

/** A start has found no record, and disks that belong to a node. */
export interface OrphanedDisks {
  /** A roster names drives with copies, and neither `--dir` nor another node could stand in. */
  readonly hasOnlyMissingCopies: boolean;
  /** Undefined unless a leader of the disks' cluster answers. */
  readonly cluster: { readonly replicas: number; readonly hasOtherAddress: boolean } | undefined;
}

export type DisksAction = 'wait' | 'no leader' | 'other address' | 'one replica' | 'rejoin';

export function judgeDisks({ hasOnlyMissingCopies, cluster }: OrphanedDisks): DisksAction {
  if (cluster === undefined) return hasOnlyMissingCopies ? 'wait' : 'no leader';
  if (cluster.hasOtherAddress) return 'other address';
  return cluster.replicas === 1 ? 'one replica' : 'rejoin';
}

/** A start has a record, and has asked the nodes that it knows. */
export interface Peers {
  readonly state: NodeState;
  readonly hasSuccessor: boolean;
  /** The best metadata of the others that are `restored`, against its own. */
  readonly others: 'none' | 'earlier' | 'later';
}

export type PeersAction = 'follow' | 'go on' | 'yield' | 'found' | 'wait';

export function judgePeers({ state, hasSuccessor, others }: Peers): PeersAction {
  if (hasSuccessor) return 'follow';
  if (state === 'awaiting') return 'wait';
  if (state !== 'restored') return 'go on';
  return ({ none: 'found', earlier: 'wait', later: 'yield' } as const)[others];
}

/** What a `restore` without a named backup has found. A node without a record is `new`. */
export interface Damage {
  readonly state: NodeState;
  /** `members`: the OM or the SCM is corrupt or may be outdated. `rest`: only something else is. */
  readonly lost: 'nothing' | 'rest' | 'members';
  /** The cluster of the leader that answers. */
  readonly leader: 'none' | 'own' | 'other';
  /** Its record names other members. */
  readonly hasOthers: boolean;
  /** One of the nodes that answer still has the OM. */
  readonly hasSurvivor: boolean;
}

export type RepairAction = 'none' | 'keep' | 'rejoin' | 'others are down' | 'survivor' | 'found';

const hasPlace = (state: NodeState): boolean =>
  state === 'founding' || state === 'joining' || state === 'member';

/** No other node needs to be asked then. */
export const isIntact = ({ state, lost }: Pick<Damage, 'state' | 'lost'>): boolean =>
  hasPlace(state) && lost === 'nothing';

export function judgeDamage(damage: Damage): RepairAction {
  const { state, lost, leader, hasOthers, hasSurvivor } = damage;
  if (isIntact(damage)) return 'none';
  if (hasPlace(state) && (lost === 'rest' || leader === 'own')) return 'keep';
  if (leader !== 'none') return 'rejoin';
  if (hasPlace(state) && hasOthers) return 'others are down';
  if (state === 'restored' && lost === 'nothing') return 'none';
  return hasSurvivor ? 'survivor' : 'found';
}
