import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_OM_SETTINGS } from '../settings.js';
import { ClusterTime } from './cluster-time.js';

const [HOUR, DAY] = [3_600_000, 86_400_000];
const START = 20_000 * DAY;

/** `errors` are the errors of the clocks: the leader's first, and null for a silent voter. */
function timeWith(errors: (number | null)[], storedMs?: number) {
  let elapsedMs = 0;
  const trueMs = () => START + elapsedMs;
  const time = new ClusterTime({
    clock: { nowMs: () => elapsedMs, wallTimeMs: () => trueMs() + errors[0]! },
    settings: DEFAULT_OM_SETTINGS,
    storedMs,
    voterClocks: () => ({
      size: errors.length,
      timesMs: errors.slice(1).flatMap((error) => (error === null ? [] : trueMs() + error)),
    }),
  });
  return {
    time,
    errors,
    error: () => time.nowMs() - trueMs(),
    pass: (ms: number) => (elapsedMs += ms),
  };
}

test('one wrong clock of three is outvoted, ahead or behind, in the leader or not', () => {
  for (const wrong of [40 * DAY, -40 * DAY, 60_000]) {
    for (const errors of [
      [wrong, 0, 0],
      [0, wrong, 0],
      [0, 0, wrong],
    ]) {
      const { time, error } = timeWith(errors);
      assert.deepEqual([error(), time.doubt(), time.isShared], [0, undefined, true]);
    }
  }
});

test('a majority of clocks moves the time at once', () => {
  const { time, errors, error } = timeWith([0, 0, 0], START);
  time.nowMs();
  errors.fill(40 * DAY, 1);
  assert.deepEqual([error(), time.doubt()], [40 * DAY, undefined]);
});

test('without a majority the last shared time goes on, and deletion is held', () => {
  const { time, errors, error, pass } = timeWith([0, 0, null]);
  time.nowMs();
  errors[0] = 40 * DAY;
  time.nowMs();
  pass(HOUR);
  time.accept();
  assert.deepEqual([error(), time.doubt()], [0, { kind: 'noMajority', ageMs: HOUR }]);
});

test('a new leader without a majority takes the earliest clock that is not before the log', () => {
  for (const errors of [
    [40 * DAY, 0, null],
    [-40 * DAY, 0, null],
    [0, 40 * DAY, -40 * DAY],
  ]) {
    const { time, error } = timeWith(errors, START - HOUR);
    assert.deepEqual([error(), time.doubt()?.kind], [0, 'noMajority']);
  }
});

test('a single clock that jumps ahead holds deletion until it returns or is accepted', () => {
  const { time, errors, pass } = timeWith([0]);
  time.nowMs();
  errors[0] = 40 * DAY;
  time.nowMs();
  pass(30 * DAY);
  assert.deepEqual(time.doubt(), { kind: 'jump', ageMs: 30 * DAY, jumpMs: 40 * DAY });
  errors[0] = 0;
  assert.equal(time.doubt(), undefined);
  errors[0] = 40 * DAY;
  time.accept();
  assert.equal(time.doubt(), undefined);
});

test('a single clock that jumps back makes no key look older, also over a restart', () => {
  const running = timeWith([0]);
  running.time.nowMs();
  running.errors[0] = -40 * DAY;
  assert.deepEqual([running.error(), running.time.doubt()?.kind], [0, 'jump']);
  const restarted = timeWith([-40 * DAY], START);
  assert.deepEqual([restarted.error(), restarted.time.doubt()?.kind], [0, 'jump']);
});

test('a night off is no jump, and a weekend holds deletion for an hour a day', () => {
  assert.equal(timeWith([0], START - 14 * HOUR).time.doubt(), undefined);
  const { time, pass } = timeWith([0], START - 3 * DAY);
  assert.equal(time.doubt()?.endsInMs, 3 * HOUR);
  pass(3 * HOUR - 1);
  assert.equal(time.doubt()?.kind, 'jump');
  pass(1);
  assert.equal(time.doubt(), undefined);
});
