/** Each of these takes out one rule of hosts, tables or checkpoints (spec: O-132 to O-136). */
import type { Exception, NamedTest } from '../exceptions.js';
import type { Row } from '../fixes.js';

const LEVEL = 'db/engine/level/';
const LINKS = `${LEVEL}checkpoint-links.ts`;
const OF_LINKS = `${LEVEL}checkpoint-links.io.test.ts`;
const OF_LARGE = `${LEVEL}large.io.test.ts`;
const SCRIPTED = '../test/sim/scripted/checkpoints.slow.test.ts';
const NOTHING = 'Promise.resolve()';

const TESTED: readonly (readonly [Row, NamedTest])[] = [
  [
    ['host: progress is ignored', 'mirror/copy-engine.ts', 'drive.noteProgress()', 'undefined'],
    ['mirror/copy-engine.solo.test.ts', 'a write may wait'],
  ],
  [
    ['host: a late failure drops a copy', 'mirror/answers.ts', '!isAnswered', 'true'],
    ['mirror/answers.test.ts', 'a late read'],
  ],
  [
    [
      'table: corruption is forgotten',
      `${LEVEL}level-engine.ts`,
      'isThorough || isSuspect',
      'isThorough',
    ],
    [OF_LARGE, 'a start reads'],
  ],
  [
    [
      'table: a new log is not synced',
      `${LEVEL}native-rows.ts`,
      'this.#log.sizeBytes > before.sizeBytes',
      'true',
    ],
    [OF_LARGE, 'a folder is synced'],
  ],
  [
    [
      'checkpoint: a compacted table is trusted',
      LINKS,
      'checkTable(this.#fs, this.#folder, name)',
      `(isCurrent && checkTable(this.#fs, this.#folder, name))`,
    ],
    [OF_LINKS, 'no checkpoint passes'],
  ],
  [
    ['checkpoint: a compaction ends it', LINKS, '!isMissing', 'true'],
    [OF_LINKS, 'begins again'],
  ],
  [
    [
      'checkpoint: a name proves a table',
      'datanode/disk/checkpoint-writer.ts',
      'known.includes(source.instance)',
      'true',
    ],
    ['node/recovery/checkpoints.slow.test.ts', 'backups share'],
  ],
  [
    [
      'checkpoint: the scrub changes nothing',
      'datanode/disk/backup-scrub.ts',
      'found.crc !== (crc ?? found.crc)',
      'false',
    ],
    [SCRIPTED, 'the scrub finds'],
  ],
  [
    [
      'checkpoint: a member is behind',
      'node/recovery/own-backups.ts',
      '(await appliedOn(node.address)) < needed',
      '0',
    ],
    [SCRIPTED, 'of a follower'],
  ],
  [
    [
      'checkpoint: a change is overlooked',
      'datanode/disk/disk-backups.ts',
      'part === last?.state[n]',
      'true',
    ],
    [SCRIPTED, 'an idle store'],
  ],
  [
    [
      'checkpoint: a lost file is overlooked',
      'datanode/disk/disk-backups.ts',
      'checkComplete(fs, pathOn(disk, name))',
      'undefined',
    ],
    [SCRIPTED, 'an idle store'],
  ],
];

export const HOST_ROWS: readonly Row[] = [
  [
    'host: a former one is not awaited',
    'mirror/place.ts',
    'untilNoHost(this.#platform.runtime, folder, this.timeoutMs)',
    NOTHING,
  ],
  [
    'checkpoint: another disk is pruned',
    'datanode/disk/disk-backups.ts',
    'backupsOn(disk, outdated)',
    'outdated',
  ],
  [
    'checkpoint: a live table is linked',
    'datanode/disk/checkpoint-writer.ts',
    'copyStart(from, [fs, to], sizeBytes, beforeWrite)',
    `(isTable && (await tryLink(fs, from[1], to))
      ? checksumOfFile(from) : copyStart(from, [fs, to], sizeBytes, beforeWrite))`,
  ],
  ...TESTED.map(([row]) => row),
];

export const HOST_EXCEPTIONS: readonly Exception[] = [
  ...TESTED.map(([[title], test]) => ({
    mutant: `rule ${title}`,
    reason: 'It needs LevelDB, or one particular order of events.',
    test,
  })),
  {
    mutant: 'sync db/replicated-service.ts #handleGroupMethod:',
    reason: 'It needs a write in the second before a backup.',
    test: [SCRIPTED, 'of a follower'],
  },
];
