import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DiskReport } from '../../rpc/api/heartbeat-api.js';
import { review } from '../review/container-review.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  DEAD,
  FREE_BYTES,
  LEAVING,
  type Member,
  onDrives,
  PAUSED,
  type Scene,
  SET,
  SILENT,
  STALE,
  shard,
  shards,
  UNREPORTED,
} from '../review/scene.test-support.js';
import { describeCoding } from './coding-status.js';
import { listContainers, statusOf } from './status.js';

const FULL: Member = { node: { freeBytes: 0 } };
const DISK = { id: 'd', path: '/d', capacityBytes: 2e9, usedBytes: 0, freeBytes: FREE_BYTES };
const withDisks = (...changes: Partial<DiskReport>[]): Member => ({
  node: { disks: changes.map((change, n) => ({ ...DISK, id: `${n}`, ...change })) },
});

/** The code of each finding, with the values of its fields. */
function findingsOf({ view }: Scene): string[] {
  for (let id = view.reviews.next(); id !== undefined; id = view.reviews.next()) review(view, id);
  review(view, 1);
  return statusOf(view).findings.map(({ code, fields = {} }) =>
    [code, ...Object.values(fields)].join(' '),
  );
}

test('each state of the data has its finding', () => {
  const coded = { ...CODED, cluster: { policy: 'rs-2-1' } } as const;
  const crowded = [shard(0, { more: [shard(1, { diskId: 'e' })] }), shard(2), BARE];
  assertDecisions(findingsOf, [
    [[], [{}, {}, {}]],
    [['NoReplica 1'], [BARE, BARE, BARE]],
    [['ReplicasCorrupt 1'], [CORRUPT, CORRUPT, CORRUPT]],
    [['ReplicasLacking 1'], [{}, {}, BARE]],
    [['AuditPending 1'], [{}, {}, {}], { needsAudit: true }],
    [[], shards(), coded],
    [['TooFewShards 1'], [shard(0), BARE, BARE], coded],
    [['ShardsCorrupt 1'], shards(CORRUPT, CORRUPT), coded],
    [['ShardsLacking 1'], shards(CORRUPT), coded],
    [['ShardsCrowded 1'], crowded, coded],
  ]);
});

test('files that the node may not use get advice on their owner, and none to repair', () => {
  const failureParts = { problem: 'EACCES', next: 'Run chown' };
  const denied = { ...CORRUPT, ...withDisks({ state: 'read-only', failureParts }) };
  const adviceOf = (scene: Scene) => {
    findingsOf(scene);
    const { findings } = statusOf(scene.view);
    const wanted = findings.filter(({ code }) => /Corrupt|ReadOnly/.test(`${code}`));
    return wanted.map(({ code, next }) => `${code}: ${next?.split(' ', 2).join(' ')}`).sort();
  };
  assertDecisions(adviceOf, [
    [['ReplicasCorrupt: First bring'], [CORRUPT, CORRUPT, CORRUPT]],
    [
      ['DiskReadOnly: Run chown.', 'ReplicasCorrupt: First correct'],
      [denied, CORRUPT, CORRUPT],
    ],
  ]);
});

test('a cluster that cannot give what its settings ask for says what it lacks', () => {
  const zoned = (zone: string) => ({ row: { zone } });
  const single = (policy: 'replicas' | 'rs-2-1' | 'rs-4-1', isFrozen = false) => ({
    cluster: { replicas: 1, policy, ...(isFrozen && { isFrozen: true as const }) },
  });
  assertDecisions(findingsOf, [
    [
      ['ClusterFull', 'NodeFull b:1', 'NodeFull c:1'],
      [{}, FULL, FULL],
    ],
    [['NodeFull c:1'], [{}, {}, FULL]],
    [
      ['TooFewWritableNodes 2 1', 'NodeSilent b:1 false', 'NodeSilent c:1 false'],
      [{}, SILENT, SILENT],
    ],
    [
      ['ReplicasLacking 1', 'FewerNodesThanReplicas 3 2'],
      [{}, {}],
    ],
    [['SingleReplica'], [{}, BARE, BARE], single('replicas')],
    [[], [{}, BARE], single('replicas')],
    [['NotCodedYet false'], [{}, BARE, BARE], single('rs-2-1')],
    [['NotCodedYet true'], [{}, BARE, BARE], single('rs-2-1', true)],
    [['ReplicasCorrupt 1'], [CORRUPT, BARE, BARE], single('rs-2-1')],
    [['PolicyUnmet rs-4-1 5 3 rs-2-1'], [{}, BARE, BARE], single('rs-4-1')],
    [['PolicyUnmet rs-2-1 3 2 mirror-2'], [withDisks({}, {})], single('rs-2-1')],
    [['PolicyUnmet rs-2-1 3 1'], [{}], single('rs-2-1')],
    [['ZoneMissing b:1 2'], [zoned('x'), {}, {}]],
  ]);
});

test('each state of a node or a disk has its finding', () => {
  const beside = (member: Member) => [{}, {}, {}, { ...member, ...BARE }];
  const emptying = (containersLeft: number) => ({ isEmptying: true, containersLeft });
  assertDecisions(findingsOf, [
    [['NodeNotReported d:1'], beside(UNREPORTED)],
    [['NodeDecommissioned d:1'], beside({ row: { service: 'decommissioned' } })],
    [['NodeDecommissioning d:1 1'], beside({ ...LEAVING, copies: 1 })],
    [['NodeInMaintenance d:1 1000000000'], beside({ ...PAUSED, ...DEAD })],
    [['NodeInMaintenance d:1 1000000000', 'NodeFull d:1'], beside({ ...PAUSED, ...FULL })],
    [['DiskFailed d:1 /d failing'], beside(withDisks({ ...emptying(2), failure: 'x' }))],
    [['DiskFailed d:1 /d hung'], beside(withDisks({ state: 'hung', failure: 'x' }))],
    [['DiskFull d:1 /1'], beside(withDisks({}, { path: '/1', freeBytes: 0 }))],
    [['DiskSlow d:1 /d'], beside(withDisks({ state: 'slow' }))],
    [['DiskReadOnly d:1 /0'], beside(onDrives('X'))],
    [['TooFewWorkingDisks', 'DiskReadOnly a:1 /0'], [onDrives('X')], { cluster: { replicas: 1 } }],
    [['DiskEmptied d:1 /d'], beside(withDisks({ ...emptying(0), failure: 'x' }))],
    [['DiskEmptying d:1 /d 2 false'], beside(withDisks({ ...emptying(2), keepsData: true }))],
    [['DiskEmptyingHasOrphans d:1 /d'], beside(withDisks({ ...emptying(0), keepsData: true }))],
    [['UnknownContainers d:1 1 1'], beside({ node: { foreign: new Set([7]) } })],
  ]);
});

test('the finding for a full node names its disks', () => {
  const textOf = ({ view }: Scene) =>
    statusOf(view).findings.find((one) => one.code === 'NodeFull')?.what;
  const full = {
    node: { ...withDisks(...[0, 1, 2, 3, 4].map((n) => ({ path: `/${n}` }))).node, freeBytes: 0 },
  };
  const what = 'a:1 is full: there is no space for new data on /0, /1, /2, /3 and 1 other disk';
  assertDecisions(textOf, [[what, [full, {}, {}]]]);
});

test('only a dead node whose data the others have is offered for removal (O-96)', () => {
  const offersRemoval = (holders: Scene) => {
    findingsOf(holders);
    return statusOf(holders.view).findings.some(({ next }) => /remove|replicas \d/.test(next));
  };
  assertDecisions(offersRemoval, [
    [true, [{}, {}, DEAD]],
    [false, [{}, {}, STALE]],
    [false, [{}, {}, { ...PAUSED, ...DEAD }]],
    [false, [{}, {}, DEAD], { needsAudit: true }],
    [false, [BARE, BARE, DEAD]],
    [false, [CORRUPT, CORRUPT, DEAD]],
    [false, [DEAD], { cluster: { replicas: 1 } }],
    [true, shards(DEAD), CODED],
    [false, shards(DEAD, DEAD), CODED],
  ]);
});

test('a drive is offered for a swap only when the data survives without it (O-96)', () => {
  const offersSwap = (holders: Scene) => {
    findingsOf(holders);
    return statusOf(holders.view).findings.some(({ next }) => /swap it/.test(next));
  };
  const more = [1, 2].map((n) => shard(n, { diskId: `${n}` }));
  const holding = (drives: string) => shard(0, { ...onDrives(drives), diskId: '0', more });
  const setting = { ...CODED, cluster: { replicas: 1, policy: 'rs-2-1' } } as const;
  const failed = { ...BARE, ...withDisks({ failure: 'x' }) };
  assertDecisions(offersSwap, [
    [true, [holding('xyZ')], setting],
    [false, [holding('xYZ')], setting],
    [true, [failed, {}, {}]],
    [false, [failed, BARE, BARE]],
  ]);
});

test('a copy for which no node has the space is named', () => {
  const small = (freeBytes: number): Member => ({ ...BARE, node: { freeBytes } });
  const large = { usedBytes: 5e8, wholeBytes: 1e9 };
  const isNamed = (holders: Scene) => findingsOf(holders).some((one) => /^CopyLacks/.test(one));
  const leaving = { ...large, ...LEAVING };
  assertDecisions(isNamed, [
    [true, [large, large, leaving, small(4e8)]],
    [false, [large, large, leaving, small(4e8), small(2e9)]],
    [false, [large, large, { ...large, ...CORRUPT }, small(4e8)]],
    [false, [large, large]],
    [true, [...shards(large, large, leaving), small(4e8)], CODED],
    [false, [...shards(large, large, leaving), small(2e9)], CODED],
  ]);
});

test('a copy is reported from its second failure, while the container needs it', () => {
  const failing = (count: number): Member => ({
    ...BARE,
    node: { replicationFailures: new Map([[1, { count, retryAtMs: 0, message: 'x' }]]) },
  });
  const isReported = (holders: Scene) => findingsOf(holders).includes('CopyFailed a:1 1');
  assertDecisions(isReported, [
    [true, [failing(2), {}, {}]],
    [false, [failing(1), {}, {}]],
    [false, [failing(2), {}, {}, {}]],
    [false, [failing(2), CORRUPT, CORRUPT]],
  ]);
});

test('a container is described with the policy, the shards and the plan that it has', () => {
  assertDecisions<object | undefined>(
    ({ row }) => describeCoding(row),
    [
      [undefined, []],
      [{ policy: 'replicas' }, [], { policy: 'replicas' }],
      [{ layout: SET }, [], CODED],
      [{ becoming: 'rs-2-1' }, [], { plan: SET }],
    ],
  );
  const listed = ({ view }: Scene) => {
    const [{ pipelineId, usedBytes, replicas, shards: parts } = assert.fail()] = listContainers(
      view,
      { limit: 1 },
    ).items;
    return [pipelineId, usedBytes, replicas.map(({ isAlive }) => isAlive), parts?.length];
  };
  assertDecisions(listed, [
    [
      ['p', 100, [true, true, false, false], undefined],
      [{}, SILENT, STALE, DEAD],
      { state: 'open' },
    ],
    [[undefined, 100, [true], undefined], [{}]],
    [[undefined, 100, [], 3], shards(), { ...CODED, state: 'open' }],
  ]);
});
