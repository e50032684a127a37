/** The mutants that drawn seeds do not find, each with the reason. */
import { CODING_EXCEPTIONS } from './coding.js';
import type { Mutant } from './mutant.js';

/** A file below `src/`, and a part of a test's title. */
export type NamedTest = readonly [source: string, title: string];

export interface Exception {
  /** How the mutant's title begins, without its line number. */
  readonly mutant: string;
  readonly reason: string;
  /** Finds it instead. Only a mutant that changes nothing that can be observed has neither. */
  readonly test?: NamedTest;
  /** The same for a scenario of the corpus, by its name. */
  readonly scenario?: string;
}

const EXCEPTIONS: readonly Exception[] = [
  {
    mutant: 'sync db/lost-log.ts noteLogCreated: fs.syncDirectory(directory)',
    reason: 'Few seeds cut the power and delete a log before another fsync of that directory.',
    test: ['db/lost-log.test.ts', 'is durably gone'],
  },
  {
    mutant: 'rule a pack with the only readable copy',
    reason: 'Few seeds put back a copy of a disk from just before a compaction.',
    test: ['datanode/guards.test.ts', 'a pack from an old copy of the disk'],
  },
  {
    mutant: 'rule a key that has returned',
    reason: 'Few seeds bring back the only intact copy during a repair.',
    test: ['node/mistakes.slow.test.ts', 'whose block returns'],
  },
  {
    mutant: 'rule a repair does not wait for the log',
    reason: 'Few seeds repair a store just after all its nodes have restarted.',
    test: ['client/fsck.test.ts', 'only in the log of a restarted pipeline'],
  },
  {
    mutant: 'rule a pending deletion hides',
    reason: 'Few seeds run their last repair while deletions are pending.',
    test: ['client/fsck.test.ts', 'beside blocks that are being deleted'],
  },
  {
    mutant: 'rule a start asks only',
    reason: 'Few seeds restore a store within seconds after its nodes have joined.',
    scenario: 'restore-on-a-member-that-is-not-listed',
  },
  {
    mutant: 'rule a log goes for a seal',
    reason: 'Few seeds begin a copy during the flush that ends a pipeline.',
    test: ['datanode/write/pipelines.test.ts', 'a seal that was made during the last flush'],
  },
  {
    mutant: 'rule a removed pack takes',
    reason: 'Few seeds remove the open pack of a single node just before a write.',
    test: ['datanode/guards.test.ts', 'a pack that was removed while it is open'],
  },
  {
    mutant: 'rule compaction trusts',
    reason: 'Few seeds remove a pack while compaction fills it.',
    test: ['datanode/guards.test.ts', 'the one that took its blocks was removed'],
  },
  {
    mutant: "guard datanode/storage/deletion.ts compact: container.row.state === 'open'",
    reason: 'Few seeds lose a log while its container has garbage and a block without a row.',
    test: ['datanode/guards.test.ts', 'whose log is gone is not compacted'],
  },
  {
    mutant: 'sync node/node-file.ts open: syncAncestors',
    reason: 'The directory of a simulated node is a mount point.',
    test: ['node/node-file.test.ts', 'a first start fsyncs the folders'],
  },
  {
    mutant: 'sync node/node-file.ts open: fs.syncDirectory',
    reason: 'Few seeds kill a node between the last rename of its start and the fsync.',
    test: ['node/node-file.test.ts', 'the record that a start reads'],
  },
  {
    mutant: 'sync db/database.ts capacity:',
    reason: 'No run has 65,536 changes pending.',
    test: ['db/flushes.test.ts', 'a writer that is too far ahead'],
  },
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
    mutant: 'sync db/database.ts #commit:',
    reason: 'It bounds memory and replay. Whatever relies on a change flushes it first.',
    test: ['db/flushes.test.ts', 'without being asked'],
  },
  {
    mutant: 'sync db/database.ts #check:',
    reason: 'A database that this release creates has its format before it has its name.',
    test: ['db/flushes.test.ts', 'a database without rows'],
  },
  {
    mutant: 'sync db/copy.ts start:',
    reason: 'Without it the copy is of a moment up to a second earlier, and the log has the rest.',
    test: ['db/flushes.test.ts', 'a copy has'],
  },
  {
    mutant: 'sync db/copy.ts installCopy:',
    reason: 'A node opens the database next, and that fsyncs the same folder.',
    test: ['db/flushes.test.ts', 'an installed copy'],
  },
  {
    mutant: 'guard db/database.ts openRows: exists',
    reason: 'It only saves the removal of a folder that does not exist.',
  },
  {
    mutant: 'guard datanode/storage/deletion.ts removeBlockFiles:',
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
  {
    mutant: 'guard datanode/storage/deletion.ts compact: (index.get',
    reason: 'It only saves work: to compact a pack that is mostly live is safe.',
    test: ['datanode/guards.test.ts', 'mostly live'],
  },
  {
    mutant: 'sync datanode/write/entry-data.ts #store:',
    reason: "Only Ozone's clients write chunks without checksums.",
    test: ['datanode/guards.test.ts', 'without a checksum'],
  },
  {
    mutant: 'guard datanode/commands.ts #deleteContainer: container.isForeignTo',
    reason: 'It is a second defence: the SCM sends no command for a replica of another origin.',
    test: ['datanode/guards.test.ts', 'another origin'],
  },
  ...['row.needsAudit', 'writing', 'view.census'].map(
    (condition): Exception => ({
      mutant: `guard scm/lifecycle.ts isEmpty: ${condition}`,
      reason: 'The other guards imply it, unless a restore has hidden blocks from every replica.',
      test: ['scm/deletion-guards.test.ts', 'an empty container stays'],
    }),
  ),
  {
    mutant: 'guard scm/lifecycle.ts isEmpty: !intact',
    reason: 'It needs a forced close whose replicas are emptied before a later one returns.',
    test: ['scm/deletion-guards.test.ts', 'an empty container stays'],
  },
  ...['live.length', 'replicating'].map(
    (condition): Exception => ({
      mutant: `guard scm/repair.ts chooseReplicasToKeep: ${condition}`,
      reason: 'It only delays a deletion that the check of the replicas that stay makes safe.',
      test: ['scm/deletion-guards.test.ts', 'no replicas are chosen'],
    }),
  ),
  {
    mutant: 'guard scm/repair.ts chooseReplicasToKeep: nodes.length',
    reason: 'Too small a choice is made anew each time, so its delay never ends.',
    test: ['scm/deletion-guards.test.ts', 'no replicas are chosen'],
  },
  {
    mutant: 'guard datanode/disk/disk-backups.ts #prune:',
    reason: 'It needs a disk that misses three backups in a row.',
    scenario: 'backups-on-a-disk-that-is-full',
  },
  {
    mutant: 'sync datanode/disk/disk-backups.ts #rows:',
    reason: 'A heartbeat flushes the index while the OM and the SCM are backed up before it.',
    test: ['datanode/guards.test.ts', 'a backup of the index'],
  },
  {
    mutant: 'guard datanode/storage/store.ts removeUnaccounted: !this',
    reason: 'It needs a new replica in an unknown folder, during its removal.',
    test: ['datanode/guards.test.ts', 'a new replica waits'],
  },
  {
    mutant: 'guard datanode/storage/store.ts removeUnaccounted: !isInUse',
    reason: 'It needs a new replica in an unknown folder, between two steps of its removal.',
    test: ['datanode/guards.test.ts', 'a repair spares'],
  },
  {
    mutant: 'sync db/lost-log.ts noteLogAwaited:',
    reason:
      'The library fsyncs the same folder next, unless the log is configured to be elsewhere.',
    test: ['db/flushes.test.ts', 'the note that a log is awaited'],
  },
  {
    mutant: 'sync datanode/datanode.ts setDiskEmptying:',
    reason: 'A forgotten order harms no data, and the next heartbeat flushes it.',
    test: ['datanode/guards.test.ts', 'the order to empty a disk'],
  },
  ...['request', 'cancel'].map(
    (method): Exception => ({
      mutant: `sync datanode/repair/scrubber.ts ${method}:`,
      reason: 'A forgotten order harms no data, and the next heartbeat flushes it.',
      test: ['datanode/guards.test.ts', 'the end of a scrub'],
    }),
  ),
  ...['source', '!mayGoOn'].map((condition) => ({
    mutant: `guard datanode/disk/container-move.ts moveContainer: ${condition}`,
    reason: 'It only saves a copy: the same is checked again before anything changes.',
  })),
  ...['isIntact', 'replacedDiskId', 'name'].map(
    (condition): Exception => ({
      mutant: `guard datanode/storage/disk-scan.ts #examine: ${condition}`,
      reason: 'Few seeds start a node with two folders of a container, of which both must stay.',
      test: ['datanode/guards.test.ts', 'only the very folder'],
    }),
  ),
  {
    mutant: 'sync datanode/disk/container-move.ts moveContainer: fs.syncDirectory(target.path)',
    reason: 'On the simulated disk, the fsync of one folder makes both halves of a rename durable.',
    test: ['datanode/guards.test.ts', 'both folders'],
  },
  {
    mutant: 'guard datanode/disk/container-move.ts moveContainer: target.failure',
    reason: 'The next guard keeps the bytes. The replica would only be missing until a restart.',
    test: ['datanode/guards.test.ts', 'the target of its move fails'],
  },
  {
    mutant: 'guard datanode/storage/deletion.ts compact: index.get',
    reason: 'Without it, the assertion that follows stops the removal.',
    test: ['datanode/storage/deletion.test.ts', 'a pack stays'],
  },
  ...['!wasEmptied', 'container.disk'].map(
    (condition): Exception => ({
      mutant: `guard datanode/storage/deletion.ts compact: ${condition}`,
      reason: 'It matters only during the flush of a compaction, and if no other guard holds.',
      test: ['datanode/storage/deletion.test.ts', 'a pack stays'],
    }),
  ),
  {
    mutant: 'guard datanode/storage/deletion.ts compact: container.row.isUnsynced',
    reason: 'Few seeds restart a node between a failed fsync in a compaction and the repair.',
    test: ['datanode/pack-damage.test.ts', 'after its disk has failed'],
  },
  {
    mutant: 'rule a restored index is not compared',
    reason: 'Without it the replica is corrupt, and then repairs itself from its own packs.',
    test: ['datanode/storage/index-restore.test.ts', 'a block has moved since'],
  },
  {
    mutant: 'rule a repair trusts the SCM',
    reason: 'The examination waits for a new leader, and the proof is repeated before a deletion.',
    test: ['client/repair.test.ts', 'the SCM does not know'],
  },
  {
    mutant: 'sync datanode/repair/container-repair.ts #noteCorrupt:',
    reason: 'Few seeds kill a node just after its repair has found an unknown flipped bit.',
    test: ['datanode/pack-damage.test.ts', 'forget the corruption'],
  },
  {
    mutant: 'rule a failed fsync is forgotten',
    reason: 'Few seeds fail a disk between the copies of a compaction and their fsync.',
    test: ['datanode/pack-damage.test.ts', 'after its disk has failed'],
  },
  {
    mutant: 'rule the replicas of deleted containers outlast',
    reason:
      'Few seeds freeze a store between the deletion of a container and that of its replicas.',
    scenario: 'freeze-before-a-deleted-container-goes',
  },
  {
    mutant: 'rule a removal ends when',
    reason: "Few seeds change the SCM's leader just as it removes a node.",
    test: ['client/remove-node.test.ts', 'a removal goes on'],
  },
  {
    mutant: 'rule fsck names no lost part',
    reason:
      'Few seeds restore a backup from the middle of an upload whose object is deleted later.',
    scenario: 'lost-part-of-an-unfinished-upload',
  },
  {
    mutant: 'rule a move leaves out members that are not listed',
    reason: 'Few seeds move all nodes within seconds after they have joined.',
    scenario: 'move-just-after-the-joins',
  },
  {
    mutant: 'rule a flipped bit in a header is not corrected',
    reason: 'Few seeds flip a bit in the header of a record that the index lacks.',
    scenario: 'flipped-header-before-unapplied-records',
  },
  {
    mutant: 'rule a member that was away counts for a container that it lacks',
    reason: 'Few seeds ask for the status within a second after such a member has returned.',
    test: ['scm/manager.test.ts', 'returns without the last block'],
  },
  {
    mutant: 'rule a tombstone covers',
    reason: 'It needs a restored SCM that deletes a container while a later replica is away.',
    test: ['scm/deletion-guards.test.ts', 'a tombstone covers'],
  },
];

/** Throws for an exception that does not name exactly one of all mutants. */
export function exceptionsAmong(mutants: readonly Mutant[]): Map<Mutant, Exception> {
  return new Map(
    [...EXCEPTIONS, ...CODING_EXCEPTIONS].map((exception) => {
      const isNamed = ({ title }: Mutant) => title.replace(/:\d+/, '').startsWith(exception.mutant);
      const [mutant, ...others] = mutants.filter(isNamed);
      if (mutant !== undefined && others.length === 0) return [mutant, exception];
      throw new Error(`exceptions.ts must name exactly one mutant with: ${exception.mutant}`);
    }),
  );
}
