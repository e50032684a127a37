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

test('a key has one event in flight, and a webhook eight first attempts and four retries', () => {
  const inFlight = (schedule: EventSchedule, nowMs: number) =>
    Array.from({ length: 20 }, () => schedule.next(nowMs))
      .filter((one): one is Attempt => one !== undefined)
      .map(({ sequence }) => sequence);
  assert.deepEqual(inFlight(scheduleOf(['a', 'a', 'b']), 0), [0, 2]);
  const schedule = scheduleOf(distinct(10));
  drain(schedule, 0, () => false);
  for (let n = 10; n < 20; n++) schedule.add({ ...nameOf(`new-${n}`), sequence: n });
  assert.deepEqual(inFlight(schedule, 250), [0, 1, 2, 3, 10, 11, 12, 13, 14, 15, 16, 17]);
});

/** `replyMs` gives the time of a POST's reply. One that takes over 10 seconds fails. */
function play(keys: number, replyMs: (sequence: number, nowMs: number) => number) {
  const schedule = scheduleOf(distinct(keys));
  const posts = new Map<Attempt, { sentMs: number; endMs: number }>();
  const deliveredMs = new Map<number, number>();
  let most = 0;
  for (let nowMs = 0; nowMs < 60_000; nowMs += 100) {
    for (const [attempt, { sentMs, endMs }] of posts) {
      if (nowMs < Math.min(endMs, sentMs + 10_000)) continue;
      posts.delete(attempt);
      if (nowMs < endMs) attempt.fail('no reply', nowMs);
      else attempt.finish();
      if (nowMs >= endMs) deliveredMs.set(attempt.sequence, nowMs);
    }
    for (let one = schedule.next(nowMs); one !== undefined; one = schedule.next(nowMs)) {
      posts.set(one, { sentMs: nowMs, endMs: replyMs(one.sequence, nowMs) });
    }
    most = Math.max(most, posts.size);
  }
  return { deliveredMs, most };
}

test('each eight keys on which a receiver hangs delay a later key by two seconds (O-33d)', () => {
  const behind = (keys: number) =>
    play(keys + 1, (sequence, nowMs) => (sequence < keys ? Number.POSITIVE_INFINITY : nowMs));
  assert.deepEqual([...behind(24).deliveredMs], [[24, 6100]]);
  assert.deepEqual([[...behind(200).deliveredMs], behind(200).most], [[[200, 50_100]], 44]);
});

test('a receiver that answers one event a second is not sent more than eight at once', () => {
  const { deliveredMs, most } = play(50, (sequence) => 1000 * (sequence + 1));
  assert.deepEqual([deliveredMs.size, most], [50, 8]);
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
