import assert from 'node:assert/strict';
import { test } from 'node:test';
import { policyOf, type Redundancy } from '../../model/redundancy.js';
import { PARSERS } from '../arguments.js';
import { placeShards } from '../placement/shard-placement.js';
import { codedConditionOf } from '../review/health.js';
import { assertDecisions, onDrives, SET, shard } from '../review/scene.test-support.js';
import { checkPolicy, countDisks, writeCodeOf } from './domains.js';

const single = (policy: Redundancy) => ({ cluster: { replicas: 1, policy } });

test('a disk takes shards if it takes writes, is not being emptied, and has the space', () => {
  const unusable = [{ failure: 'EIO' }, { isEmptying: true }, { state: 'read-only' }];
  const counts = [{}, ...unusable, { freeBytes: 99 }].map((disk) =>
    countDisks({ disks: [{ freeBytes: 100, ...disk }] } as never, 100),
  );
  assert.deepEqual(counts, [1, 0, 0, 0, 0]);
});

test('a heartbeat brings the state and the device of each disk', () => {
  const disks = onDrives('X').node?.disks;
  const node = { id: '11111111-0000-0000-0000-000000000000', address: 'a:9854' };
  const lists = ['pipelines', 'replicas', 'removedContainerIds', 'closeContainerIds', 'syncs'];
  const empty = Object.fromEntries([...lists, 'failedSyncs'].map((name) => [name, []]));
  const counts = { bytesWritten: 0, bytesRead: 0 };
  const heartbeat = { node, startId: 's', disks, isFullReport: true, ...empty, ...counts };
  assert.deepEqual(PARSERS.heartbeat(heartbeat).disks, disks);
});

test('new data gets the code that the writable drives hold, or the folders of one (O-95)', () => {
  assertDecisions(
    ({ view }) => policyOf(writeCodeOf(view, undefined)),
    [
      ['rs-3-1', [onDrives('wxyz')], single('rs-3-1')],
      ['rs-2-1', [onDrives('wwyz')], single('rs-3-1')],
      ['rs-3-1', [onDrives('wwww')], single('rs-3-1')],
      ['rs-2-1', [onDrives('wxyZ')], single('rs-3-1')],
      ['replicas', [onDrives('xY')], single('mirror-2')],
      ['replicas', [onDrives('xxY')], single('mirror-2')],
    ],
  );
});

test('full drives do not lower the protection of new data, unless that is allowed (O-53c)', () => {
  const withFull = (drives: string, count: number) => {
    const holder = onDrives(drives);
    for (const disk of holder.node.disks.slice(0, count)) disk.freeBytes = 0;
    return [holder];
  };
  const codesOf = ({ view }) =>
    [true, false]
      .map((allowsLessProtection) => {
        Object.assign(view.settings, { allowsLessProtection });
        return policyOf(writeCodeOf(view, undefined));
      })
      .join();
  assertDecisions(codesOf, [
    ['rs-2-2,mirror-3', withFull('wxyz', 1), single('rs-2-2')],
    ['rs-2-2,replicas', withFull('wxyz', 2), single('rs-2-2')],
    ['rs-2-2,rs-2-2', withFull('wxyZ', 1), single('rs-2-2')],
    ['rs-2-2,rs-2-2', withFull('vwxyz', 1), single('rs-2-2')],
  ]);
});

test('folders count for the choice of a policy (O-95a)', () => {
  assertDecisions(
    ({ view }) => checkPolicy(view, 'rs-3-1') ?? 'accepted',
    [['accepted', [onDrives('wwyz')], single('replicas')]],
  );
});

test('a lost shard is rebuilt only on a drive that has capacity for it', () => {
  const holding = (drives: string) =>
    shard(0, { ...onDrives(drives), diskId: '0', more: [shard(1, { diskId: '1' })] });
  const setting = { ...single('rs-2-1'), layout: SET };
  assertDecisions(
    (holders) => placeShards(holders, SET).targets.length,
    [
      [1, [holding('xyz')], setting],
      [0, [holding('xyy')], setting],
      [1, [holding('xxz')], setting],
      [1, [holding('Xyz')], setting],
      [0, [holding('xyZ')], setting],
    ],
  );
});

test('shards on one drive are lost together (O-95b)', () => {
  const more = [1, 2].map((n) => shard(n, { diskId: `${n}` }));
  const holding = (drives: string) => shard(0, { ...onDrives(drives), diskId: '0', more });
  assertDecisions(
    (holders) => codedConditionOf(holders, SET, []).survives.disks,
    [
      [1, [holding('xyZ')], { layout: SET }],
      [0, [holding('xxz')], { layout: SET }],
      [0, [holding('xxx')], { layout: SET }],
    ],
  );
});
