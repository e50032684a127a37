/** The numbers on the store's page of limits are those of the code. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as code from '../../packages/objectstore/dist/model/redundancy.js';
import * as snapshots from '../../packages/objectstore/dist/model/snapshots.js';
import * as om from '../../packages/objectstore/dist/om/state/limits.js';
import { MAX_PIPELINES_PER_NODE } from '../../packages/objectstore/dist/scm/settings.js';
import { textOf } from './lib/page-steps.mjs';

const LIMITS = {
  "a key's name": om.MAX_KEY_BYTES,
  'a path in a bucket of directories': om.MAX_PATH_BYTES,
  'blocks of a key': om.MAX_BLOCKS_PER_KEY,
  'parts of a multipart upload': om.MAX_PARTS,
  volumes: om.MAX_COUNTS.volumes,
  buckets: om.MAX_COUNTS.buckets,
  'access keys': om.MAX_COUNTS.accessKeys,
  'keys that are open for writing': om.MAX_COUNTS.openKeys,
  'leases of block ids': om.MAX_COUNTS.leases,
  'unfinished multipart uploads': om.MAX_COUNTS.multipartUploads,
  'snapshots of a bucket': snapshots.MAX_SNAPSHOTS_PER_BUCKET,
  'snapshots in the store': snapshots.MAX_SNAPSHOTS,
  webhooks: om.MAX_WEBHOOKS,
  'data pieces of a code': code.MAX_DATA_PIECES,
  'parity pieces of a code': code.MAX_PARITY_PIECES,
  'pipelines of a node': MAX_PIPELINES_PER_NODE,
};

test('the page of limits has the values of the constants', () => {
  const rows = [...textOf('objectstore/limits.md').matchAll(/^\| (.+?) \| (\d+(?:,\d{3})*)/gm)];
  const stated = rows
    .filter(([, what]) => what in LIMITS)
    .map(([, what, number]) => [what, Number(number.replaceAll(',', ''))]);
  assert.deepEqual(Object.fromEntries(stated), LIMITS);
});
