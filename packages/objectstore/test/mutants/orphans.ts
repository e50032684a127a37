/** Each of these takes out one rule by which a node finds blocks among its orphans. */
import type { Exception } from './exceptions.js';
import type { Row } from './fixes.js';

export const ORPHAN_ROWS: readonly Row[] = [
  [
    'a write-off ignores an earlier folder',
    'datanode/storage/container-set.ts',
    'this.orphans.disksWith(id).length > 0',
    'false',
  ],
  [
    'a start ignores an earlier folder',
    'datanode/start/disk-scan.ts',
    'orphans.adoptFolder(container, disk)',
    'undefined',
  ],
  [
    'a block is denied although an orphan has it',
    'datanode/rebuild/restore.ts',
    '!container.isReplica || !container.isCorrupt',
    'true',
  ],
  [
    'a quick repair deletes orphans unread',
    'client/fsck/repair.ts',
    'paths.some(mayHaveBlocks)',
    'false',
  ],
  [
    'a repair deletes bytes of lost keys',
    'client/fsck/kept-blocks.ts',
    'folders.length === 0',
    'true',
  ],
  [
    'a repair ignores the bytes behind a broken header',
    'datanode/orphans/search.ts',
    '[localId, UNKNOWN_ID]',
    '[localId]',
  ],
  [
    'compaction drops the bytes behind a broken header',
    'datanode/orphans/search.ts',
    'broken.length === 0',
    'true',
  ],
  ['a copy ignores a removed pack', 'datanode/storage/packs.ts', 'this.#owner.lostWrites++', '0'],
  [
    'a repair ignores an earlier folder',
    'datanode/rebuild/restore.ts',
    "container.presence === 'written-off'",
    'false',
  ],
  [
    'a folder that is put back is overlooked',
    'datanode/orphans/orphans.ts',
    'this.#addNewFolders(disk)',
    'undefined',
  ],
  [
    'a replaced folder goes for a copy that nobody has read',
    'datanode/repair/scrubber.ts',
    'this.#scrub(container, this.#urgent)',
    'Promise.resolve(true)',
  ],
  [
    'a start trusts records whose fsync has failed',
    'datanode/storage/packs.ts',
    'this.#environment.files.writeAgain(this.pathOf(pack), at, bytes)',
    'undefined',
  ],
  [
    'an earlier folder keeps a file of another history',
    'datanode/orphans/adoption.ts',
    'await isFileOf(environment, directory, block)',
    'true',
  ],
  [
    'orphans go after a failed fsync',
    'datanode/orphans/orphans.ts',
    "integrity !== 'unsynced'",
    'true',
  ],
];

export const ORPHAN_EXCEPTIONS: readonly Exception[] = [
  {
    mutant: 'rule a write-off ignores an earlier folder',
    reason: 'It needs the loss of a replica, of its sources and of its copy: one run in thousands.',
    test: ['datanode/orphans/adoption.slow.test.ts', 'a write-off takes'],
  },
  {
    mutant: 'rule a start ignores an earlier folder',
    reason: 'It needs the same losses, and the write-off before the return of the first disk.',
    test: ['datanode/orphans/adoption.slow.test.ts', 'a start takes'],
  },
  {
    mutant: 'sync datanode/orphans/orphans.ts adoptFolder:',
    reason: 'It needs the same losses, of a replica whose process was killed before an fsync.',
    test: ['datanode/orphans/adoption.slow.test.ts', 'is made durable'],
  },
  {
    mutant: 'sync datanode/orphans/adoption.ts adoptRecords:',
    reason: 'It needs a rebuild that is killed before its fsync, a compaction and a power failure.',
    test: ['datanode/orphans/adoption.test.ts', 'await an fsync'],
  },
  {
    mutant: 'rule a folder that is put back',
    reason: 'The operator of a run puts nothing back while its node runs.',
    test: ['client/fsck/spare-folders.slow.test.ts', 'away at the start'],
  },
  {
    mutant: 'rule an earlier folder keeps',
    reason: 'It needs the same losses, and a block id that two histories have used.',
    test: ['datanode/orphans/adoption.slow.test.ts', 'with another end'],
  },
  {
    mutant: 'rule orphans go after',
    reason: 'It needs an fsync of a restored block to fail, and its disk to stay in use.',
    test: ['datanode/rebuild/restore.io.test.ts', 'a failed fsync awaits'],
  },
  {
    mutant: 'sync datanode/orphans/orphans.ts #checkCopiesDurable:',
    reason: 'It needs a removal between the write of a restored block and its fsync.',
    test: ['datanode/rebuild/restore.io.test.ts', 'until the fsync'],
  },
  {
    mutant: 'rule a repair ignores the bytes behind',
    reason: 'It needs two flipped bits in the header of a record whose log entry is not applied.',
    test: ['datanode/pack-damage.io.test.ts', 'a repair finds the block behind'],
  },
  {
    mutant: 'rule a flipped bit in a header',
    reason: 'A repair or a compaction then finds the block behind the broken header.',
    test: ['datanode/storage/pack-records.test.ts', 'no flipped bit in a header'],
  },
  {
    mutant: 'rule compaction drops the bytes behind',
    reason: 'It needs the same flips, and a compaction that comes before the repair.',
    test: ['datanode/pack-damage.io.test.ts', 'a compaction finds the block behind'],
  },
  {
    mutant: 'rule a copy ignores a removed pack',
    reason: 'The inventory soon finds the copy corrupt, and only a restart before that shows it.',
    test: ['datanode/pack-damage.io.test.ts', 'is removed meanwhile'],
  },
  {
    mutant: 'rule a repair ignores an earlier',
    reason: 'It needs the same losses, and a folder that is away during the write-off alone.',
    test: ['datanode/orphans/adoption.slow.test.ts', 'a repair takes an earlier'],
  },
  {
    mutant: 'rule a quick repair deletes',
    reason: 'The operator of a run lets a repair verify.',
    test: ['client/fsck/repair.test.ts', 'a quick repair'],
  },
];
