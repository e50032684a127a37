/** The occasions for the mutants of erasure coding. */
import { BUSY, CODED, CODED_ONE, type Occasion, thrice } from './occasion.js';

export const CODING_OCCASIONS: readonly Occasion[] = [
  {
    title: /^rule unindexed pieces: /,
    faults: thrice('crash after a trailer'),
    firstMs: 1000,
    gapMs: 2000,
    afterMs: 2000,
    shape: { ...CODED_ONE, ...BUSY, largePercent: 10, containerBlocks: 30 },
  },
  {
    title: /^rule trailers: they are/,
    faults: ['crash'],
    shape: { ...CODED_ONE, upgradeAtMs: 2000 },
  },
  { title: /^rule trailers: a pack/, faults: ['crash'], shape: CODED_ONE },
  {
    title: /^rule trailers: /,
    faults: ['flipped bit in a trailer', 'replaced disk'],
    gapMs: 4000,
    shape: { ...CODED, redundancy: 'mirror-2' },
  },
  { title: /^rule coding: a frozen/, faults: ['freeze at a deletion'], shape: CODED },
  {
    title: /^rule coding: a node takes/,
    faults: ['flipped bits on a node that is away', 'crash'],
    afterMs: 8000,
    shape: CODED,
  },
  {
    title: /^rule coding: a shard is built from too few/,
    faults: ['replaced disk', 'lost sources of a build'],
    gapMs: 0,
    shape: CODED,
  },
  {
    title: /^rule coding: too few shards/,
    faults: ['replaced disk', 'replaced disk'],
    gapMs: 0,
    shape: { ...CODED_ONE, largePercent: 10 },
  },
  {
    title: /^rule coding: former shards/,
    faults: ['flipped bit in a new replica'],
    shape: CODED_ONE,
  },
  {
    title: /^rule coding: a restored SCM/,
    faults: ['return to an old backup'],
    shape: { ...CODED, largePercent: 0 },
  },
  {
    title: /^rule coding: (shards are never|a shard stays open)/,
    faults: ['restore of one node'],
    shape: { ...CODED, largePercent: 100, containerBlocks: 30, operations: ['put', 'get'] },
  },
  {
    title: /^rule coding: a block that a build/,
    faults: thrice('flipped bit in a block'),
    shape: { ...CODED, ...BUSY, scrubIntervalMs: 4000, containerBlocks: 10 },
  },
  {
    title: /^rule coding: replicas go/,
    faults: thrice('flipped bit in a new shard'),
    shape: CODED,
  },
  {
    title: /^sync datanode\/coding\/|^sync .* makeDurable:/,
    faults: ['crash', 'replaced disk'],
    shape: { ...CODED, redundancy: 'mirror-2', syncWrites: true },
  },
  { title: /^rule coding: |^\w+ \w+\/coding\//, faults: ['failing disk', 'crash'], shape: CODED },
];
