/** The occasions for the mutants of the deletions and the replica counts that the SCM decides. */
import { CHURN, CODED, type Occasion, ONE, THREE, thrice } from './occasion.js';

export const SCM_OCCASIONS: readonly Occasion[] = [
  {
    title: /^rule the replicas of deleted/,
    faults: ['freeze at a deletion'],
    shape: { ...THREE, ...CHURN },
  },
  {
    title: /obstacleToDeletion: row\.needs|counts as empty/,
    faults: ['crash', 'replaced disk', 'crash'],
    shape: { ...CODED, ...CHURN, largePercent: 50 },
  },
  {
    title: /obstacleToDeletion: !intact/,
    faults: ['flipped bit in a block', 'replaced disk'],
    shape: { ...ONE, ...CHURN, containerBlocks: 30, scrubIntervalMs: 4000 },
  },
  {
    title: /obstacleToDeletion: (all|writing|!view)/,
    faults: thrice('crash'),
    shape: { ...THREE, ...CHURN },
  },
  {
    title: /chooseSurvivors/,
    faults: ['lower replica count after flipped bits'],
    shape: THREE,
  },
  { title: /^rule safe-to-stop/, faults: ['replica count'], afterMs: 10_000, shape: THREE },
  {
    title: /^rule a replica is trimmed/,
    faults: ['lower replica count after flipped bits'],
    shape: THREE,
  },
  { title: /^rule the third datanode/, faults: [], shape: { ...ONE, joiners: 2 } },
  { title: /^rule a start lowers/, faults: ['lower count at a start'], shape: THREE },
];
