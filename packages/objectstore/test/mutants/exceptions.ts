/** The mutants that drawn seeds do not find, each with the reason. */

import { CODING_EXCEPTIONS } from './coding.js';
import { DRAFT_EXCEPTIONS } from './drafts.js';
import type { Mutant } from './mutant.js';
import { ORPHAN_EXCEPTIONS } from './orphans.js';
import { FORCED_EXCEPTIONS } from './rules/forced-deletions.js';
import { HOST_EXCEPTIONS } from './rules/hosts.js';
import { PIECE_RECOVERY_EXCEPTIONS } from './rules/piece-recovery.js';
import { READ_EXCEPTIONS } from './rules/reads.js';
import { REBUILD_EXCEPTIONS } from './rules/rebuild.js';
import { SALVAGE_EXCEPTIONS } from './rules/salvage.js';
import { SITE_EXCEPTIONS } from './rules/site.js';
import { THREAD_EXCEPTIONS } from './rules/threads.js';
import { TRAILER_EXCEPTIONS } from './rules/trailers.js';

/** A file below `src/`, and a part of a test's title. */
export type NamedTest = readonly [source: string, title: string, sizes?: 'small pages'];

export interface Exception {
  /** How the mutant's title begins, without its line number. */
  readonly mutant: string;
  /** How many mutants have such a title, if one function has the same call several times. */
  readonly count?: number;
  readonly reason: string;
  /** Finds it instead. Only a mutant that changes nothing that can be observed has neither. */
  readonly test?: NamedTest;
}

/** They lose no data when they are taken out. They bound memory, time or the work of a disk. */
const SAVINGS: readonly Exception[] = [
  {
    mutant: 'sync db/database.ts discardBelow:',
    reason: 'It bounds the memory of a batch. The rows are unused, so a crash may bring them back.',
    test: ['db/flushes.test.ts', 'discarded rows'],
  },
  {
    mutant: 'sync db/database.ts close:',
    reason: 'Without it a stop is a crash, which the store survives by replaying its logs.',
    test: ['db/flushes.test.ts', 'a close stores'],
  },
  {
    mutant: 'guard db/database.ts openRows: exists',
    reason: 'It only saves the removal of a folder that does not exist.',
  },
  {
    mutant: 'guard datanode/storage/deletion.ts removeBlockFiles: localIds',
    reason: 'It only saves a flush when there is no file to remove.',
  },
  ...['state', 'pipelineId'].map((field) => ({
    mutant: `guard datanode/write/pipelines.ts #seal: container.row.${field}`,
    reason: 'It only saves tasks: each checks the state again, and `purge` checks the pipeline.',
  })),
  {
    mutant: 'guard datanode/commands.ts #deleteContainer: container.row.state',
    reason: 'It only saves work: the deletion of a replica is idempotent.',
  },
  ...['source ===', '!mayGoOn'].map((condition) => ({
    mutant: `guard datanode/disk/container-move.ts moveContainer: ${condition}`,
    reason: 'It only saves a copy: the same is checked again before anything changes.',
  })),
  {
    mutant: 'guard scm/review/deletions.ts obstacleToDeletion: row.state',
    reason: 'An intact holder is closed, and then its container is closed too.',
    test: ['scm/review/deletion-guards.test.ts', 'an empty container stays'],
  },
  ...['withoutPlanned', 'copying'].map(
    (condition): Exception => ({
      mutant: `guard scm/review/survivors.ts chooseSurvivors: ${condition}`,
      reason: 'It only delays a deletion that the check of the replicas that stay makes safe.',
      test: ['scm/review/deletion-guards.test.ts', 'no replicas are chosen'],
    }),
  ),
];

/** Another check or fsync covers for each, so one of them alone does no harm in a whole cluster. */
const SECOND_DEFENCES: readonly Exception[] = [
  {
    mutant: 'sync datanode/disk/disk-opener.ts #prepare:',
    reason: 'The next mark of the disk fsyncs the same folder, mostly before any block is stored.',
    test: ['datanode/disk/disks.test.ts', 'fsynced as it opens'],
  },
  {
    mutant: 'guard datanode/storage/deletion.ts compact: container.disk === undefined',
    reason: 'A disk that was given up refuses the removal by itself (O-80e).',
    test: ['datanode/storage/deletion.test.ts', 'a pack stays'],
  },
  {
    mutant: 'sync db/copy.ts start:',
    reason: 'Without it the copy is of a moment up to a second earlier, and the log has the rest.',
    test: ['db/flushes.test.ts', 'a copy has'],
  },
  {
    mutant: 'guard datanode/commands.ts #deleteContainer: container.isForeignTo',
    reason: 'The SCM sends no command for a replica of another origin.',
    test: ['datanode/guards.io.test.ts', 'another origin'],
  },
  {
    mutant: 'sync datanode/disk/disk-backups.ts #store:',
    reason: 'A heartbeat flushes the index while the OM and the SCM are backed up before it.',
    test: ['datanode/guards.io.test.ts', 'a backup of the index'],
  },
  {
    mutant: 'guard datanode/disk/container-move.ts moveContainer: target.failure',
    reason: 'The next guard keeps the bytes. The replica would only be missing until a restart.',
    test: ['datanode/guards.io.test.ts', 'the target of its move fails'],
  },
  {
    mutant: 'guard scm/review/deletions.ts obstacleToDeletion: intact.some(isBehind)',
    reason: 'It matters only for a log of several steps, which seeds have only with small pages.',
    test: ['scm/coding/deletion-guards.test.ts', 'a coded container is not empty'],
  },
  {
    mutant: 'guard datanode/storage/deletion.ts compact: container.isCorrupt &&',
    reason: 'It needs a corrupt container with a pack that has no row and cannot be read.',
    test: ['datanode/storage/deletion.test.ts', 'could not be searched'],
  },
  {
    mutant: 'guard datanode/storage/deletion.ts compact: !wasEmptied',
    reason: 'It matters only during the flush of a compaction, and if no other guard holds.',
    test: ['datanode/storage/deletion.test.ts', 'a pack stays'],
  },
  {
    mutant: 'rule network: no member forwards a call',
    reason: 'A leader that its callers cannot reach also hands over, which restores the service.',
    test: ['rpc/control/connections.io.test.ts', 'a member forwards a call'],
  },
  {
    mutant: 'rule a log goes for a seal',
    reason: 'It needs a copy of every absent container of a pipeline to begin within one flush.',
    test: ['datanode/write/pipelines.test.ts', 'a log stays until a seal'],
  },
  {
    mutant: 'rule a restored index is not compared',
    reason: 'Without it the replica is corrupt, and then repairs itself from its own packs.',
    test: ['datanode/start/index-restore.io.test.ts', 'a block has moved since'],
  },
  {
    mutant: 'sync datanode/start/index-restore.ts accessTo:',
    reason: 'It takes a restore between a compaction that has failed and the next one.',
    test: ['datanode/start/index-restore.io.test.ts', 'writes a second record again'],
  },
  {
    mutant: 'rule a repair trusts the SCM',
    reason: 'The examination waits for a new leader, and the proof is repeated before a deletion.',
    test: ['client/fsck/repair.test.ts', 'the SCM does not know'],
  },
];

/** They matter in states that no run produces, or one in thousands. */
const OUT_OF_REACH: readonly Exception[] = [
  {
    mutant: 'rule coding: shards share a disk',
    reason: 'It shows on drives of different sizes, and the simulated ones are equal.',
    test: ['datanode/storage/shards.test.ts', 'get different drives'],
  },
  {
    mutant: 'rule coding: a build ignores the pieces',
    reason: 'It takes a block that can be decoded only with a piece in an orphan.',
    test: ['../test/sim/scripted/mistakes.slow.test.ts', 'corrupt pieces are restored'],
  },
  {
    mutant: 'rule a key that has returned is dismissed',
    reason: 'It takes a disk that returns between the plan of a repair and its confirmation.',
    test: ['../test/sim/scripted/mistakes.slow.test.ts', 'a key whose block returns'],
  },
  {
    mutant: 'rule a repair deletes bytes of lost keys',
    reason: 'It takes a lost block in an orphan that no container can use.',
    test: ['client/fsck/repair.test.ts', 'has bytes of a lost key'],
  },
  {
    mutant: 'rule a commit trusts bytes',
    reason: 'It needs a failed fsync, a restart, and a new leader that repeats that very commit.',
    test: ['datanode/storage/open-block.test.ts', 'an earlier process'],
  },
  {
    mutant: 'rule the buffer of a lost checksum thread is used again',
    reason: 'The thread must be lost between its two jobs for one chunk, and copy very late.',
    test: ['datanode/threads/checksums.test.ts', 'may still fill'],
  },
  {
    mutant: 'rule an entry overtakes one at the checksum thread',
    reason:
      'A commit that overtakes fetches its chunk. Only a truncation that does so loses bytes.',
    test: ['datanode/write/log-order.test.ts', 'no step overtakes'],
  },
  {
    mutant: 'guard datanode/datanode.ts removeUnaccounted:',
    reason: 'The operator of a run names only the paths that the node has listed.',
    test: ['datanode/rebuild/rebuild.io.test.ts', 'not among its orphans'],
  },
  ...['!isCurrent', '!block.endStream', 'container.row.state'].map(
    (condition): Exception => ({
      mutant: `guard datanode/write/block-stream.ts cleanUp: ${condition}`,
      reason: 'It needs a stream that is given up after its block was stored in another way.',
      test: ['datanode/write/block-stream.test.ts', 'a file stays'],
    }),
  ),
  {
    mutant: 'sync datanode/disk/backup-retention.ts keepLater:',
    reason: 'It takes an old copy of all metadata, and a power failure between two renames.',
    test: ['datanode/disk/backup-retention.test.ts', 'durably'],
  },
  {
    mutant: 'sync db/database.ts #check:',
    reason: 'A database that this release creates has its format before it has its name.',
    test: ['db/flushes.test.ts', 'a database without rows'],
  },
  {
    mutant: 'sync datanode/write/entry-data.ts #storeChunk:',
    reason: "Only Ozone's clients write chunks without checksums.",
    test: ['datanode/guards.io.test.ts', 'without a checksum'],
  },
  {
    mutant: 'guard datanode/orphans/orphans.ts #removeConfirmed: !isInUse',
    reason: 'It needs a new replica in an unknown folder, between two steps of its removal.',
    test: ['datanode/guards.io.test.ts', 'a repair spares'],
  },
  {
    mutant: 'guard datanode/storage/deletion.ts removeBlockFiles: typeof',
    reason: 'It needs a repair that moves a block into a pack, which is then lost or unsynced.',
    test: ['datanode/storage/deletion.test.ts', 'the former file'],
  },
  {
    mutant: 'rule a member that was away counts for a container that it lacks',
    reason: 'The status is wrong for seconds, and only if the member lacks nothing else.',
    test: ['scm/manager.test.ts', 'returns without the last block'],
  },
  {
    mutant: 'rule a write is repeated after its fsync',
    reason: 'It needs a failed fsync, a restart and the same commit again, before the close.',
    test: ['datanode/pack-damage.io.test.ts', 'takes no write after a failed fsync'],
  },
  {
    mutant: 'rule reply: a deleted bucket keeps the bytes',
    reason:
      'It needs the deletion of a bucket that has no key, but a part of an unfinished upload.',
    test: ['om/multipart.test.ts', 'parts are freed'],
  },
  {
    mutant:
      'guard scm/review/deletions.ts obstacleToDeletion: all.some(({ report }) => report.state',
    reason: 'It needs a closed, empty container whose last open shard takes a piece meanwhile.',
    test: ['scm/review/deletion-guards.test.ts', 'an empty container stays'],
  },
  {
    mutant: 'rule a tombstone covers',
    reason: 'It needs a restored SCM that deletes a container while a later replica is away.',
    test: ['scm/review/deletion-guards.test.ts', 'a tombstone covers'],
  },
];

const BY_CRASHES = [
  ['sync mirror/place.ts clear:', 'no file of a cleared copy'],
  ['sync mirror/place.ts nameAsFormer:', 'set aside whole'],
  ['sync mirror/outdated-copy.ts finishKeeping:', 'kept and put back whole'],
  ['sync mirror/outdated-copy.ts putBackOutdated: fs.', 'kept and put back whole'],
  ['guard mirror/outdated-copy.ts discardOutdated:', 'kept and put back whole'],
  ['sync mirror/outdated-copy.ts discardOutdated:', 'removed in part'],
  ['sync mirror/trees.ts syncFolders:', 'an update leaves'],
  ['guard mirror/trees.ts finishUpdate: record', 'an update leaves'],
  ['sync mirror/trees.ts finishUpdate: fs.syncDirectory(folder)', 'a plan is durable'],
  ['sync mirror/trees.ts finishUpdate: fs.syncDirectory(path)', 'a plan is durable'],
  ['sync mirror/trees.ts forgetPlan:', 'a plan is durable'],
] as const;

const OF_COPIES: readonly Exception[] = [
  {
    mutant: 'guard mirror/trees.ts finishUpdate: !(await',
    reason: 'It saves an fsync: a folder that does not exist has no plan, and nothing to remove.',
  },
  {
    mutant: 'guard node/gateway/thread-drives.ts',
    reason: 'The simulator has no slow clients, and so no spool.',
    test: ['node/metadata/admission.test.ts', 'a gateway thread spools only'],
  },
  {
    mutant: 'guard mirror/ballast.ts',
    reason: 'The ballast holds no data.',
    test: ['mirror/ballast.test.ts', 'the ballast stays'],
  },
  ...[
    'place.ts moveContentsTo:',
    'outdated-copy.ts putBackOutdated: place.',
    'trees.ts stageUpdate:',
  ].map((site) => ({
    mutant: `sync mirror/${site}`,
    reason: "It is for file systems that reorder a folder's changes. The simulated one does not.",
  })),
  ...BY_CRASHES.map(
    ([mutant, title]): Exception => ({
      mutant,
      reason: 'It takes a power failure at one step of a rare change.',
      test: ['../test/sim/copy-crashes.test.ts', title],
    }),
  ),
  {
    mutant: 'rule mirror: a new database is not compared',
    reason: 'It takes a drive or an engine that confirms a write and loses it.',
    test: ['node/metadata/new-copy.test.ts', 'lacks a row of its source'],
  },
];

const OF_READ_ONLY_DISKS = [
  'disk/container-move.ts moveContainer: source.isReadOnly',
  'start/disk-scan.ts #list: disk.isReadOnly',
  'storage/container-set.ts clear: disk?.isWritable',
  'storage/deletion.ts removeBlockFiles: container.disk?.isReadOnly',
].map(
  (site): Exception => ({
    mutant: `guard datanode/${site}`,
    reason: 'The disk refuses the removal, which matters only if it stays read-only.',
    test: ['../test/sim/scripted/read-only.slow.test.ts', 'tries to remove nothing'],
  }),
);

const EXCEPTIONS = [
  ...OF_COPIES,
  ...OF_READ_ONLY_DISKS,
  ...SAVINGS,
  ...SECOND_DEFENCES,
  ...OUT_OF_REACH,
  ...CODING_EXCEPTIONS,
  ...TRAILER_EXCEPTIONS,
  ...PIECE_RECOVERY_EXCEPTIONS,
  ...DRAFT_EXCEPTIONS,
  ...HOST_EXCEPTIONS,
  ...SALVAGE_EXCEPTIONS,
  ...SITE_EXCEPTIONS,
  ...FORCED_EXCEPTIONS,
  ...ORPHAN_EXCEPTIONS,
  ...REBUILD_EXCEPTIONS,
  ...THREAD_EXCEPTIONS,
  ...READ_EXCEPTIONS,
];

/** Throws for an exception that names more or fewer mutants than it says. */
export function exceptionsAmong(mutants: readonly Mutant[]): Map<Mutant, Exception> {
  return new Map(
    EXCEPTIONS.flatMap((exception) => {
      const isNamed = ({ title }: Mutant) => title.replace(/:\d+/, '').startsWith(exception.mutant);
      const named = mutants.filter(isNamed);
      const { count = 1 } = exception;
      if (named.length === count) return named.map((mutant) => [mutant, exception] as const);
      throw new Error(
        `exceptions.ts names ${named.length} mutants, not ${count}, with: ${exception.mutant}`,
      );
    }),
  );
}
