/** Each of these takes out one rule of the repair of damaged metadata (spec: O-137). */
import type { Exception, NamedTest } from '../exceptions.js';
import type { Row } from '../fixes.js';

const COMBINATION = 'db/salvage/combination.ts';
const OF_FILES = 'db/salvage/combination.slow.test.ts';
const OF_NODES = 'node/recovery/damage.slow.test.ts';
const OF_NOTES = 'datanode/disk/uncompared-backups.test.ts';

const TESTED: readonly (readonly [Row, NamedTest])[] = [
  [
    [
      'salvage: a denied read is a loss',
      'db/salvage/damaged-files.ts',
      'isReadOnly(error)',
      'false',
    ],
    [OF_FILES, 'a denied read'],
  ],
  [
    ['salvage: a node accepts a loss', 'node/recovery/self-repair.ts', 'isExact(salvaged)', 'true'],
    [OF_NODES, 'restore loses only'],
  ],
  [
    [
      'salvage: no block is recounted',
      'node/recovery/seed.ts',
      "missing !== undefined && name === 'om'",
      'false',
    ],
    [OF_NODES, 'restore loses only'],
  ],
  [
    [
      'salvage: no trailer is read',
      'datanode/start/lost-rows.ts',
      'row.shard && { unindexedFrom: 0 }',
      'undefined',
    ],
    [OF_NODES, 'from their trailers'],
  ],
  [
    ['salvage: a broken log overwrites another', 'mirror/reconcile.ts', '!isIntact(rank)', 'false'],
    [OF_NODES, 'takes each entry'],
  ],
  [
    [
      'salvage: a later backup is replaced',
      'datanode/disk/backup-comparison.ts',
      '(header.appliedIndex ?? -1) > bound',
      'false',
    ],
    ['../test/sim/scripted/checkpoints.slow.test.ts', 'has come further'],
  ],
  [
    [
      'salvage: an unreadable backup is replaced',
      'datanode/disk/backup-comparison.ts',
      'verdict !== false && copy.isAwaited',
      'false',
    ],
    ['../test/sim/scripted/later-backups.slow.test.ts', 'once it can be read'],
  ],
  [
    ['salvage: a damaged log is not kept', 'mirror/trees.ts', 'plan.kept ?? []', '[]'],
    ['mirror/reconcile.io.test.ts', 'is kept aside'],
  ],
  [
    ['salvage: a gap hides no version', 'db/salvage/layers.ts', 'gapRank === Infinity', 'true'],
    [OF_FILES, 'a damaged block is a gap'],
  ],
  [
    [
      'salvage: a pack is read whole or not at all',
      'datanode/start/index-restore.ts',
      'files.readAll(actual(path))',
      'files.fs.readFile(actual(path)).then((one) => Buffer.from(one))',
    ],
    [OF_NODES, 'names the packs'],
  ],
];

export const SALVAGE_ROWS: readonly Row[] = [
  [
    'sectors: a database is taken whole or not at all',
    'node/recovery/salvage.ts',
    'reach === beyond',
    'true',
  ],
  ['sectors: no other source is asked', COMBINATION, 'isDamaged ? more : []', '[]'],
  ['sectors: any version passes for the last', COMBINATION, 'witnessOf(record) === wanted', 'true'],
  ...TESTED.map(([row]) => row),
];

export const SALVAGE_EXCEPTIONS: readonly Exception[] = [
  ...TESTED.map(([[title], test]) => ({
    mutant: `rule ${title}`,
    reason: 'It needs a loss of rows, which the fault of bad sectors avoids, or a rare mistake.',
    test,
  })),
  {
    mutant: 'guard node/recovery/pipeline-logs.ts copyPipelineLog: !(await',
    reason: "It takes the loss of a pipeline's log together with the block index.",
    test: ['node/recovery/pipeline-logs.io.test.ts', 'a log that is gone'],
  },
  {
    mutant: 'guard node/recovery/pipeline-logs.ts copyPipelineLog: !isUnreadable',
    reason: "It takes a denied read of a pipeline's log during a restore.",
    test: [OF_NODES, 'a denied read of a pipeline'],
  },
  {
    mutant: 'guard node/startup/node-file.ts discardStaged:',
    reason: 'It takes an error between the last two steps of a restore, which a kill is not.',
    test: ['node/startup/node-file.test.ts', 'a swap that has failed'],
  },
  {
    mutant: 'guard datanode/disk/uncompared-backups.ts writeNotes:',
    reason: 'It only saves fsyncs.',
    test: [OF_NOTES, 'cost no fsync'],
  },
  {
    mutant: 'sync datanode/disk/uncompared-backups.ts writeNotes:',
    count: 2,
    reason: 'It takes a backup that cannot be read at a startup, and a power failure soon after.',
    test: [OF_NOTES, 'a new note is durable'],
  },
];
