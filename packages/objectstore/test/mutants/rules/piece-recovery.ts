/** Each of these takes out one rule by which pieces do without a flush of the index. */
import type { Exception } from '../exceptions.js';
import type { Row } from '../fixes.js';

const [WRITES, RECOVERY, SCAN] = [
  'coding/shard-writes.ts',
  'start/piece-recovery.ts',
  'start/disk-scan.ts',
] as const;

const SIMULATED: readonly Row[] = [
  [
    'the first one waits for no flush',
    WRITES,
    'hasTrailer && this.#recoverable.has(container)',
    'hasTrailer',
  ],
  ['a row points beyond its pack', WRITES, 'record[0]', 'record[0] + 1'],
  ['a start searches no pack', RECOVERY, 'pack >= fromPack', 'false'],
  ['a start skips the empty ones', RECOVERY, 'this.#found.set(localId, piece)', 'undefined'],
  ['an absent shard forgets them', SCAN, 'container.closeAtStart()', 'container.close()'],
];

/** Each with a part of the title of the test that finds it. */
const TESTED: readonly (readonly [...Row, test: string])[] = [
  [
    'a start searches no file',
    RECOVERY,
    'this.#searchFile(localId)',
    'undefined',
    'another thread',
  ],
  [
    'a pack is fsynced later',
    'storage/packs.ts',
    "shard !== undefined && state === 'open'",
    'false',
    'syncWrites false',
  ],
  ['a file is fsynced later', WRITES, 'file.sync(true)', 'file.sync()', 'syncWrites false'],
  [
    'a trailer need not end its file',
    'storage/open-block.ts',
    '(await file.size()) === position + trailer.length',
    'true',
    'goes on after',
  ],
  [
    'tombstones are ignored',
    RECOVERY,
    'shard.find(id) === undefined',
    "typeof shard.find(id) !== 'object'",
    'stays deleted',
  ],
  ['a torn file gets a row', RECOVERY, '!matchesChunk(slice, data)', 'false', 'a torn one'],
  [
    'a torn record gets a row',
    RECOVERY,
    'matchesChunk(chunk, bytes.subarray(at - piece.length, at))',
    'true',
    'a torn one',
  ],
  [
    'none is written again',
    RECOVERY,
    'this.#environment.files.writeAgain(path, position, bytes)',
    'Promise.resolve()',
    'written again',
  ],
  [
    'a returning disk is not searched',
    SCAN,
    "isAway && judgeRow(container.row) === 'close'",
    'isAway',
    'a disk that returns',
  ],
  [
    'a rebuild replaces their folder',
    'rebuild/rebuild.ts',
    'container.row.unindexedFrom === undefined',
    'true',
    'were complete: a crash',
  ],
  [
    'a stop leaves them in doubt',
    'datanode.ts',
    'this.#containers.closeShards()',
    'undefined',
    'were complete: a stop',
  ],
  [
    'a write-off adopts their folder',
    'orphans/orphans.ts',
    'container.row.unindexedFrom !== undefined',
    'false',
    'an unreadable pack',
  ],
  [
    'a failed search forgets a wrong mark',
    SCAN,
    'container.markIncompleteRows(lastPack)',
    'undefined',
    'an unreadable pack',
  ],
];

export const PIECE_RECOVERY_ROWS: readonly Row[] = [...SIMULATED, ...TESTED].map(
  ([title, source, from, to]) => [`unindexed pieces: ${title}`, `datanode/${source}`, from, to],
);

export const PIECE_RECOVERY_EXCEPTIONS: readonly Exception[] = [
  ...TESTED.map(([title, , , , test]) => [`rule unindexed pieces: ${title}`, test] as const),
  [`sync datanode/${RECOVERY}`, 'written again'] as const,
].map(([mutant, test]) => ({
  mutant,
  reason: 'It needs a certain piece or a second fault in the moment before a flush.',
  test: ['datanode/start/piece-recovery.io.test.ts', test],
}));
