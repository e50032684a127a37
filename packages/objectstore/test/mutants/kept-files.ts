/** Each of these takes out one rule by which a node finds blocks in files that it has kept. */
import type { Exception } from './exceptions.js';
import type { Row } from './fixes.js';

export const KEPT_FILE_ROWS: readonly Row[] = [
  ['a write-off ignores a spare folder', 'datanode/storage/store.ts', 'disks.length === 0', 'true'],
  [
    'a start ignores a spare folder',
    'datanode/storage/disk-scan.ts',
    'container?.row.isWrittenOff !== true',
    'true',
  ],
  [
    'a block is denied although a kept file has it',
    'datanode/repair/block-restore.ts',
    '!container.isReplica || container.row.isCorrupt !== true',
    'true',
  ],
  [
    'a quick repair deletes kept files unread',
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
    'datanode/repair/set-aside-blocks.ts',
    '[localId, UNKNOWN_ID]',
    '[localId]',
  ],
  [
    'compaction drops the bytes behind a broken header',
    'datanode/storage/deletion.ts',
    'broken.length === 0',
    'true',
  ],
  ['a copy ignores a removed pack', 'datanode/storage/packs.ts', 'this.#owner.lostWrites++', '0'],
  [
    'a repair ignores a spare folder',
    'datanode/repair/block-restore.ts',
    'container.row.isWrittenOff === true',
    'false',
  ],
  [
    'a folder that is put back is overlooked',
    'datanode/findings.ts',
    'noteNewFolders(environment, store, disk)',
    'undefined',
  ],
  [
    'a replaced folder goes for a copy that nobody has read',
    'datanode/repair/scrubber.ts',
    'this.#scrub(container, this.#urgentThrottle)',
    'Promise.resolve(true)',
  ],
  [
    'a start trusts records whose fsync has failed',
    'datanode/storage/packs.ts',
    'writeAgain(this.#environment, this.pathOf(pack), at, bytes)',
    'undefined',
  ],
  [
    'a spare folder keeps a file of another history',
    'datanode/storage/spare-folder.ts',
    '!matchesChunk(piece, data)',
    'false',
  ],
  [
    'kept files go after a failed fsync',
    'datanode/repair/kept-blocks.ts',
    'row.isUnsynced !== true',
    'true',
  ],
];

export const KEPT_FILE_EXCEPTIONS: readonly Exception[] = [
  {
    mutant: 'rule a write-off ignores a spare folder',
    reason: 'It needs the loss of a replica, of its sources and of its copy: one run in thousands.',
    test: ['datanode/storage/spare-folder.test.ts', 'a write-off takes'],
  },
  {
    mutant: 'rule a start ignores a spare folder',
    reason: 'It needs the same losses, and the write-off before the return of the first disk.',
    test: ['datanode/storage/spare-folder.test.ts', 'a start takes'],
  },
  {
    mutant: 'sync datanode/storage/spare-folder.ts takeSpareFolder:',
    reason: 'It needs the same losses, of a replica whose process was killed before an fsync.',
    test: ['datanode/storage/spare-folder.test.ts', 'is made durable'],
  },
  {
    mutant: 'rule a folder that is put back',
    reason: 'The operator of a run puts nothing back while its node runs.',
    test: ['client/fsck/spare-folders.test.ts', 'away at the start'],
  },
  {
    mutant: 'rule a spare folder keeps',
    reason: 'It needs the same losses, and a block id that two histories have used.',
    test: ['datanode/storage/spare-folder.test.ts', 'with another end'],
  },
  {
    mutant: 'rule kept files go after',
    reason: 'It needs an fsync of a restored block to fail, and its disk to stay in use.',
    test: ['datanode/repair/block-restore.test.ts', 'a failed fsync awaits'],
  },
  {
    mutant: 'sync datanode/repair/kept-blocks.ts checkUnneeded:',
    reason: 'It needs a removal between the write of a restored block and its fsync.',
    test: ['datanode/repair/block-restore.test.ts', 'until the fsync'],
  },
  {
    mutant: 'rule a repair ignores the bytes behind',
    reason: 'It needs two flipped bits in the header of a record whose log entry is not applied.',
    test: ['datanode/pack-damage.test.ts', 'a repair finds the block behind'],
  },
  {
    mutant: 'rule a flipped bit in a header',
    reason: 'A repair or a compaction then finds the block behind the broken header.',
    test: ['datanode/storage/pack-records.test.ts', 'no flipped bit in a header'],
  },
  {
    mutant: 'rule compaction drops the bytes behind',
    reason: 'It needs the same flips, and a compaction that comes before the repair.',
    test: ['datanode/pack-damage.test.ts', 'a compaction finds the block behind'],
  },
  {
    mutant: 'rule a copy ignores a removed pack',
    reason: 'The inventory soon finds the copy corrupt, and only a restart before that shows it.',
    test: ['datanode/pack-damage.test.ts', 'is removed meanwhile'],
  },
  {
    mutant: 'rule a repair ignores a spare',
    reason: 'It needs the same losses, and a folder that is away during the write-off alone.',
    test: ['datanode/storage/spare-folder.test.ts', 'a repair takes a spare'],
  },
  {
    mutant: 'rule a quick repair deletes',
    reason: 'The operator of a run lets a repair verify.',
    test: ['client/fsck/repair.test.ts', 'a quick repair'],
  },
  {
    mutant: 'sync datanode/repair/block-restore.ts restoreBlocks:',
    reason: 'The heartbeat that reports the corruption flushes the index too.',
    test: ['datanode/repair/block-restore.test.ts', 'a corruption is on record'],
  },
  {
    mutant: 'sync datanode/repair/block-restore.ts restoreIn:',
    reason: 'It needs a power failure between such a repair and the next heartbeat.',
    test: ['datanode/repair/block-restore.test.ts', 'survives a power failure'],
  },
];
