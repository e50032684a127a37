import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judge, median, summarize } from './judge.js';
import type { Row, RowFloors } from './rows.js';

const THEN: RowFloors = { transport: 800, messages: 3_000_000, fdatasync: 5_000, disk: 400 };
const ROW: Row = {
  name: 'small',
  scenario: 'small',
  figure: 'write256.perSecond',
  title: 'small writes',
  unit: '/s',
  rival: 'ratis',
  better: 'more',
  target: 4,
  aim: 8,
  baseline: { value: 3_000, floor: 'transport', floorThen: THEN.transport },
};
const LATENCY: Row = {
  ...ROW,
  better: 'less',
  target: 0.4,
  aim: 0.15,
  baseline: { value: 3, floor: 'fdatasync', floorThen: THEN.fdatasync },
};
const SLOW = {
  ...THEN,
  transport: THEN.transport / 2,
  fdatasync: 1_000,
};

test('takes the middle of the turns, and how far they are apart', () => {
  assert.equal(median([3, 1, 2]), 2);
  assert.equal(median([4, 1]), 2.5);
  assert.deepEqual(summarize([90, 110]), { median: 100, spread: 0.2, turns: 2 });
  assert.equal(summarize([]), undefined);
});

test('a row says whether the target or the aim is reached', () => {
  const reached = (ours: number) => judge(ROW, [ours], [3_000], THEN).reached;
  assert.equal(reached(30_000), 'aim');
  assert.equal(reached(15_000), 'target');
  assert.equal(reached(9_000), 'missed');
  const fast = judge(LATENCY, [0.3], [3], THEN);
  assert.equal(fast.reached, 'aim');
  assert.equal(fast.ratio, 0.3 / 3);
});

test('a row without a target has a ratio only', () => {
  const { target: _target, aim: _aim, ...row } = ROW;
  const { ratio, reached } = judge(row, [9_000], [3_000], THEN);
  assert.deepEqual({ ratio, reached }, { ratio: 3, reached: undefined });
});

test('a rival far below its baseline gives no ratio', () => {
  const verdict = judge(ROW, [30_000], [2_000], THEN);
  assert.equal(verdict.ratio, undefined);
  assert.match(verdict.reason ?? '', /ratis should reach 3,000 \/s/);
  assert.equal(judge(LATENCY, [1], [5], THEN).ratio, undefined);
});

test('what is expected of a rival follows what the machine can do', () => {
  assert.equal(judge(ROW, [30_000], [2_000], SLOW).ratio, 15);
  assert.equal(judge(LATENCY, [1], [5], SLOW).ratio, 0.2);
  const fast = { ...THEN, transport: 2 * THEN.transport };
  assert.equal(judge(ROW, [30_000], [3_000], fast).ratio, undefined);
  assert.equal(judge(ROW, [30_000], [6_000], fast).ratio, 5);
});

test('a faster disk raises what is expected only as far as processors can follow', () => {
  const ceiling = { value: 125, transportThen: THEN.transport };
  const baseline = { value: 100, floor: 'disk', floorThen: THEN.disk, ceiling } as const;
  const share = (floors: RowFloors) => judge({ ...ROW, baseline }, [50], [50], floors).ofBaseline;
  assert.equal(share(THEN), 0.5);
  assert.equal(share({ ...THEN, disk: 4 * THEN.disk }), 0.4);
  assert.equal(share({ ...THEN, disk: 4 * THEN.disk, transport: 2 * THEN.transport }), 0.2);
  assert.equal(share({ ...SLOW, disk: 4 * THEN.disk }), 0.5);
  assert.equal(share({ ...THEN, disk: THEN.disk / 2 }), 1);
});

test('without figures of both there is no ratio', () => {
  assert.match(judge(ROW, [], [3_000], undefined).reason ?? '', /Kontiki was not measured/);
  assert.match(judge(ROW, [9_000], [], undefined).reason ?? '', /ratis was not measured/);
});
