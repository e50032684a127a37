/** What a member knows when it is outvoted. */
export interface ReplacementFacts {
  /** The member's state was replaced already since startup. */
  readonly hasReplaced: boolean;
  /** The member was the leader when its outcomes began to differ. */
  readonly hasLed: boolean;
  /** The leader's own state is outvoted or disputed. */
  readonly isLeaderNamed: boolean;
  /** The member runs the leader's version of the state machine and of SQLite. */
  readonly hasCodeOfLeader: boolean;
  /** The member was restarted after the difference was found. */
  readonly hasRestarted: boolean;
  /** The difference may come from its commands, and not from its disk or another program. */
  readonly mayBeCode: boolean;
}

export type ReplacementObstacle =
  | 'replaced-before'
  | 'acknowledged-writes'
  | 'leader-differs'
  | 'other-code'
  | 'cause-remains';

/** Why an outvoted member must not take the leader's state by itself; undefined if it may. */
export function replacementObstacle(facts: ReplacementFacts): ReplacementObstacle | undefined {
  // A second replacement would delete the state that the first has set aside.
  if (facts.hasReplaced) return 'replaced-before';
  // Clients may have been told of changes that only this state has.
  if (facts.hasLed) return 'acknowledged-writes';
  if (facts.isLeaderNamed) return 'leader-differs';
  // A member with wrong code would be ready again, and a rollout would give that code a majority.
  if (!facts.hasCodeOfLeader) return 'other-code';
  return facts.mayBeCode && !facts.hasRestarted ? 'cause-remains' : undefined;
}
