import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { bucketPolicy, keyPolicy } from '../../model/access/policies.test-support.js';
import { MemoryRows } from '../state/memory-rows.test-support.js';
import { ACCESS_KEYS, BUCKETS, childKey } from '../state/tables.js';
import { policyQueries } from './policy-flaws.js';

test('the statements of stored policies that can never apply are found (S3-71a)', async () => {
  const Condition = { StringEquals: { 's3:ExistingObjectTag/keep': 'true' } };
  const byTag = { Effect: 'Deny', Action: 's3:DeleteObject', Condition };
  const rows = new MemoryRows();
  const key = { secret: 's', user: 'ann', createdMs: 0 };
  // The first statement allows less than at MinIO, which is worth no lasting warning.
  const policy = keyPolicy({ Action: 's3:*' }, byTag, { Action: 's3:ListBucket' });
  rows.put(ACCESS_KEYS, 'app', { ...key, id: 'app', policy });
  const place = { volume: 's3v', volumeId: 1, name: 'b', id: 2, layout: 'flat' } as const;
  const bucket = { ...place, owner: 'ann', createdMs: 0, metadata: [] };
  rows.put(BUCKETS, childKey(1, 'b'), { ...bucket, policy: bucketPolicy({}, byTag) });
  const { items } = await policyQueries(nodeRuntime()).findPolicyFlaws.run(rows, {});
  assert.deepEqual(
    items.map(({ accessKeyId, bucket, text }) => `${accessKeyId ?? bucket}: ${text.slice(0, 15)}`),
    ['app: the statement 2', 'app: the statement 3', 'b: the statement 2'],
  );
});
