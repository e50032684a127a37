/** Each guard of a deletion by itself. `test/mutants/exceptions.ts` relies on some of these. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { SeededRandom } from 'kontiki/testing';
import type { ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import { Cluster } from '../cluster.js';
import { DEFAULT_SCM_SETTINGS } from '../settings.js';
import { committedRows } from '../state/committed-rows.test-support.js';
import type { ContainerRow } from '../state/rows.js';
import { obstacleToDeletion } from './deletions.js';
import { type Holders, holdersOf } from './holders.js';
import { chooseSurvivors } from './survivors.js';
import { isDeletable } from './tombstones.js';
import { writeOffsOf } from './write-offs.js';

const EMPTY: ReplicaReport = {
  ...{ containerId: 1, state: 'closed', commitSequenceId: 10 },
  ...{ usedBytes: 0, blockCount: 0, deletionSequence: 0 },
};

/** A closed container that should have two replicas, with one node for each report. */
function replicasWith(
  reports: readonly (Partial<ReplicaReport> & { isReplicating?: true; isDead?: true })[],
  change: Partial<ContainerRow> = {},
): Holders {
  const row: ContainerRow = {
    ...{ id: 1, state: 'closed', pipelineId: 'p', memberCount: 2 },
    ...{ droppedDeletion: 0, lastDeletion: 0, pendingBlocks: 0, ...change },
  };
  const cluster = new Cluster(
    {
      cluster: { replicas: 2, nextContainerId: 2, nextLocalId: 1 },
      ...{ nodes: [], removed: [], pipelines: [], containers: [row], tombstones: [] },
    },
    {
      ...{ settings: DEFAULT_SCM_SETTINGS, random: new SeededRandom(1), logger: NULL_LOGGER },
      ...{ wallTimeMs: () => 0, database: committedRows(), count: () => undefined },
    },
  );
  for (const [n, { isReplicating, isDead = false, ...report }] of reports.entries()) {
    const ref = { id: `${n}`, address: `n${n}:1` };
    const node = cluster.createNode({ ...ref, service: 'inService', isDead });
    node.hasReported = true;
    node.replicas.set({ ...EMPTY, ...report });
    if (isReplicating) cluster.copies.set(node, 1, 0);
  }
  return holdersOf(cluster, cluster.containers.get(1)!);
}

test('an empty container stays while its replicas may not show all its blocks (O-11)', () => {
  const obstacleOf = (...args: Parameters<typeof replicasWith>) =>
    obstacleToDeletion(replicasWith(...args));
  assert.equal(obstacleOf([{}, {}]), undefined);
  assert.equal(obstacleOf([{}, { blockCount: 1 }]), 'has-blocks');
  assert.equal(obstacleOf([{ state: 'sealed' }], { state: 'closing' }), 'open');
  assert.equal(obstacleOf([{}, { state: 'open' }]), 'open');
  assert.equal(obstacleOf([{}, {}, { isDead: true }]), 'node-away');
  assert.equal(obstacleOf([{}, {}], { needsAudit: true }), 'unproven');
  assert.equal(obstacleOf([{}, { isReplicating: true }]), 'changing');
  assert.equal(obstacleOf([{}, {}], { forced: { commitSequenceIds: [10] } }), 'unproven');
  assert.equal(obstacleOf([{ isCorrupt: true }]), 'unproven');
});

test('no replicas are chosen to stay during a repair, or if too few are intact (O-10)', () => {
  const corrupt = { isCorrupt: true };
  const { holders = [] } = chooseSurvivors(replicasWith([{}, corrupt, {}])) ?? {};
  assert.deepEqual(
    holders.map(({ node }) => node.row.id),
    ['0', '2'],
  );
  assert.equal(chooseSurvivors(replicasWith([{}, {}, { isReplicating: true }])), undefined);
  assert.equal(chooseSurvivors(replicasWith([{}, corrupt, corrupt])), undefined);
  const closing = replicasWith(Array(3).fill({ state: 'sealed' }), { state: 'closing' });
  assert.equal(chooseSurvivors(closing), undefined);
  assert.equal(chooseSurvivors(replicasWith([{}, {}])), undefined);
});

test('a tombstone covers no replica with blocks that were committed after it (O-11c)', () => {
  const tombstone = { id: 1, commitSequenceId: 10 };
  assert.equal(isDeletable(tombstone, { ...EMPTY, blockCount: 1 }), true);
  assert.equal(isDeletable(tombstone, { ...EMPTY, commitSequenceId: 11 }), true);
  assert.equal(isDeletable(tombstone, { ...EMPTY, blockCount: 1, commitSequenceId: 11 }), false);
});

test('an absent replica without a container is written off if a tombstone covers it (O-4a)', () => {
  const tombstones = new Map([[1, { id: 1, origin: 'p', commitSequenceId: 10 }]]);
  const idsOf = (change: Partial<ReplicaReport>, isFrozen = false) =>
    writeOffsOf({ tombstones, containers: new Map(), row: { isFrozen } } as unknown as Cluster, [
      { ...EMPTY, origin: 'p', blockCount: 1, ...change },
    ]).map((command) => command.kind === 'writeOffContainer' && command.containerId);
  assert.deepEqual(idsOf({}), [1]);
  const shard = { ownerId: 1, firstId: 5, k: 2, m: 1 };
  assert.deepEqual(idsOf({ containerId: 6, shard }), [6]);
  assert.deepEqual(idsOf({ containerId: 2 }), []);
  assert.deepEqual(idsOf({ origin: 'another' }), []);
  assert.deepEqual(idsOf({ commitSequenceId: 11 }), []);
  assert.deepEqual(idsOf({}, true), []);
});
