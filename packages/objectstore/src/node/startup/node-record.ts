/** The record of a node, its states, and the changes between them (spec: O-93). Pure. */
import type { ClusterDescription, RoleName, Succession } from '../../rpc/api/node-api.js';

/** A running cluster had a member at the address at which this node ran alone. */
export interface StoredClaim {
  readonly address: string;
  readonly clusterId: string;
  /** The addresses of the others. */
  readonly members: readonly string[];
}

export interface NodeRecord {
  readonly id: string;
  readonly address: string;
  readonly roles: readonly RoleName[];
  readonly cluster?: ClusterDescription;
  /** The roles whose directories exist. One that is missing later was lost. */
  readonly startedRoles: readonly RoleName[];
  /** The node has become a member of its groups, and has set the replica count. */
  readonly isSetUp: boolean;
  /** The groups that have removed its member. Their folders are renamed at the next start. */
  readonly formerRoles?: readonly RoleName[];
  /** It has joined a group a second time, and so is no founder any more. */
  readonly hasRejoined?: boolean;
  /** The roles whose restored folders have yet to take the place of the present ones. */
  readonly stagedRoles?: readonly RoleName[] | undefined;
  readonly succession?: Succession | undefined;
  /** It was restored to a later state than the cluster that it then had to join. */
  readonly hadLaterMetadata?: boolean | undefined;
  /** The id that its disks name: the one that it had before it first lost its directory. */
  readonly diskOwnerId?: string | undefined;
  readonly claim?: StoredClaim | undefined;
  /** New addresses by old ones, until the OM and the SCM know their members by the new. */
  readonly moves?: Readonly<Record<string, string>> | undefined;
}

export type NodeState =
  /** It has no cluster yet. */
  | 'new'
  /** It has restored metadata, and founds a cluster with it unless another node has later. */
  | 'restored'
  /** It was restored, and waits for the node that founds the new cluster. */
  | 'awaiting'
  /** It is not yet in all its groups. A founder also sets the replica count and the policy. */
  | 'founding'
  | 'joining'
  | 'member';

export function stateOf({ id, cluster, succession, isSetUp }: NodeRecord): NodeState {
  if (cluster === undefined) return 'new';
  if (succession !== undefined) return succession.lastIndex === undefined ? 'awaiting' : 'restored';
  if (isSetUp) return 'member';
  return cluster.founders.some((founder) => founder.id === id) ? 'founding' : 'joining';
}

type Changes = Partial<NodeRecord>;

const without = (roles: readonly RoleName[], others: readonly RoleName[]): RoleName[] =>
  roles.filter((role) => !others.includes(role));

/** A node without the folder of any role. */
export const UNSTARTED = { startedRoles: [], isSetUp: false } as const;

/** To `member`. */
export const admitted = ({ roles }: NodeRecord): Changes => ({
  startedRoles: without(roles, ['s3']),
  isSetUp: true,
});

/** Its members of these groups begin again empty, at the next start. */
export const removedFrom = (record: NodeRecord, groups: readonly RoleName[]): Changes => ({
  startedRoles: without(record.startedRoles, groups),
  formerRoles: [...new Set([...(record.formerRoles ?? []), ...groups])],
  hasRejoined: true,
});

/** To `joining`, in a cluster that has succeeded its own. */
export const following = (record: NodeRecord, cluster: ClusterDescription): Changes => ({
  ...removedFrom(record, without(record.roles, ['datanode', 's3'])),
  cluster,
  succession: undefined,
  isSetUp: false,
  hadLaterMetadata: (record.succession?.lastIndex ?? -1) > (cluster.seedIndex ?? Infinity),
});

/** From `restored` to `awaiting`. */
export const yielding = ({ succession }: NodeRecord): Changes => ({
  succession: { addresses: succession?.addresses ?? [] },
});

/** From `restored` to `founding`. */
export const FOUNDING: Changes = { succession: undefined };

/** A restore has built these folders. Whoever opens the directory puts them in place. */
export const staged = (record: NodeRecord, stagedRoles: readonly RoleName[]): Changes => ({
  startedRoles: without(record.startedRoles, stagedRoles),
  stagedRoles,
});

export const swapped = ({ startedRoles, stagedRoles = [] }: NodeRecord): Changes => ({
  startedRoles: [...startedRoles, ...stagedRoles],
  stagedRoles: undefined,
});
