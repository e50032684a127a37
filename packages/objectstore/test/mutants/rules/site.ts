/** Each of these takes out one rule of the copy at another site (spec: O-200 to O-210). */
import type { Exception } from '../exceptions.js';
import type { Row } from '../fixes.js';

const STORIES = '../test/sim/site/two-sites.slow.test.ts';
const GUARD = 'om/site/guard.ts';
const COMMANDS = 'om/site/commands.ts';
const WRITER = 'site/send/point-writer.ts';
const AUDIT = 'site/send/audit.ts';

/** Each with a part of the title of the story that finds it. */
const TESTED: readonly (readonly [Row, story: string])[] = [
  [
    [
      'site, exact: the rows of keys are not noted',
      GUARD,
      'isCarried(key)',
      "isCarried(key) && !key.startsWith('k/')",
    ],
    'a slow target',
  ],
  [
    [
      'site, exact: a list with a gap passes for whole',
      'om/state/site-tables.ts',
      'notes !== undefined && last !== undefined && notes.fromIndex <= last.index',
      'last !== undefined',
    ],
    'a target that hangs',
  ],
  [
    [
      'site, exact: later notes are dropped',
      COMMANDS,
      'numberKey(upToIndex + 1)',
      'numberKey(2 ** 50)',
    ],
    'a former primary',
  ],
  [
    [
      'site, exact: no block is held',
      'om/leader/maintenance.ts',
      'Math.min(nowMs, heldMs ?? nowMs)',
      'nowMs',
    ],
    'a slow target',
  ],
  [
    [
      'site, exact: a standby answers from half a point',
      GUARD,
      "reader.get(APPLYING, '') === undefined",
      'true',
    ],
    'through any faults',
  ],
  [
    [
      'site, exact: a staged row takes no reference',
      'om/site/staging.ts',
      'await retainContent(tx, block)',
      'undefined',
    ],
    'a former primary',
  ],
  [
    [
      'site, exact: a former primary takes writes',
      GUARD,
      "(role === 'standby' || role === 'retired')",
      "(role === 'standby')",
    ],
    'a former primary',
  ],
  [
    [
      'site, true: a point that lacks an object counts',
      COMMANDS,
      'lacking ? site.completeMs : Math.max(site.completeMs ?? 0, timeMs)',
      'timeMs',
    ],
    'cannot be read',
  ],
  [
    [
      'site, true: a point has the time of its end',
      WRITER,
      'this.#headerOf(view, timeMs, files, lacking)',
      'this.#headerOf(view, host.now(), files, lacking)',
    ],
    'a slow target',
  ],
  [['site, true: a missing pack is not noticed', AUDIT, '!sizes.has(id)', 'false'], 'a lost pack'],
  [
    [
      'site, true: a base relies on a missing pack',
      WRITER,
      'sizes.get(pack) >= storedSizeOf(end)',
      'true',
    ],
    'a lost pack',
  ],
  [['site, true: no file is read back', AUDIT, 'share * 2 ** 32', '0'], 'has rotted'],
  [
    ['site, harmless: the notes have no limit', GUARD, 'total - covered > limit', 'false'],
    'a target that hangs',
  ],
  [
    [
      'site, harmless: the places of blocks stay',
      'om/methods/internal.ts',
      'await forgetPlaces(tx, ids.map(blockKeyOf))',
      'undefined',
    ],
    'a former primary',
  ],
  [
    [
      'site, kept: a point expires by its own age',
      'site/format/points.ts',
      'Math.max(succeededMs ?? nowMs, point.writtenMs)',
      'point.writtenMs',
    ],
    'a former primary',
  ],
  [
    [
      'site, kept: a base expires before its successors',
      'site/format/points.ts',
      '!needed.has(point.number)',
      'true',
    ],
    'a former primary',
  ],
  [
    [
      'site, kept: only the last point keeps its files',
      AUDIT,
      '!this.#kept.has(name)',
      '!this.#current.has(name)',
    ],
    'a former primary',
  ],
  [
    ['site, kept: files expire during a freeze', AUDIT, "!rows.get(FROZEN, '')", 'true'],
    'nothing expires',
  ],
  [
    [
      'site, kept: files expire while the time is in doubt',
      AUDIT,
      'isFree && !host.isTimeInDoubt()',
      'isFree',
    ],
    'time is in doubt',
  ],
  [
    [
      'site, kept: an unreadable point needs nothing',
      AUDIT,
      'this.#isIncomplete = true',
      'undefined',
    ],
    'nothing expires',
  ],
  [
    [
      'site, kept: a restored store sends',
      'site/send/sender.ts',
      'session.site.clusterId !== host.clusterId',
      'false',
    ],
    'an earlier state',
  ],
  [
    ['site, locked: no lock is extended', AUDIT, 'await this.#extendLocks()', 'undefined'],
    'stays locked',
  ],
  [
    [
      'site, locked: a file is locked only for --keep',
      'site/send/outlet.ts',
      '2 * keepMs',
      'keepMs',
    ],
    'stays locked',
  ],
  [
    [
      'site, private: packs are not encrypted',
      'site/format/copy.ts',
      'this.target.put(name, sealed, options)',
      'this.target.put(name, Buffer.concat([sealed, plain]), options)',
    ],
    'a lost pack',
  ],
  [
    [
      'site, exact: a point relies on a pack that its base does not name',
      'site/send/outlet.ts',
      'this.#named.has(pack)',
      'true',
    ],
    'leaves a left-out bucket',
  ],
  [
    [
      'site, kept: a sparse pack is given up for a block that cannot be read',
      WRITER,
      'exportRows(page, host.keyring, [latest, view], this.#isIntact)',
      'exportRows(page, host.keyring, [latest, view], this.#stays)',
    ],
    'last readable copy',
  ],
  [
    [
      'site, exact: a list that a copied bucket shares is not noted',
      'om/site/left-out.ts',
      '(await leftOutCount(tx, id)) > 0',
      'false',
    ],
    'leaves a left-out bucket',
  ],
];

export const SITE_ROWS: readonly Row[] = TESTED.map(([row]) => row);

export const SITE_EXCEPTIONS: readonly Exception[] = TESTED.map(([[title], story]) => ({
  mutant: `rule ${title}`,
  reason: 'Few drawn seeds have a copy. The stories with two stores and a target find it.',
  test: [STORIES, story, 'small pages'],
}));
