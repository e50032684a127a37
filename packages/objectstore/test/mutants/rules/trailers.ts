/** Each of these takes out one rule of the trailers of pieces. */
import type { Exception } from '../exceptions.js';
import type { Row } from '../fixes.js';

const SIMULATED: readonly Row[] = [
  [
    'they are written before the upgrade is final',
    'storage/trailers.ts',
    'levelOf(index) >= TRAILER_LEVEL',
    'true',
  ],
  [
    'a pack gets none',
    'storage/packs.ts',
    'parts.push(trailer)',
    'parts.push(Buffer.alloc(trailer.length))',
  ],
  ['a rebuilt file gets none', 'rebuild/refill.ts', 'append(trailer)', 'undefined'],
];

/** Each with a part of the title of the test that finds it. */
const TESTED: readonly (readonly [...Row, test: string])[] = [
  [
    'a scrub skips them',
    'repair/scrubber.ts',
    'storedSlicesOf(block)',
    'storedSlicesOf({ ...block, trailer: undefined })',
    'a scrub finds',
  ],
  [
    'the inventory skips them',
    'repair/inventory.ts',
    'storedBytesOf(block)',
    'block.length',
    'the inventory',
  ],
  [
    'compaction drops a broken one',
    'storage/deletion.ts',
    'last !== undefined && trailer === undefined',
    'false',
    'compaction moves',
  ],
  // A rebuild can hide this one from the simulator: it computes the checksums that no list has.
  [
    'a list lacks their checksums',
    'read/read-requests.ts',
    '(await detailed(environment, container, row)).whole',
    'whole',
    'lists and GetBlock',
  ],
  [
    'GetBlock lacks their checksums',
    'read/read-requests.ts',
    'lacksWriterChecksums(container, block)',
    'false',
    'lists and GetBlock',
  ],
  [
    'each read seeks to one',
    'read/read-requests.ts',
    '!needsTrailer(container, found.block, request)',
    'false',
    'a short range',
  ],
  [
    'a corrupt shard serves only whole slices',
    'storage/trailer-reads.ts',
    'container.isCorrupt',
    'false',
    'different ranges',
  ],
  [
    'those of orphans are not read',
    'rebuild/block-sources.ts',
    'isSame && whole.chunks !== undefined',
    'false',
    "an orphan's trailer",
  ],
  [
    'a piece is restored without one',
    'rebuild/refill.ts',
    'last === undefined || trailer !== undefined',
    'true',
    'stays corrupt',
  ],
  [
    'a manifest leaves the index its version',
    'start/index-restore.ts',
    'formatVersion === TRAILER_VERSION',
    'false',
    'an index from before',
  ],
];

export const TRAILER_ROWS: readonly Row[] = [...SIMULATED, ...TESTED].map(
  ([title, source, from, to]) => [`trailers: ${title}`, `datanode/${source}`, from, to],
);

export const TRAILER_EXCEPTIONS: readonly Exception[] = TESTED.map(([title, , , , test]) => ({
  mutant: `rule trailers: ${title}`,
  reason: 'It needs a certain request, or faults in certain bytes of one block.',
  test: ['datanode/coding/trailers.io.test.ts', test],
}));
