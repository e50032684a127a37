import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Attempt, EventSchedule } from './event-schedule.js';

const nameOf = (key: string) => ({ volume: 's3v', bucket: 'b', key });

/** A schedule whose events have these keys, and their places as sequences. */
function scheduleOf(keys: readonly string[]): EventSchedule {
  const schedule = new EventSchedule();
  for (const [sequence, key] of keys.entries()) schedule.add({ ...nameOf(key), sequence });
  return schedule;
}

/** Makes every attempt that is due, and returns their sequences. */
function drain(schedule: EventSchedule, nowMs: number, takes: (sequence: number) => boolean) {
  const tried: number[] = [];
  for (let one = schedule.next(nowMs); one !== undefined; one = schedule.next(nowMs)) {
    tried.push(one.sequence);
    if (takes(one.sequence)) one.finish();
    else one.fail('refused', nowMs);
  }
  return tried;
}

const distinct = (count: number): string[] => Array.from({ length: count }, (_, n) => `key-${n}`);

test('a refused event holds back the later events of its key, and no others (O-33c, O-33d)', () => {
  const schedule = scheduleOf(['bad', 'good', 'bad', 'good', 'bad']);
  assert.deepEqual(
    drain(schedule, 0, (sequence) => sequence !== 0),
    [0, 1, 3],
  );
  assert.deepEqual(schedule.failureOf(nameOf('bad')), { attempts: 1, reason: 'refused' });
  assert.equal(schedule.failureOf({ ...nameOf('bad'), bucket: 'other' }), undefined);
  assert.deepEqual(
    drain(schedule, 250, () => true),
    [0, 2, 4],
  );
  assert.deepEqual([schedule.size, schedule.failingKeys], [0, 0]);
});

test('a key has one event in flight, and a webhook eight, of which four may be retries', () => {
  const inFlight = (schedule: EventSchedule, nowMs: number) =>
    Array.from({ length: 20 }, () => schedule.next(nowMs))
      .filter((one): one is Attempt => one !== undefined)
      .map(({ sequence }) => sequence);
  assert.deepEqual(inFlight(scheduleOf(['a', 'a', 'b']), 0), [0, 2]);
  const schedule = scheduleOf(distinct(10));
  drain(schedule, 0, () => false);
  for (let n = 10; n < 20; n++) schedule.add({ ...nameOf(`new-${n}`), sequence: n });
  assert.deepEqual(inFlight(schedule, 250), [0, 1, 2, 3, 10, 11, 12, 13]);
});

test('the pause of a key doubles up to 30 seconds', () => {
  const schedule = scheduleOf(['bad']);
  const timesMs: number[] = [];
  for (let nowMs = 0; nowMs < 100_000; nowMs += 250) {
    if (drain(schedule, nowMs, () => false).length > 0) timesMs.push(nowMs);
  }
  assert.deepEqual(timesMs, [0, 250, 750, 1750, 3750, 7750, 15_750, 31_750, 61_750, 91_750]);
});

test('only retries that fail are limited, so a receiver that is back gets all at once', () => {
  const schedule = scheduleOf(distinct(5000));
  const count = (nowMs: number, takes: boolean) => drain(schedule, nowMs, () => takes).length;
  assert.deepEqual(
    [count(0, false), count(1000, false), count(1999, false), count(2000, true)],
    [5000, 32, 0, 5000],
  );
});

test('a key that has failed once does not wait behind those that always fail', () => {
  const schedule = scheduleOf(distinct(300));
  let nowMs = 0;
  for (; nowMs < 200_000; nowMs += 1000) drain(schedule, nowMs, () => false);
  schedule.add({ ...nameOf('unlucky'), sequence: 300 });
  drain(schedule, nowMs, () => false);
  assert.equal(drain(schedule, nowMs + 1000, () => false).indexOf(300) >= 0, true);
});
