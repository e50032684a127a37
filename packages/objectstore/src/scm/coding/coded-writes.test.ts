import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Exclusions } from '../../model/blocks.js';
import { isStoreError } from '../../model/errors.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  type Member,
  type Scene,
  type Setting,
  SILENT,
  scene,
  shards,
} from '../review/scene.test-support.js';
import { CodedWrites } from './coded-writes.js';
import { CodingBed } from './coding-bed.test-support.js';

const OPEN = { state: 'open' } as const;
const openShards = (first: Member = {}) => shards({ ...OPEN, ...first }, OPEN, OPEN);
const withReplicas = (replicas: number): Setting => ({
  ...CODED,
  ...OPEN,
  cluster: { replicas, policy: 'rs-2-1' },
});

/** The containers that the writer gets, the state of the first, and how many others were opened. */
const choosing =
  (size: 'small' | 'large', exclude: Exclusions = {}) =>
  ({ view, container }: Scene): string => {
    try {
      const ids = new CodedWrites(view).choose({ size }, exclude).map((one) => one.containerId);
      return `[${ids}] ${container.row.state} +${view.containers.size - 1}`;
    } catch (error) {
      if (isStoreError(error)) return error.reason;
      throw error;
    }
  };

test('a writer gets open shards, and new ones are opened if there are none for it (O-52)', () => {
  assertDecisions(choosing('large'), [
    ['[1] open +0', openShards(), withReplicas(3)],
    ['[] open +1', openShards(CORRUPT), withReplicas(3)],
    ['[] open +2', [...openShards(SILENT), BARE], withReplicas(3)],
    ['[] open +0', openShards(SILENT), withReplicas(3)],
  ]);
  assertDecisions(choosing('large', { containerIds: [1] }), [
    ['[] closing +2', openShards(), withReplicas(3)],
  ]);
  assertDecisions(choosing('large', { pipelineIds: ['p'] }), [
    ['[] open +1', openShards(), withReplicas(3)],
    ['[1] open +0', openShards(), withReplicas(1)],
  ]);
});

test('replicas stand in for a slow node only if they survive as many losses (O-173)', () => {
  const avoidingFirst = (given: Scene): string =>
    choosing('large', { nodeIds: [...given.view.nodes.keys()].slice(0, 1) })(given);
  assertDecisions(avoidingFirst, [
    ['[] open +0', openShards(), withReplicas(3)],
    ['[] open +0', openShards(), withReplicas(2)],
    ['[1] open +0', openShards(), withReplicas(1)],
  ]);
  assertDecisions(choosing('large', { nodeIds: ['another'] }), [
    ['[1] open +0', openShards(), withReplicas(3)],
  ]);
});

test('with a single replica small blocks are coded too, and a writer waits for shards', () => {
  const disk = { id: 'd', path: '/d', capacityBytes: 1e9, usedBytes: 0, freeBytes: 0 };
  assertDecisions(choosing('small'), [
    ['[] open +0', openShards(), withReplicas(3)],
    ['[1] open +0', openShards(), withReplicas(1)],
    ['Unavailable', openShards(CORRUPT), withReplicas(1)],
    ['ClusterFull', [{ ...BARE, node: { disks: [disk, { ...disk, id: 'e' }] } }], withReplicas(1)],
    ['[] open +0', [{ ...BARE, node: { disks: [disk] } }], withReplicas(1)],
  ]);
});

test('containers are opened at most twice in the interval of a heartbeat', () => {
  const { view } = scene([BARE, BARE, BARE], withReplicas(3));
  const writes = new CodedWrites(view);
  const openAfter = (ms: number): number => {
    view.nowMs += ms;
    for (const { row } of view.sets.openCoded) view.closeContainer(row.id);
    writes.maintain();
    return view.sets.openCoded.size;
  };
  assert.deepEqual([0, 499, 1].map(openAfter), [2, 0, 2]);
});

test('a container that is closed before any shard was opened leaves no row', () => {
  const bed = new CodingBed(3, { count: 0 });
  bed.run();
  bed.manager.setRedundancy({ policy: 'rs-2-1' });
  assert.ok(bed.manager.getStatus().containers.total > 0);
  bed.manager.setRedundancy({ policy: 'replicas' });
  bed.run();
  assert.equal(bed.manager.getStatus().containers.total, 0);
});
