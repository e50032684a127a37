/** The occasions for the mutants of backups, restores and `fsck --repair`. */
import { BUSY, type Occasion, ONE, THREE, thrice } from './occasion.js';

export const RECOVERY_OCCASIONS: readonly Occasion[] = [
  {
    title: /^rule a copy claims/,
    faults: thrice('backup'),
    shape: { ...ONE, ...BUSY, maxPendingChanges: 4, syncUs: 30_000 },
  },
  {
    title: /^rule a pending deletion/,
    faults: ['return to an old backup'],
    shape: { ...ONE, containerBlocks: 30 },
  },
  {
    title: /^rule a block is denied/,
    faults: ['repair beside copied folders'],
    shape: { ...ONE, disks: 2, containerBlocks: 4 },
  },
  {
    title: /^rule a repair does not wait/,
    faults: ['repair after a start'],
    shape: { ...THREE, ...BUSY },
  },
  { title: /a live table is linked/, faults: ['backup'], shape: { ...ONE, ...BUSY, disks: 0 } },
  { title: /^rule sectors: /, faults: ['bad sectors in the metadata'], shape: { ...ONE, ...BUSY } },
  { title: /writeCheckpoint:/, faults: ['backup'], shape: ONE },
  { title: /^rule a frozen store removes/, faults: ['backups during a freeze'], shape: ONE },
  {
    title: /another disk is pruned/,
    faults: ['backups beside a full disk'],
    shape: { ...ONE, disks: 2 },
  },
  {
    title: /^rule a start asks only/,
    faults: ['return to a new backup'],
    firstMs: 0,
    shape: { ...ONE, joiners: 1 },
  },
  {
    title: /^rule fsck names no lost key/,
    faults: thrice('flipped bit in a block'),
    shape: { ...ONE, clients: 2, operations: ['put'] },
  },
  {
    title: /^rule fsck names no lost part/,
    faults: ['return to an old backup'],
    shape: {
      ...ONE,
      clients: 4,
      containerBlocks: 4,
      operations: ['put in parts', 'delete', 'delete contended'],
    },
  },
  {
    title: /^rule a (recovery|restored OM)/,
    faults: ['recovery from one member'],
    shape: ONE,
  },
  { title: /^rule a former member/, faults: ['recovery from one member'], shape: THREE },
  {
    title: /^rule each restored/,
    faults: ['restore from the disks'],
    afterMs: 3000,
    shape: { ...THREE, clients: 1 },
  },
  { title: /^sync .* #finishSwap:/, faults: ['return to a backup'], shape: ONE },
  { title: /^rule a repair removes/, faults: ['restore from the disks'], shape: ONE },
];
