/** The occasions for the mutants of the writes, the compaction and the logs of a datanode. */
import { BUSY, type Occasion, ONE, THREE, thrice } from './occasion.js';

export const PACK_OCCASIONS: readonly Occasion[] = [
  { title: /^sync .*database\.ts.* #commit:|compact: liveBytes/, faults: [], shape: ONE },
  {
    title: /^rule .* checksum thread/,
    faults: thrice('gateway thread hangs'),
    afterMs: 1500,
    shape: {
      ...{ ...THREE, writesThrough: true, gatewayThreads: 1 },
      ...{ clients: 2, operations: ['put'], largePercent: 50 },
    },
  },
  {
    title: /^sync .*refill.* #store:/,
    faults: ['replaced disk'],
    shape: { ...THREE, largePercent: 100, operations: ['put'] },
  },
  { title: /^sync .*scrubber/, faults: thrice('scrub'), shape: ONE },
  {
    title:
      /^rule (a removed pack|compaction trusts a removed|a pack with the only)|compact: \(await/,
    faults: thrice('deleted pack that is open'),
    shape: { ...ONE, ...BUSY },
  },
  {
    title: /compact: container\.integrity|^rule compaction ignores/,
    faults: ['lone start after a failed compaction'],
    afterMs: 8000,
    shape: { ...THREE, ...BUSY },
  },
  {
    title: /^rule a start trusts records/,
    faults: ['kill at a failed fsync'],
    shape: { ...ONE, syncWrites: false, operations: ['put'] },
  },
  {
    title: /^rule a block above 256 KiB/,
    faults: [],
    shape: { ...ONE, syncWrites: true, largePercent: 100, operations: ['put'] },
  },
  {
    title: /^rule a failed fsync is/,
    faults: ['failed disk in a compaction'],
    afterMs: 8000,
    shape: { ...THREE, ...BUSY },
  },
  {
    title: / recordCorruption:/,
    faults: ['flipped bits on a node that is away'],
    afterMs: 9000,
    shape: { ...THREE, ...BUSY, containerBlocks: 30, scrubIntervalMs: 600_000 },
  },
  {
    title: /compact: container\.row\.state === 'open'/,
    faults: ['lost logs in a compaction'],
    shape: { ...THREE, ...BUSY, containerBlocks: 30 },
  },
  {
    title: /#seal: (directory|index\.flush)/,
    faults: ['crash in the close of a pipeline'],
    afterMs: 8000,
    shape: THREE,
  },
  {
    title: /^sync .* verify:/,
    faults: thrice('kill after a write'),
    shape: { ...ONE, syncWrites: false, largePercent: 50 },
  },
  {
    title: /^guard .* compact: container\.hasLostLog/,
    faults: ['lost logs beside a node that is down'],
    shape: THREE,
  },
  {
    title: /^rule (a datanode serves|compaction removes)/,
    faults: thrice('flipped bit in a block'),
    shape: { ...ONE, scrubIntervalMs: 600_000 },
  },
  { title: /^sync .* #list:/, faults: ['failed fsync of a new folder'], shape: ONE },
  {
    title: /^sync .* #putSmallFile:/,
    faults: thrice('kill after a write'),
    shape: { ...ONE, ...BUSY, syncWrites: false },
  },
  { title: /^rule the log goes/, faults: ['absent disk'], shape: THREE },
];
