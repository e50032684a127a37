/** The occasions for the mutants of the guarantees and the replies. */
import { SNAPSHOT_OPERATION } from '../../sim/settings.js';
import { CODED, type Occasion, ONE, THREE, thrice } from './occasion.js';

export const GUARANTEE_OCCASIONS: readonly Occasion[] = [
  { title: /^rule reply: /, faults: [], isCrowded: true },
  {
    title: /^rule guarantee, fenced drafts/,
    faults: [],
    shape: {
      ...ONE,
      gatewayThreads: 2,
      clients: 4,
      operations: ['put'],
      largePercent: 100,
      syncWrites: true,
    },
  },
  {
    title: /^rule thread, barrier/,
    faults: [],
    isCrowded: true,
    shape: { ...THREE, gatewayThreads: 2 },
  },
  {
    title: /^rule thread, stamps/,
    faults: ['one lookup around changes'],
    afterMs: 1000,
    shape: { ...ONE, gatewayThreads: 1, operations: ['get'] },
  },
  {
    title: /^rule guarantee, (durable promises|committed replies|revisions|.* an append)/,
    faults: [],
    shape: { ...THREE, clients: 6, syncWrites: true, writesThrough: false },
  },
  {
    title: /^rule guarantee, fresh lookups/,
    faults: thrice('slow network'),
    afterMs: 3000,
    shape: { ...THREE, clients: 8, operations: ['overwrite', 'get'], largePercent: 0 },
  },
  { title: /^rule guarantee, counted replicas/, faults: [], afterMs: 8000, shape: CODED },
  {
    title: /^rule guarantee, (verified reads|reported losses|right bytes: a gateway)/,
    faults: thrice('flipped bit in a block'),
    shape: { ...ONE, operations: ['put', 'get'], scrubIntervalMs: 600_000 },
  },
  {
    title: /^rule guarantee, right bytes/,
    faults: thrice('flipped bits in replies'),
    shape: { ...ONE, clients: 4, operations: ['put', 'get'] },
  },
  {
    title: /^rule guarantee, (restored rows|.* a status)/,
    faults: ['return to a backup'],
    shape: ONE,
  },
  {
    title: /^rule guarantee, saved rows/,
    faults: [],
    shape: { ...ONE, operations: [SNAPSHOT_OPERATION] },
  },
];
