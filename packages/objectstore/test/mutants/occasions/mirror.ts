/** The occasions for the mutants of the copies of a node's metadata, and of a disk's return. */
import { BUSY, CODED_ONE, type Occasion, thrice } from './occasion.js';

const MIRRORED = { ...CODED_ONE, ...BUSY, syncWrites: true, largePercent: 2 };
const ONLY_DISKS = { ...MIRRORED, hasOnlyDisks: true };

export const MIRROR_OCCASIONS: readonly Occasion[] = [
  {
    title: /^rule mirror: .* may have run alone/,
    faults: ['drives beyond the policy'],
    shape: { ...MIRRORED, disks: 2, redundancy: 'mirror-2', hasOnlyDisks: true },
  },
  {
    title: /^rule mirror: an image /,
    faults: thrice('image of a drive'),
    gapMs: 5000,
    shape: ONLY_DISKS,
  },
  { title: /^rule mirror: a late copy /, faults: ['recent image of a drive'], shape: ONLY_DISKS },
  {
    title: /^rule mirror: .*(killed host|one copy too few)/,
    faults: thrice('host dies'),
    shape: { ...ONLY_DISKS, disks: 4, redundancy: 'rs-2-2', hasHosts: true },
  },
  {
    title: /^rule mirror: (the logs are not made equal|a database that lacks the last batch)/,
    faults: [...thrice('crash in a mirrored write'), ...thrice('crash in a mirrored write')],
    gapMs: 2500,
    shape: ONLY_DISKS,
  },
  {
    title: /^rule mirror: a copy is erased before/,
    faults: thrice('pulled drive'),
    gapMs: 5000,
    shape: { ...ONLY_DISKS, disks: 2, redundancy: 'mirror-2' },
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
