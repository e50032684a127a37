import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StreamRoutes } from './stream-routes.js';

const REQUEST = { remoteIds: ['a', 'b', 'c'], needed: 2, leaderId: 'a', isUrgent: false };
const STAR = { tookMs: 10, packets: 1 };

const legsOf = (routes: StreamRoutes, nowMs: number, changes = {}) =>
  routes.choose({ ...REQUEST, ...changes }, nowMs)?.legs.map((leg) => leg.join(''));

test('a chain is used only after a star has shown that all members keep up', () => {
  const routes = new StreamRoutes();
  assert.deepEqual(legsOf(routes, 0), ['a', 'b', 'c']);
  routes.keptUp(REQUEST.remoteIds, STAR, 0);
  assert.deepEqual(legsOf(routes, 1999), ['abc']);
  assert.deepEqual(legsOf(routes, 1999, { isUrgent: true }), ['a', 'b', 'c']);
  assert.deepEqual(legsOf(routes, 2000), ['a', 'b', 'c']);
  assert.deepEqual(legsOf(routes, 2001), ['abc']);
});

test('what was learned before an idle time is forgotten', () => {
  const routes = new StreamRoutes();
  routes.keptUp(REQUEST.remoteIds, STAR, 0);
  assert.deepEqual(legsOf(routes, 60_000), ['a', 'b', 'c']);
  assert.deepEqual(legsOf(routes, 60_001), ['a', 'b', 'c']);
});

test('a chain that stalls blames no member, and is followed by stars', () => {
  const routes = new StreamRoutes();
  routes.keptUp(REQUEST.remoteIds, STAR, 0);
  routes.lagged(['a', 'b', 'c'], 0);
  assert.deepEqual(legsOf(routes, 1), ['a', 'b', 'c']);
});

test('while the link between two members is cut, chains are tried less and less often', () => {
  const routes = new StreamRoutes();
  const seconds = [];
  for (let nowMs = 0; nowMs < 400_000; nowMs += 1000) {
    if (legsOf(routes, nowMs)?.length === 3) routes.keptUp(REQUEST.remoteIds, STAR, nowMs);
    else {
      seconds.push(nowMs / 1000);
      routes.lagged(REQUEST.remoteIds, nowMs);
    }
  }
  assert.deepEqual(seconds, [1, 6, 23, 88, 345]);
});

test('a member that keeps lagging is left out for twice as long each time, up to 16 s', () => {
  const routes = new StreamRoutes();
  const seconds = [];
  for (let nowMs = 0; nowMs < 60_000; nowMs += 500) {
    if (legsOf(routes, nowMs)?.join() === 'a,b') routes.keptUp(['a', 'b'], STAR, nowMs);
    else {
      seconds.push(nowMs / 1000);
      routes.lagged(['c'], nowMs);
    }
  }
  assert.deepEqual(seconds, [0, 1, 3, 7, 15, 31, 47]);
});

test('without the leader or a majority, a block goes through Raft', () => {
  const routes = new StreamRoutes();
  routes.lagged(['c'], 0);
  assert.equal(legsOf(routes, 1, { leaderId: 'c' }), undefined);
  routes.lagged(['b'], 0);
  assert.equal(legsOf(routes, 1), undefined);
});

test('after an excused delay, the next star follows within two seconds (O-172b)', () => {
  const routes = new StreamRoutes();
  routes.keptUp(REQUEST.remoteIds, { tookMs: 6000, packets: 8 }, 0);
  assert.deepEqual(legsOf(routes, 60_000), ['a', 'b', 'c']);
  assert.equal(routes.excuses(['c'], { startMs: 60_000, packets: 8 }, 61_000), true);
  assert.deepEqual(legsOf(routes, 62_999), ['abc']);
  assert.deepEqual(legsOf(routes, 63_000), ['a', 'b', 'c']);
});
