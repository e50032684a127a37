import type { Finding } from './common.js';

/** `unknown`: there is no current survey of the group. */
export type GroupHealth = 'error' | 'warning' | 'unknown' | 'healthy';

/** A member as `kontiki status --json` has it, and its place in the group. */
export interface MemberReport {
  readonly id: string;
  readonly address: string;
  /** LEADER, CANDIDATE, FOLLOWER or LISTENER; null if the member did not reply. */
  readonly role: string | null;
  readonly term: number | null;
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  readonly lag: number | null;
  readonly snapshotIndex: number | null;
  readonly logBytes: number | null;
  readonly uptimeMs: number | null;
  readonly error: string | null;
  /** The member that it takes for the leader, if it is not the leader itself. */
  readonly follows: string | null;
  readonly isListener: boolean;
}

export interface GroupSummary {
  readonly id: string;
  readonly health: GroupHealth;
  /** The age of the survey; null before the first one. */
  readonly ageMs: number | null;
  readonly leader: string | null;
  readonly term: number | null;
  readonly members: readonly Pick<MemberReport, 'id' | 'role'>[];
  /** The greatest lag among the members that reply. */
  readonly lag: number | null;
  readonly commitsPerSecond: number | null;
}

/** Null stands for a value that could not be measured. */
export interface GroupSample {
  readonly atMs: number;
  readonly commitsPerSecond: number | null;
  /** Means on the leader. Ratis servers report neither. */
  readonly writeMs: number | null;
  readonly syncMs: number | null;
  readonly lag: number | null;
}

export interface ClusterEvent {
  readonly id: number;
  /** When the console noticed it. */
  readonly atMs: number;
  readonly kind: 'election' | 'noLeader' | 'membership' | 'down' | 'up' | 'action';
  readonly group: string | null;
  readonly text: string;
}

export interface GroupReport extends GroupSummary {
  readonly members: readonly MemberReport[];
  readonly findings: readonly Finding[];
  readonly samples: readonly GroupSample[];
  /** Newest first. */
  readonly events: readonly ClusterEvent[];
}

export interface ServerReport {
  readonly id: string;
  readonly address: string;
  /** Why it does not reply; null if it does. */
  readonly error: string | null;
  readonly groups: number;
  readonly leaderships: number;
}

export interface GroupList {
  /** False until the servers have been asked once. */
  readonly isReady: boolean;
  readonly counts: Readonly<Record<GroupHealth, number>>;
  readonly commitsPerSecond: number;
  readonly servers: readonly ServerReport[];
  /** The number of groups that match the filter. */
  readonly matches: number;
  /** One page of them, those with problems first. */
  readonly groups: readonly GroupSummary[];
}

export type GroupAction =
  | { readonly action: 'transferLeadership' | 'snapshot' | 'removeMember'; readonly member: string }
  | {
      readonly action: 'addMember';
      readonly member: string;
      readonly address: string;
      readonly isListener?: boolean | undefined;
    };
