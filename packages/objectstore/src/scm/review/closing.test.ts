import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_SCM_SETTINGS } from '../settings.js';
import { closingOrders, nextState } from './closing.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  DEAD,
  LEAVING,
  type Member,
  NOW_MS,
  type Scene,
  SET,
  SILENT,
  STALE,
  scene,
  shard,
  shards,
  UNREPORTED,
  WRITING,
} from './scene.test-support.js';

const { containerBytes, containerBlocks, minFreeBytes, closeTimeoutMs } = DEFAULT_SCM_SETTINGS;
const OPEN = { state: 'open' } as const;
const openShards = (first: Member = {}) => shards({ ...OPEN, ...first }, OPEN, OPEN);

test('a replicated container closes when a replica is full, corrupt or no longer open', () => {
  const below = { usedBytes: containerBytes - 1, blockCount: containerBlocks - 1 };
  assertDecisions(nextState, [
    ['open', [{ ...OPEN, ...below, ...STALE }], OPEN],
    ['closing', [{ ...OPEN, usedBytes: containerBytes }], OPEN],
    ['closing', [{ ...OPEN, blockCount: containerBlocks }], OPEN],
    ['closing', [{ ...OPEN, ...CORRUPT }], OPEN],
    ['closing', [{ state: 'sealed' }], OPEN],
    ['closed', [OPEN, {}], OPEN],
    ['closed', [OPEN]],
    ['closing', [{ state: 'sealed' }], { state: 'closing' }],
    ['closing', [{ ...BARE, ...DEAD }], { state: 'closing' }],
    ['closed', [BARE], { state: 'closing' }],
  ]);
});

test('a coded container also closes when any shard cannot take a write', () => {
  const open = { ...CODED, ...OPEN };
  const single = { ...open, cluster: { replicas: 1 } };
  const crowded = shard(0, { ...OPEN, more: openShards().slice(1) });
  const emptied = { blockCount: 0, deletionSequence: 1 };
  assertDecisions(nextState, [
    ['open', openShards({ node: { liveness: 'silent', freeBytes: minFreeBytes } }), open],
    ['closing', openShards({ node: { freeBytes: minFreeBytes - 1 } }), open],
    ['closing', openShards({ wholeBytes: containerBytes }), open],
    ['closing', openShards(STALE), open],
    ['closing', openShards(LEAVING), open],
    ['closing', openShards(emptied), open],
    ['open', openShards({ ...emptied, blockCount: 1 }), open],
    ['open', openShards({ ...emptied, commitSequenceId: 0 }), open],
    ['open', openShards({ blockCount: 0 }), open],
    ['open', [crowded], single],
    ['closing', [crowded], open],
    ['closing', [crowded, BARE, BARE], single],
    ['closing', openShards().slice(1), open],
    ['open', [...openShards().slice(1), UNREPORTED], open],
    ['closing', [UNREPORTED], { ...CODED, state: 'closing' }],
    ['closed', [{ ...BARE, ...DEAD }], { ...CODED, state: 'closing' }],
  ]);
});

test('a shard that is being opened is waited for until the timeout of a close', () => {
  const states = [closeTimeoutMs, closeTimeoutMs + 1].map((agoMs) => {
    const holders = scene(openShards().slice(1), { ...CODED, ...OPEN });
    const unopened = new Map([[10, holders.all[0]!.node]]);
    Object.assign(holders.container, { sinceMs: NOW_MS - agoMs, coding: { unopened } });
    return nextState(holders);
  });
  assert.deepEqual(states, ['open', 'closing']);
});

test('writes are ended by the leader of the pipeline, or else by each holder', () => {
  const ordersOf = (holders: Scene) =>
    closingOrders(holders).map(({ node, command }) => `${node.row.id} ${command.kind}`);
  const leader = { ...WRITING, pipeline: { isLeader: true } };
  const former = shard(0, OPEN, { ...SET, firstId: 20 });
  assertDecisions(ordersOf, [
    [['b closePipeline'], [leader, OPEN, { ...OPEN, ...SILENT }], { ...OPEN, members: 3 }],
    [['b closeContainer'], [WRITING, { ...leader, ...BARE }], { state: 'closing', members: 2 }],
    [['a closeContainer'], [leader], { members: 1 }],
    [[], [leader, {}], { members: 1 }],
    [[], [{ ...leader, ...BARE }], { members: 1 }],
    [['a closePipeline'], [leader], { ...CODED, members: 1 }],
    [['b closeShard'], [shard(0, OPEN), former], { ...CODED, ...OPEN }],
    [['a closeShard'], shards(OPEN), { ...CODED, state: 'closing' }],
  ]);
});
