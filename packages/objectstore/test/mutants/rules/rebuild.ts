/** Each of these takes out one rule of a rebuild. */
import type { Exception } from '../exceptions.js';
import type { Row } from '../fixes.js';

export const REBUILD_ROWS: readonly Row[] = [
  [
    'rebuild: own slices are no source',
    'datanode/rebuild/block-sources.ts',
    'local !== undefined',
    'false',
  ],
  [
    'rebuild: a source that is away counts as lacking',
    'datanode/rebuild/block-sources.ts',
    "isLacking && error.details['isUnreachable'] !== true",
    'isLacking',
  ],
  [
    'rebuild: an unlisted block is not restored',
    'datanode/rebuild/rebuild.ts',
    'work.refill.restore(block)',
    'Promise.resolve(false)',
  ],
  [
    'rebuild: a readable block is trusted after a failed fsync',
    'datanode/rebuild/rebuild.ts',
    "container.integrity !== 'unsynced'",
    'true',
  ],
  [
    'rebuild: a block of another history is overwritten',
    'datanode/rebuild/rebuild.ts',
    'this.#deps.containers.orphans.displace(container, localId)',
    'undefined',
  ],
  [
    'rebuild: a slice is never halved',
    'datanode/rebuild/block-sources.ts',
    'length <= unit',
    'true',
  ],
  [
    'rebuild: a stray file goes with a replaced folder',
    'datanode/orphans/orphans.ts',
    '(await namesIn(fs, path)).filter(isStray)',
    '[]',
  ],
  [
    'rebuild: a file stays in the place of a folder',
    'datanode/start/disk-scan.ts',
    'orphans.vacate(disk, Number(name))',
    'undefined',
  ],
  [
    'rebuild: a cleanup removes orphans',
    'datanode/orphans/orphans.ts',
    'mayBeOrphan(container, name)',
    'false',
  ],
  [
    'rebuild: a batch is not verified',
    'datanode/rebuild/stripe-decoding.ts',
    'matchesWriter(chunks, at, own)',
    'true',
  ],
  [
    'rebuild: an unreadable end is cut off',
    'datanode/rebuild/rebuild.ts',
    'await refill.isDamagedFrom(own, supply.block.length)',
    'true',
  ],
  [
    'rebuild: a returned folder is not read',
    'datanode/orphans/homecoming.ts',
    'await hasChunks(environment, { directory }, after)',
    'true',
  ],
];

const TESTS = 'datanode/rebuild/rebuild.io.test.ts';
const STREAM_TESTS = 'datanode/rebuild/shard-stream.slow.test.ts';
const RETURN_TESTS = 'datanode/orphans/homecoming.slow.test.ts';

export const REBUILD_EXCEPTIONS: readonly Exception[] = [
  {
    mutant: 'rule rebuild: a batch is not verified',
    reason: 'It needs rot in a source that nothing has read, on one node that then loses a drive.',
    test: [STREAM_TESTS, 'a flipped bit in a source gives no wrong data'],
  },
  {
    mutant: 'sync datanode/rebuild/shard-stream.ts #write:',
    reason: 'Only a mirror has pieces in files of their own, since the blocks of a run are small.',
    test: [STREAM_TESTS, 'is rebuilt in batches, and is durable'],
  },
  {
    mutant: 'sync datanode/rebuild/shard-stream.ts #limitUnflushed:',
    reason: 'It bounds the time of one fsync. The flush at the end of a rebuild covers all files.',
  },
  {
    mutant: 'rule rebuild: an unreadable end',
    reason: 'It needs a read error in a replica that has more of a block than a forced source.',
    test: [TESTS, 'does not replace a longer one'],
  },
  {
    mutant: 'rule rebuild: a returned folder is not read',
    reason: 'It needs rot in the middle of a large piece, on a drive that is away.',
    test: [RETURN_TESTS, 'a returned shard with a flipped bit'],
  },
  {
    mutant: 'sync datanode/orphans/homecoming.ts returnHome:',
    reason: 'A startup that misses the rebuilt folder verifies the returned one, and uses it.',
    test: [RETURN_TESTS, 'a copy stays until the index has flushed'],
  },
  ...[
    'sync datanode/orphans/homecoming.ts verifiedChanges: file',
    'sync datanode/orphans/homecoming.ts verifiedChanges: fs',
    'guard datanode/orphans/orphans.ts removeReplaced: this.#isHome',
  ].map((mutant) => ({
    mutant,
    reason: 'It needs a drive that returns with several shards, and a power failure just then.',
    test: [RETURN_TESTS, 'returned shards are durably in use'] as const,
  })),
  {
    mutant: 'rule rebuild: own slices',
    reason:
      "It needs one block of several slices, corrupt on every node. A run's blocks are small.",
    test: [TESTS, 'syncContainer joins a block'],
  },
  {
    mutant: 'rule rebuild: a source that is away',
    reason: 'The container is only corrupt until the next rebuild, which finds the source again.',
    test: [TESTS, 'calls no block lost'],
  },
  {
    mutant: 'rule rebuild: an unlisted block',
    reason: 'It needs a corrupt block that only this replica lists, and an orphan that has it.',
    test: [TESTS, 'syncContainer restores from orphans'],
  },
  {
    mutant: 'rule rebuild: a readable block',
    reason: 'It needs a rebuild in place after a failed fsync that leaves the disk in use.',
    test: [TESTS, 'syncContainer writes an unlisted block again'],
  },
  {
    mutant: 'rule rebuild: a slice is never',
    reason: 'It needs a flipped bit in the same slice of every replica, in different ranges.',
    test: [TESTS, 'joins a slice'],
  },
  {
    mutant: 'rule rebuild: a stray file',
    reason: 'The operator of a run leaves no file of their own in the folder of a container.',
    test: ['datanode/orphans/strays.io.test.ts', 'outlives the replaced folder'],
  },
  {
    mutant: 'rule rebuild: a file stays',
    reason: "The operator of a run gives no file the name of a container's folder.",
    test: ['datanode/orphans/strays.io.test.ts', 'in the place of'],
  },
  {
    mutant: 'rule rebuild: a block of another history',
    reason: 'It needs two histories that give one id to two blocks of the same container.',
    test: [TESTS, 'syncContainer sets aside'],
  },
];
