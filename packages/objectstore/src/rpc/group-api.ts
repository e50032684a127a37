import type { NodeRef } from '../model/blocks.js';
import type { Empty } from './service.js';

export interface GroupMembers {
  readonly groupId: string;
  readonly leaderId: string;
  readonly members: readonly NodeRef[];
}

/** The methods that the OM and the SCM both have, for their own Raft groups. */
export interface GroupApi {
  getMembers(args: Empty): GroupMembers;
  /** Replaces the member at the same address, if there is one: that node lost its data. */
  addMember(args: { node: NodeRef }): Empty;
  removeMember(args: { nodeId: string }): Empty;
}
