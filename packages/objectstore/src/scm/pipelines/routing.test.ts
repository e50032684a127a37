import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isStoreError } from '../../model/errors.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  DEAD,
  FREE_BYTES,
  LEAVING,
  type Member,
  NOW_MS,
  type Scene,
  SILENT,
  scene,
  shard,
  UNREPORTED,
  WRITING,
} from '../review/scene.test-support.js';
import { chooseWritable, describePipeline, locate, notWritable } from './routing.js';

const FULL: Member = { node: { freeBytes: 0 } };
const LEADER: Member = { ...WRITING, pipeline: { isLeader: true } };
const OPEN = { state: 'open', members: 3 } as const;

function placesOf({ view }: Scene): string {
  try {
    const { replicas, coded } = locate(view, 1);
    return replicas.map(({ id }) => id).join('') + (coded?.wholeCount ?? '');
  } catch (error) {
    if (isStoreError(error, 'Unavailable')) return 'waits';
    throw error;
  }
}

test('a reader tries running, closed and intact holders first, and dead ones only alone', () => {
  const ranked = [{}, CORRUPT, { state: 'sealed' } as const, SILENT, DEAD];
  assertDecisions(placesOf, [
    ['abcd', ranked],
    ['edcb', ranked.toReversed()],
    ['a', [DEAD]],
    ['cbad', [{ ...BARE, ...SILENT }, BARE, LEADER, {}], OPEN],
    ['b', [BARE, {}], { members: 2 }],
    ['bc1', [SILENT, {}, shard(0)], CODED],
    ['ba1', [shard(0), SILENT]],
  ]);
});

test('a reader waits for reports only while too little of the container is known', () => {
  assertDecisions(placesOf, [
    ['a', [{}, UNREPORTED]],
    ['a', [{ state: 'sealed' }]],
    ['waits', [{ state: 'sealed' }, UNREPORTED]],
    ['waits', [shard(0), UNREPORTED], CODED],
    ['ab0', [shard(0), shard(1, { state: 'open' }), UNREPORTED], CODED],
  ]);
});

test('an unknown container has no location, also while a node has yet to report', () => {
  assert.deepEqual(locate(scene([UNREPORTED]).view, 2), { containerId: 2, replicas: [] });
});

test('a pipeline is described with its leader, and the level of its oldest member', () => {
  const describe = ({ view }: Scene) => {
    const { leaderId, level } = describePipeline(view, view.pipelines.get('p')!);
    return { leaderId, level };
  };
  assertDecisions<object>(describe, [
    [{ leaderId: 'b', level: 2 }, [WRITING, LEADER, WRITING], OPEN],
    [{}, [WRITING, WRITING, { node: { level: 1 } }], OPEN],
  ]);
});

test('a writer is offered a pipeline with a quorum and space, and else is told why not', () => {
  const offerOf = ({ view }: Scene) =>
    chooseWritable(view, { pipelineIds: ['p'], nodeIds: ['a'] })[0]?.containerId ??
    notWritable(view).message.replace(/[.:] .*/, '');
  const failed = {
    id: 'd',
    path: '/d',
    capacityBytes: 0,
    usedBytes: 0,
    freeBytes: 0,
    failure: 'x',
  };
  const diskless = { node: { freeBytes: 0, disks: [failed] } };
  assertDecisions<number | string>(offerOf, [
    [1, [LEADER, WRITING, { node: { freeBytes: 0, liveness: 'silent' } }], OPEN],
    ['no pipeline is open yet', [LEADER, WRITING, FULL], OPEN],
    ['no pipeline is open yet', [LEADER, {}], { ...OPEN, members: 1 }],
    ['writes need 2 running datanodes, and the cluster has 1', [LEADER, DEAD, DEAD], OPEN],
    ['too few datanodes have free space', [LEADER, FULL, { ...diskless, ...LEAVING }], OPEN],
    ['too few datanodes have a working disk with free space', [LEADER, diskless, DEAD], OPEN],
  ]);
});

test('a writer gets the pipelines that it prefers, and not one with far less space', () => {
  const offered = (nodes: Member[], exclude = {}) => {
    const { view } = scene(nodes, { ...OPEN, members: 1, cluster: { replicas: 1 } });
    const second = view.nodes.get('b')!;
    view.createPipeline({ id: 'q', members: [second.row], state: 'open' });
    view.pipelines.setReports(second, [{ id: 'q', isLeader: true }]);
    view.createContainer(view.pipelines.get('q')!);
    view.pipelines.get('p')!.leaderSeenAtMs = NOW_MS;
    return chooseWritable(view, exclude)
      .map(({ pipeline }) => pipeline.id)
      .join('');
  };
  const free = (freeBytes: number): Member => ({ node: { freeBytes } });
  assert.equal(offered([LEADER, free(FREE_BYTES / 10)]), 'pq');
  assert.equal(offered([LEADER, free(FREE_BYTES / 10 - 1)]), 'p');
  assert.equal(offered([WRITING, BARE]), 'q');
  assert.equal(offered([{ ...LEADER, ...LEAVING }, BARE]), 'q');
  assert.equal(offered([LEADER, UNREPORTED]), 'p');
  for (const exclude of [{ containerIds: [1] }, { pipelineIds: ['p'] }, { nodeIds: ['a'] }]) {
    assert.equal(offered([LEADER, BARE], exclude), 'q');
  }
});
