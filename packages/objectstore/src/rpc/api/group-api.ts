import type { NodeRef } from '../../model/blocks.js';
import type { Empty } from '../control/service.js';

/** A member of the OM or the SCM, as its leader sees it. */
export interface MemberState extends NodeRef {
  /** False for a listener, which receives the log and does not vote. */
  readonly isVoter: boolean;
  /** A member is `behind` if it lags by seconds, and `failed` if it reports a problem itself. */
  readonly health: 'healthy' | 'behind' | 'failed' | 'unreachable';
  /** The committed entries that it had yet to apply when it was last asked. */
  readonly lag?: number;
  /** Why it is not healthy. */
  readonly detail?: string;
  /** It runs an earlier release, which keeps the group from using the current commands. */
  readonly isOutdated?: boolean;
}

/** The Raft group of the OM or the SCM, as its leader sees it. */
export interface GroupMembers {
  /** The UUID of the Raft group. */
  readonly groupId: string;
  /** The node id of the member that leads the group. */
  readonly leaderId: string;
  /** Voters and listeners. */
  readonly members: readonly NodeRef[];
  /** One for each member. Absent if the leader runs 0.1.0. */
  readonly states?: readonly MemberState[];
}

/** The methods that the OM and the SCM both have, for their own Raft groups. */
export interface GroupApi {
  /** With `isFresh` the reply is linearizable, and the leader asks each member first. */
  getMembers(args: { isFresh?: boolean }): GroupMembers;
  /** Replaces the member at the same address, if there is one: that node lost its data. */
  addMember(args: { node: NodeRef }): Empty;
  /** Fails as `removeMember` would, and changes nothing. */
  checkRemoval(args: { nodeId: string }): Empty;
  /** Refused if the remaining voters would have no running majority. */
  removeMember(args: { nodeId: string }): Empty;
}
