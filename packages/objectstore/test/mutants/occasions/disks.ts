/** The occasions for the mutants of the disks of a datanode, their folders and their orphans. */
import { BUSY, CHURN, CODED_ONE, type Occasion, ONE, THREE, thrice } from './occasion.js';

export const DISK_OCCASIONS: readonly Occasion[] = [
  {
    title: /^rule a replaced folder goes|^guard .* remove(Replaced)?:/,
    faults: ['flipped bits in every replacement'],
    // The final scrub must not find the flipped bits before the node has judged the folders.
    afterMs: 20_000,
    shape: {
      ...{ ...CODED_ONE, redundancy: 'mirror-2', scrubIntervalMs: 600_000 },
      ...{ clients: 1, operations: ['put'] },
    },
  },
  {
    title: /^guard .*(isReadOnly|isWritable)/,
    faults: ['read-only drive', 'read-only drive'],
    gapMs: 6000,
    shape: { ...ONE, disks: 2, containerBlocks: 4 },
  },
  {
    title: /^rule a (read error passes|repair needs no consent)/,
    faults: ['read errors that pass'],
    firstMs: 3000,
    afterMs: 6000,
    shape: ONE,
  },
  { title: /^sync .* setDiskEmptying/, faults: ['emptied disk'], shape: { ...ONE, disks: 2 } },
  {
    title: /#removeConfirmed: !this|^rule (an old index|a start removes any)/,
    faults: ['meddling in a move'],
    shape: { ...ONE, disks: 2, containerBlocks: 4 },
  },
  { title: /^sync .* formatDisk:/, faults: ['added disk'], shape: ONE },
  { title: /^sync .* writeOffDisk:/, faults: ['replaced disk'], shape: { ...ONE, disks: 2 } },
  {
    title: /^rule an absent replica is written off/,
    faults: thrice('absent disk'),
    shape: { ...ONE, disks: 2, containerBlocks: 4 },
  },
  {
    title: /^sync .*set-aside.* setAside:/,
    faults: ['restore of all directories'],
    afterMs: 8000,
    shape: { ...ONE, ...CHURN },
  },
  {
    title: /^sync .* takeBack:/,
    faults: ['restore of all directories', 'restore of all directories'],
    gapMs: 6000,
    shape: ONE,
  },
  { title: /^sync .*container-move/, faults: ['emptied disk'], shape: { ...ONE, disks: 2 } },
  {
    title: /^guard .*container-move/,
    faults: ['failed disk in a move'],
    shape: { ...ONE, disks: 2 },
  },
  {
    title: /^rule a (read accepts|replica of another)/,
    faults: ['restore with repeated ids'],
    shape: THREE,
  },
  {
    title: /^rule rebuild: a cleanup removes/,
    faults: ['restore of all directories'],
    shape: { ...ONE, ...BUSY },
  },
];
