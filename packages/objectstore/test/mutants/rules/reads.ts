/** Each of these takes out one rule of the reads of a database (spec: O-130, O-131). */
import type { Exception } from '../exceptions.js';
import type { Row } from '../fixes.js';

const RACES: readonly (readonly [Row, test: string])[] = [
  [
    [
      'load: a late fetch reaches the cache',
      'db/flushed-rows.ts',
      'this.#loading.get(key)?.row !== loading',
      'false',
    ],
    'readers keep',
  ],
  [
    [
      'load: an earlier state fills the cache',
      'db/flushed-rows.ts',
      'state === this.#current',
      'true',
    ],
    'readers keep',
  ],
  [
    [
      'load: a reader takes a later cached row',
      'db/flushed-rows.ts',
      'cached.since <= state.number',
      'true',
    ],
    'readers keep',
  ],
  [
    ['load: a reader shares a later fetch', 'db/flushed-rows.ts', 'running.since <= since', 'true'],
    'readers keep',
  ],
  [
    [
      'load: a reader sees later resident rows',
      'db/flushed-rows.ts',
      'before.resident.clone()',
      'before.resident',
    ],
    'readers keep',
  ],
  [
    [
      'load: a version that is read is dropped',
      'db/pending.ts',
      'last.sequence > lastRead',
      'true',
    ],
    'readers keep',
  ],
  [
    [
      'load: a changed row gets a stamp',
      'db/view.ts',
      'pending.sequence === this.moment.pending.sequence',
      'true',
    ],
    'gets no stamp',
  ],
];

export const READ_ROWS: readonly Row[] = RACES.map(([row]) => row);

export const READ_EXCEPTIONS: readonly Exception[] = RACES.map(([[title], test]) => ({
  mutant: `rule ${title}`,
  reason: 'It needs a write of the very row, during one load.',
  test: ['db/late-reads.test.ts', test],
}));
