/** Each of these takes out one rule by which gateway threads keep lookups and places. */
import type { Exception } from '../exceptions.js';
import type { Row } from '../fixes.js';

const LOOKUPS = 'node/gateway/kept-lookups.ts';
const READS = 'node/gateway/thread-reads.ts';

export const THREAD_ROWS: readonly Row[] = [
  [
    'thread, barrier: a kept lookup needs none',
    LOOKUPS,
    'await this.#barrier()',
    'await Promise.resolve(true)',
  ],
  [
    'thread: a kept lookup joins a barrier that began before it',
    LOOKUPS,
    'this.#nextBarrier = undefined',
    `void this.#nextBarrier?.then(() => {
      this.#nextBarrier = undefined;
    })`,
  ],
  [
    'thread, barrier: the stamps are checked only before it',
    LOOKUPS,
    'hasPassed && areUnchanged(this.#cells, kept.seen)',
    'hasPassed',
  ],
  [
    'thread: the common part of a lookup is checked only before the barrier',
    LOOKUPS,
    'areUnchanged(this.#cells, common.seen)',
    'true',
  ],
  ['thread: a barrier that fails counts', LOOKUPS, 'resolve(false)', 'resolve(true)'],
  [
    'thread, stamps: a deletion raises none',
    'db/database.ts',
    'stamps?.raise(key)',
    '(change.row === undefined ? undefined : stamps?.raise(key))',
  ],
  [
    'thread, stamps: an absent row has none',
    'db/view.ts',
    'this.#onRead?.(this.#isLatest(key) ? key : undefined)',
    '(super.peek(key)?.row && this.#onRead?.(this.#isLatest(key) ? key : undefined))',
  ],
  [
    'thread, stamps: a revocation raises none',
    'db/row-stamps.ts',
    'this.#regions.get(tableOf(key))',
    '(/^(access|revision)\\//.test(key) ? undefined : this.#regions.get(tableOf(key)))',
  ],
  ['thread: a lookup with a scan is kept', 'db/view.ts', 'this.#onRead?.(undefined)', 'undefined'],
  [
    'thread: a lookup outlasts its database',
    'db/row-stamps.ts',
    'Atomics.add(this.#cells, OF_DATABASE, 1)',
    'undefined',
  ],
  [
    'thread: the lookup of an open file is kept',
    'node/gateway/lookup-host.ts',
    'result.key?.openId !== undefined',
    'false',
  ],
  [
    'thread: a place is used on a disk that has failed',
    READS,
    'promptDisks().includes(kept.disk)',
    'true',
  ],
  [
    'thread: a place that has failed is kept',
    READS,
    'this.#kept.delete(nameOf(range.block))',
    'undefined',
  ],
];

const LOOKUP_TESTS = 'node/gateway/kept-lookups.test.ts';
const READ_TESTS = 'node/gateway/thread-reads.test.ts';

export const THREAD_EXCEPTIONS: readonly Exception[] = [
  {
    mutant: 'rule thread: the common part of a lookup',
    reason: 'It takes a follower that applies a revocation during the barrier of a lookup.',
    test: [LOOKUP_TESTS, 'a change of the common part'],
  },
  {
    mutant: 'rule thread: a kept lookup joins',
    reason: 'It takes two repeated lookups on one thread, and a commit elsewhere between them.',
    test: [LOOKUP_TESTS, 'does not share a barrier'],
  },
  {
    mutant: 'rule thread: a barrier that fails',
    reason: 'A member that is cut off fails its barrier after the gateway has moved on to another.',
    test: [LOOKUP_TESTS, 'a barrier that fails'],
  },
  {
    mutant: 'rule thread: a lookup outlasts',
    reason: 'It takes a copy of the database, and then the same lookup of a key that has changed.',
    test: [LOOKUP_TESTS, 'a database that'],
  },
  {
    mutant: 'rule thread: a lookup with a scan',
    reason: 'It takes the same lookup twice of a key that is deleted in a bucket with versions.',
    test: [LOOKUP_TESTS, 'with a scan'],
  },
  {
    mutant: 'rule thread: the lookup of an open file',
    reason: 'The simulated clients read synced files without a gateway.',
    test: [LOOKUP_TESTS, 'an open file'],
  },
  {
    mutant: 'rule thread: a place is used',
    reason: 'The bytes are verified, so such a read can only be slow or fail.',
    test: [READ_TESTS, 'a disk that has failed'],
  },
  {
    mutant: 'rule thread: a place that has failed',
    reason: 'It only saves the main thread from reading the block each time.',
    test: [READ_TESTS, 'a place that has failed'],
  },
];
