import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  assertDecisions,
  BARE,
  DEAD,
  LEAVING,
  type Member,
  NOW_MS,
  named,
  PAUSED,
  type Scene,
  SILENT,
  STALE,
  scene,
  UNREPORTED,
  WRITING,
} from '../review/scene.test-support.js';
import type { PipelineState } from '../state/state.js';
import { defectOf, isDrained, placePipelines, retirePipelines } from './pipeline-placement.js';

const OPEN = { state: 'open', members: 3 } as const;
const member = (change: Member): Member => ({ ...WRITING, ...change });
const inZone = (zone: string): Member => member({ row: { zone } });

/** The pipeline has had this state, and no leader, for so long. */
function pipelineOf({ view }: Scene, state: PipelineState['row']['state'], forMs = 0) {
  const pipeline = view.pipelines.get('p')!;
  view.pipelines.setState(pipeline, state, NOW_MS - forMs);
  return Object.assign(pipeline, { leaderSeenAtMs: NOW_MS - forMs, drainingIds: [1] });
}

test('each defect of a pipeline is named, and is fatal only if it cannot work on', () => {
  const defectIn =
    (state: 'open' | 'allocated', forMs = 0) =>
    (holders: Scene) => {
      const defect = defectOf(holders.view, pipelineOf(holders, state, forMs));
      return defect && `${defect.reason}${defect.isFatal ? '!' : ''}`;
    };
  const withThird = (change: Member) => [WRITING, WRITING, member(change)];
  assertDecisions(defectIn('open', 30_000), [
    [undefined, [WRITING, WRITING, UNREPORTED], OPEN],
    [undefined, withThird(PAUSED), OPEN],
    [undefined, [WRITING, WRITING], { ...OPEN, members: 2 }],
    [undefined, [inZone('x'), inZone('x'), inZone('y')], OPEN],
    ['c:1 was removed or lost its data!', [WRITING, WRITING], OPEN],
    ['c:1 has a new address!', withThird({ row: { address: 'x:1' } }), OPEN],
    ['c:1 reports: x!', withThird({ pipeline: { failure: 'x' } }), OPEN],
    ['c:1 lost its log!', [WRITING, WRITING, BARE], OPEN],
    ['the replica count was raised!', [WRITING], { ...OPEN, members: 1 }],
    ['c:1 is down', withThird(STALE), OPEN],
    ['c:1 is being decommissioned', withThird(LEAVING), OPEN],
    ['c:1 is full', withThird({ node: { freeBytes: 0 } }), OPEN],
    ['c:1 is in maintenance', [...withThird(PAUSED), BARE], OPEN],
    ['the replica count was lowered', withThird({}), { ...OPEN, cluster: { replicas: 2 } }],
    ['more nodes are available', withThird({}), { ...OPEN, members: 2 }],
    ['more zones are available', [inZone('x'), inZone('x'), inZone('y'), inZone('z')], OPEN],
  ]);
  assertDecisions(defectIn('open', 30_001), [['it has no leader!', withThird({}), OPEN]]);
  assertDecisions(defectIn('allocated'), [
    [undefined, [BARE, BARE, BARE], OPEN],
    ['c:1 went away before it opened!', withThird(SILENT), OPEN],
  ]);
});

test('without a replacement, an open pipeline is retired only for a fatal defect', () => {
  const retiredIn = (state: 'open' | 'allocated' | 'closing') => (holders: Scene) => {
    pipelineOf(holders, state);
    return retirePipelines(holders.view).size;
  };
  const weak = [WRITING, WRITING, member(LEAVING)];
  assertDecisions(retiredIn('open'), [
    [0, weak, OPEN],
    [1, [WRITING, WRITING, BARE], OPEN],
  ]);
  assertDecisions(retiredIn('allocated'), [[1, weak, OPEN]]);
  assertDecisions(retiredIn('closing'), [[0, [WRITING, WRITING], OPEN]]);
});

test('each node gets two pipelines with different leaders, if a majority can be had', () => {
  assertDecisions(
    ({ view }) => placePipelines(view).map((members) => named(members)),
    [
      [
        ['abc', 'bca'],
        [BARE, BARE, BARE],
      ],
      [
        ['ab', 'ba'],
        [BARE, BARE, DEAD],
      ],
      [[], [BARE, DEAD, DEAD]],
    ],
  );
});

test('a closing pipeline is stopped when its running members have closed, or cannot', () => {
  const drainedAfter = (forMs: number) => (holders: Scene) =>
    isDrained(holders.view, pipelineOf(holders, 'closing', forMs));
  const closed = { pipeline: {} };
  assertDecisions(drainedAfter(9999), [
    [true, [closed, closed, member(STALE)], OPEN],
    [true, [closed, closed, BARE], OPEN],
    [true, [WRITING, DEAD, DEAD], OPEN],
    [false, [closed, closed, WRITING], OPEN],
    [false, [closed, closed, UNREPORTED], OPEN],
  ]);
  assertDecisions(drainedAfter(10_000), [[true, [WRITING, WRITING, WRITING], OPEN]]);
});

test('no smaller pipeline is placed while a whole one works without a silent member', () => {
  const holders = scene([WRITING, WRITING, member(SILENT)], OPEN);
  pipelineOf(holders, 'open');
  assert.deepEqual(placePipelines(holders.view), []);
});
