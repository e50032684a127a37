import assert from 'node:assert/strict';
import { test } from 'node:test';
import { boundByMetadata } from '../../client/status/losses.js';
import type { ClusterStatus } from '../../client/status/status.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import { promiseLines, redundancyLines } from './redundancy-text.js';

const node = { id: 'a', address: 'a:1' };
const group = { members: [node] };

/** A single node whose disks are on these devices. Without `copies` it runs 0.2.0. */
function statusWith(devices: string, disks: number, copies?: number): ClusterStatus {
  const metadata = copies === undefined ? {} : { metadata: { paths: [], devices: copies } };
  const reports = [...devices].map((device, n) => ({ id: `${n}`, path: `/${n}`, device }));
  const storage: StorageStatus = {
    replicas: 1,
    nodes: [{ ...node, service: 'inService', health: 'healthy', disks: reports }],
    redundancy: { policy: 'rs-2-2', domain: 'disk', survives: { nodes: 0, disks } },
  } as never;
  const bound = boundByMetadata(storage, [group, group], [{ node, ...metadata }]);
  return { om: group, scm: group, storage: bound, nodes: [{ ...node, ...metadata }] } as never;
}

test('status promises no more drives than the shards and the metadata survive (O-95b)', () => {
  const all = [statusWith('wxyz', 2, 3), statusWith('wxyz', 2, 2), statusWith('wxyz', 2)];
  assert.deepEqual(
    [...all, statusWith('wwyz', 1, 3)].map((status) => redundancyLines(status).at(-1)),
    [
      'Right now any 2 drives may fail without a loss of data. The metadata is on 3 drives of a:1.',
      'Right now any one drive may fail without a loss of data. ' +
        'The metadata is on 2 drives of a:1.',
      'Right now the failure of a single drive can lose data. The metadata is on 1 drive of a:1.',
      'Right now any one drive may fail without a loss of data. Folders on one drive fail ' +
        'together, and count once: /0, /1 of a:1. The metadata is on 3 drives of a:1.',
    ],
  );
});

test('a policy that is chosen for folders on one drive promises nothing', () => {
  const claimOf = (devices: string) => promiseLines('mirror-3', statusWith(devices, 0))[0] ?? '';
  assert.match(claimOf('xyz'), / survives the loss of any 2 drives\.$/);
  assert.match(claimOf('xxx'), / can be lost with a single drive\.$/);
});

test('status says when it cannot tell which drives lie below a disk', () => {
  const status = statusWith('wxyz', 2, 3);
  status.storage.nodes[0].disks[1].isDeviceUnknown = true;
  for (const lines of [redundancyLines(status), promiseLines('rs-2-2', status)]) {
    assert.match(lines.join(' '), /That is not certain: the drives below \/1 are unknown/);
  }
});
