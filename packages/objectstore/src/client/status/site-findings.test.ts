import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SiteStatus } from '../../rpc/api/site-api.js';
import { siteFindings } from './site-findings.js';

const [MINUTE, DAY] = [60_000, 86_400_000];
const settings = { everyMs: MINUTE, keepMs: DAY, isLocked: false, bytesPerSecond: 0 };
const WELL: SiteStatus = {
  role: 'primary',
  url: '/copy',
  settings,
  completeMs: 1,
  waitedMs: 0,
  movedBytes: 0,
};
const codesOf = (more: Partial<SiteStatus>) =>
  siteFindings({ ...WELL, ...more }, DAY).map(({ code }) => code);

test('a change that waits ten intervals is a warning, and a day more an error', () => {
  const waits = [10 * MINUTE - 1, 10 * MINUTE, DAY + 10 * MINUTE];
  assert.deepEqual(
    waits.map((waitedMs) => codesOf({ waitedMs })),
    [[], ['SiteBehind'], ['SiteFarBehind']],
  );
  assert.deepEqual(
    codesOf({ waitedMs: 99 * MINUTE, settings: { ...settings, everyMs: 10 * MINUTE } }),
    [],
  );
  const first = { completeMs: undefined, waitedMs: 20 * DAY, leftBytes: 5 };
  assert.deepEqual(
    [codesOf(first), codesOf({ ...first, failure: 'down' })],
    [['SiteBehind'], ['SiteFarBehind']],
  );
});

test('damage and a lock that ends too soon are reported', () => {
  assert.deepEqual(codesOf({ verification: { timeMs: 1, files: 9, damagedFiles: 1 } }), [
    'SiteDamaged',
  ]);
  assert.deepEqual(
    [2 * DAY, 2 * DAY - 1].map((lockedUntilMs) => codesOf({ lockedUntilMs })),
    [[], ['SiteLockBehind']],
  );
});
