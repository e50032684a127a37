/** The occasions for the mutants of the copies of a node's metadata, and of a disk's return. */
import { BUSY, CODED_ONE, type Occasion, thrice } from './occasion.js';

const MIRRORED = { ...CODED_ONE, ...BUSY, syncWrites: true, largePercent: 2 };

export const MIRROR_OCCASIONS: readonly Occasion[] = [
  {
    title: /^rule mirror: .* may have run alone/,
    faults: ['drives beyond the policy'],
    shape: { ...MIRRORED, disks: 2, redundancy: 'mirror-2', hasOnlyDisks: true },
  },
  {
    title: /^rule host: /,
    faults: thrice('host outlives its node'),
    gapMs: 5000,
    shape: { ...MIRRORED, hasHosts: true },
  },
  {
    title: /^rule foreign drives: /,
    faults: thrice('drives of another store'),
    gapMs: 5000,
    shape: MIRRORED,
  },
  {
    title: /^rule mirror: .*(corrupt|outdated)/,
    faults: thrice('damaged copy of the metadata'),
    gapMs: 5000,
    shape: MIRRORED,
  },
  {
    title: /^rule mirror: |^\w+ mirror\//,
    faults: ['drives within the policy'],
    shape: MIRRORED,
  },
];
