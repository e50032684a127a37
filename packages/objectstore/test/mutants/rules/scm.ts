/** Each of these takes out one rule of the SCM. */
import type { Row } from '../fixes.js';

export const SCM_ROWS: readonly Row[] = [
  [
    'the third datanode does not raise the replica count',
    'scm/nodes/node-registry.ts',
    'isThird && raisesReplicas === true',
    'false',
  ],
  [
    'a replica of another origin counts',
    'scm/nodes/replica-reports.ts',
    'origin !== undefined && own !== undefined && origin !== own',
    'false',
  ],
  [
    'a tombstone covers blocks that were committed after it',
    'scm/review/tombstones.ts',
    'report.commitSequenceId <= commitSequenceId',
    'true',
  ],
  [
    'an absent replica is written off without a tombstone',
    'scm/review/write-offs.ts',
    'isDeletable(tombstone, replica)',
    'true',
  ],
  ['a frozen SCM deletes', 'scm/review/container-review.ts', 'withoutDeletions(wanted)', 'wanted'],
  ['safe-to-stop ignores the containers', 'scm/status/safety.ts', 'endangered > 0', 'false'],
  [
    'the replicas of deleted containers outlast a freeze',
    'scm/manager.ts',
    'isFrozen ? [] : this.cluster.nodes.values()',
    '[]',
  ],
  [
    'a member that was away counts for a container that it lacks',
    'scm/review/health.ts',
    'isBehind && (wasAway || isOverdue)',
    'false',
  ],
  // Seeds find the following guards as a whole. Their single conditions need tests.
  [
    'a container counts as empty without proof',
    'scm/review/deletions.ts',
    'row.needsAudit || !intact.some(isProof)',
    'false',
  ],
];
