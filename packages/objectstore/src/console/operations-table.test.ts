/** Each call of the console is an operation of S3, and has that operation's keys (S3-72a). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConditionKey } from '../model/access/condition-keys.js';
import { OPERATIONS } from '../model/access/operations.js';
import { bucketPolicy } from '../model/access/policies.test-support.js';
import { startObjectStore } from '../node/embedded.js';
import { logIn } from './session.test-support.js';

const CALLS = [
  ['ListObjects', 'GET store/objects', { prefix: 'p' }],
  ['GetObject', 'GET store/object', { key: 'k' }],
  ['GetObject', 'POST store/downloads', { key: 'k' }],
  ['GetObject', 'POST store/shares', { key: 'k', seconds: 60 }],
  ['PutObject', 'PUT store/object', { key: 'new' }],
  ['DeleteObject', 'DELETE store/object', { key: 'gone' }],
] as const;

/** The values that those calls have. They have none for any other key of their operations. */
const VALUES: Partial<Record<ConditionKey, string>> = {
  'aws:UserAgent': 'node',
  's3:prefix': 'p',
  's3:delimiter': '/',
  's3:ExistingObjectTag/': 'red',
  's3:ObjectCreationOperation': 'true',
  's3:if-none-match': '*',
};

test('the console obeys an Allow and a Deny by each key, as explain says', async () => {
  await using store = await startObjectStore({ console: { port: 0 } });
  const { client } = store;
  const bucket = 'bucket';
  await client.createBucket(bucket);
  await client.put(bucket, 'k', 'data', { tags: { team: 'red' } });
  const bob = await logIn(store, { user: 'bob' });
  for (const [operation, route, fields] of CALLS) {
    const [{ action, keys }] = OPERATIONS[operation];
    for (const key of ['aws:UserAgent', ...keys] as const) {
      const value = VALUES[key];
      if (value === undefined) continue;
      const context = { [key.replace(/\/$/, '/team')]: value };
      const all = { Action: `s3:${action}`, Resource: '*' };
      const conditional = { ...all, Condition: { StringEquals: context } };
      for (const statements of [[conditional], [all, { ...conditional, Effect: 'Deny' }]]) {
        await client.updateBucket(bucket, { set: { policy: bucketPolicy(...statements) } });
        const question = { accessKeyId: bob.key.id, action, bucket, context };
        const { isAllowed } = await client.admin.explain({
          ...question,
          ...('key' in fields && { key: fields.key }),
        });
        const status = await bob.statusOf(route, { bucket, ...fields });
        const expected = statements.length === 1 ? [200, true] : [403, false];
        assert.deepEqual([status, isAllowed], expected, `${route} ${key}`);
        await client.delete(bucket, 'new');
      }
    }
  }
});
