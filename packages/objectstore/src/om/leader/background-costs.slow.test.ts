/** Counts what the leader's background work reads and logs. */

import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { Scheduler } from '../../common/scheduler.js';
import { DAY_MS } from '../../model/lifecycle.js';
import type { LifecycleRule } from '../../model/namespace.js';
import { newBucket, stillOm } from '../fixture.test-support.js';
import type { LocalOm } from '../local-om.test-support.js';
import { statisticsOf } from '../methods/accounting.js';
import { prefetchVersions } from '../state/prefetch.js';
import { SWEPT, TRUSTED_TIME } from '../state/tables.js';
import { outlineOf, prefixesOf, RunJudge } from './lifecycle-ranges.js';
import { LifecycleSweep } from './lifecycle-sweep.js';
import { TimeNotes } from './time-notes.js';

const HOUR_MS = 3_600_000;

const rule = (prefix: string, more: Partial<LifecycleRule>): LifecycleRule => ({
  ...{ id: `for ${prefix}`, isEnabled: true, filter: { form: 'and', prefix } },
  ...more,
});
const after = (days: number, prefix = '') => rule(prefix, { expiration: { days } });
const nameOf = (n: number): string => `é/${10_000 + n}`;

async function versionsRead(t: TestContext, om: LocalOm, afterMs: number): Promise<number> {
  const { mock } = t.mock.method(RunJudge.prototype, 'take');
  om.advance(afterMs);
  await om.maintain();
  const count = mock.calls.reduce((sum, call) => sum + call.arguments[0].length, 0);
  mock.restore();
  return count;
}

test('nested prefixes are read once, as often as their most urgent rule needs', () => {
  const rules = [
    ...[after(30, 'a'), after(3, 'ab'), after(30, 'b'), { ...after(1), isEnabled: false }],
    rule('c', { expiration: { expiredDeleteMarker: true } }),
    rule('d', { noncurrentExpiration: { days: 5, newerVersions: 2 } }),
    rule('e', { abortUploadsAfterDays: 1 }),
  ];
  deepEqual(Object.fromEntries(prefixesOf(rules)), { a: 3, b: 7, c: 0, d: 0 });
});

for (const layout of ['flat', 'directories'] as const) {
  test(`a sweep reads only the prefixes of its rules: ${layout}`, async (t) => {
    await using om = await stillOm();
    const lifecycle = ['/', 'a//', 'a/../', 'file/', 'é/1'].map((prefix) => after(1, prefix));
    const bucket = await newBucket(om, layout, { lifecycle });
    for (const key of ['a/b', 'file', 'é/1', 'é/12/3', 'é/2']) await bucket.put(key);
    equal(await versionsRead(t, om, 3 * DAY_MS), 2);
    deepEqual(await bucket.keys(), ['a/b', 'file', 'é/2']);
  });

  test(`a sweep reads only the ranges in which something can be due: ${layout}`, async (t) => {
    await using om = await stillOm({ maintenanceStepRows: 300 });
    const bucket = await newBucket(om, layout, { lifecycle: [after(6)] });
    const { ref } = bucket;
    const count = () => statisticsOf(om.database).keys;
    // These two are the ends of the second range.
    const old = [1000, 1999];
    for (const n of old) await bucket.put(nameOf(n));
    om.advance(4 * DAY_MS);
    for (let n = 0; n < 2100; n++) if (!old.includes(n)) await bucket.put(nameOf(n));
    equal(await versionsRead(t, om, 0), 2100);
    equal(await versionsRead(t, om, DAY_MS), 0);
    equal(await versionsRead(t, om, 2 * DAY_MS), 1000);
    equal(count(), 2098);
    equal(await versionsRead(t, om, 0), 0);
    await om.call('updateBucket', { ...ref, set: { lifecycle: [after(1)] } });
    equal(await versionsRead(t, om, 0), 2098);
    equal(count(), 0);
  });
}

test('a new leader goes on where the sweep was, and its notes go with the rules', async (t) => {
  await using om = await stillOm({ maintenanceStepRows: 6 });
  const bucket = await newBucket(om, 'flat', { lifecycle: [after(6)] });
  for (let n = 0; n < 1500; n++) await bucket.put(nameOf(n));
  const { mock } = t.mock.method(RunJudge.prototype, 'take');
  const readByNewLeader = async (): Promise<number> => {
    await new LifecycleSweep(om.work, new Scheduler(nodeRuntime()).task('lifecycle')).run();
    const count = mock.calls.reduce((sum, call) => sum + call.arguments[0].length, 0);
    mock.resetCalls();
    return count;
  };
  mock.mockImplementationOnce(() => {
    throw new Error('the leadership ends');
  }, 220);
  await rejects(readByNewLeader(), /ends/);
  mock.resetCalls();
  deepEqual([await readByNewLeader(), await readByNewLeader()], [500, 0]);
  om.advance(8 * DAY_MS);
  equal(await readByNewLeader(), 1500);
  equal(statisticsOf(om.database).keys, 0);
  await om.call('updateBucket', { ...bucket.ref, set: { lifecycle: [after(1, 'other')] } });
  await readByNewLeader();
  deepEqual(await om.database.all(SWEPT), []);
});

test('an expiry that only adds a delete marker looks at no older version', async (t) => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled' });
  const { versionId } = await bucket.put('key');
  const id = Number.parseInt(versionId!, 16);
  const scansFor = (version: object) =>
    om.database.read(async (reader) => {
      const { mock } = t.mock.method(reader, 'scan');
      await prefetchVersions(reader, bucket.ref, [{ key: 'key', ...version }]);
      return mock.callCount();
    });
  deepEqual([await scansFor({ id }), await scansFor({ versionId })], [0, 1]);
});

test('an outline is short, and has no range read later', () => {
  const rangeOf = (n: number) => ({ after: nameOf(n), readMs: n % 3, dueMs: 10 + ((n * n) % 97) });
  const ranges = Array.from({ length: 5000 }, (_, n) => rangeOf(n));
  const outline = outlineOf(ranges);
  ok(outline.length > 128 && outline.length <= 256);
  for (const range of ranges) {
    const { dueMs, readMs } = outline.findLast((one) => one.after! <= range.after)!;
    ok(dueMs <= range.dueMs && readMs >= range.readMs);
  }
});

test('an idle leader logs the time twice a day, and a busy one every five minutes', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat');
  const notes = new TimeNotes(om.work);
  const isNotedAfter = async (ms: number): Promise<boolean> => {
    om.advance(ms);
    await notes.note(2);
    return om.database.get(TRUSTED_TIME, '') === om.now();
  };
  ok(await isNotedAfter(0));
  ok(!(await isNotedAfter(11 * HOUR_MS)));
  ok(await isNotedAfter(HOUR_MS));
  await bucket.put('key');
  ok(!(await isNotedAfter(HOUR_MS / 15)));
  ok(await isNotedAfter(HOUR_MS / 15));
});
