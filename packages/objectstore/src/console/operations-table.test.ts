/** Each call of the console is an operation of S3, and has that operation's keys (S3-72a). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConditionKey } from '../model/access/condition-keys.js';
import { OPERATIONS } from '../model/access/operations.js';
import { bucketPolicy } from '../model/access/policies.test-support.js';
import { startObjectStore } from '../node/embedded.js';
import { logIn } from './session.test-support.js';

const CALLS = [
  ['ListObjects', 'GET store/objects', { prefix: 'p/' }],
  ['GetObject', 'GET store/object', { key: 'k' }],
  ['GetObject', 'POST store/downloads', { key: 'k' }],
  ['GetObject', 'POST store/shares', { key: 'k', seconds: 60 }],
  ['PutObject', 'PUT store/object', { key: 'new' }],
  ['DeleteObject', 'DELETE store/object', { key: 'gone' }],
  ['GetObject', 'POST store/previews', { key: 'k' }],
  ['ListObjects', 'POST store/archives', { names: ['p/'] }],
  ['ListObjects', 'POST store/objects', { action: 'delete', path: 'p/' }],
  ['ListObjectVersions', 'GET store/objects', { prefix: 'p/', deleted: true }],
  ['ListObjectVersions', 'POST store/objects', { action: 'undelete', path: 'p/' }],
  ['DeleteObjects', 'POST store/objects', { action: 'delete', path: 'gone' }],
  ['CopyObject', 'POST store/object', { action: 'restore', key: 'k', versionId: 'null' }],
  [
    'PutObjectTagging',
    'POST store/object',
    { action: 'setTags', key: 'k', tags: [['team', 'red']] },
  ],
  ['PutObjectLegalHold', 'POST store/object', { action: 'setLegalHold', key: 'k', isOn: true }],
  [
    'PutObjectRetention',
    'POST store/object',
    {
      action: 'setRetention',
      key: 'k',
      retention: { mode: 'GOVERNANCE', untilMs: Date.now() + 1.5 * 86_400_000 },
    },
  ],
] as const;

/** The values that those calls have. They have none for any other key of their operations. */
function valuesOf(operation: string, route: string): Partial<Record<ConditionKey, string>> {
  const tags = { 's3:RequestObjectTag/': 'red', 's3:RequestObjectTagKeys': 'team' };
  const own = {
    PutObject: { 's3:if-none-match': '*' },
    CopyObject: { ...tags, 's3:x-amz-copy-source': 'bucket/k' },
    PutObjectTagging: tags,
    PutObjectLegalHold: { 's3:object-lock-legal-hold': 'ON' },
    PutObjectRetention: {
      's3:object-lock-mode': 'GOVERNANCE',
      's3:object-lock-remaining-retention-days': '2',
    },
  };
  return {
    'aws:UserAgent': 'node',
    's3:prefix': 'p/',
    ...(route.startsWith('GET') && { 's3:delimiter': '/' }),
    's3:ExistingObjectTag/': 'red',
    's3:ObjectCreationOperation': 'true',
    ...own[operation],
  };
}

async function statusOf(user, route, fields): Promise<number> {
  const seen =
    /^set/.test(fields.action) &&
    (await user.call('GET store/object', { bucket: 'bucket', key: 'k' })).json.current;
  const { status, json } = await user.call(route, {
    bucket: 'bucket',
    ...fields,
    ...(seen && { revision: seen.revision }),
  });
  return json.failures?.length > 0 ? 403 : status;
}

test('the console obeys an Allow and a Deny by each key, as explain says', async () => {
  await using store = await startObjectStore({ console: { port: 0 } });
  const { client } = store;
  const bucket = 'bucket';
  await client.createBucket(bucket);
  await client.put(bucket, 'k', 'data', { tags: { team: 'red' } });
  await client.updateBucket(bucket, { set: { versioning: 'enabled', objectLock: {} } });
  const bob = await logIn(store, { user: 'bob' });
  for (const [operation, route, fields] of CALLS) {
    const [{ action, keys }] = OPERATIONS[operation];
    const all = { Action: `s3:${action}`, Resource: '*' };
    const others = { ...all, Action: undefined, NotAction: all.Action };
    for (const key of ['aws:UserAgent', ...keys] as const) {
      const value = valuesOf(operation, route)[key];
      if (value === undefined) continue;
      const context = { [key.replace(/\/$/, '/team')]: value };
      const conditional = { ...all, Condition: { StringEquals: context } };
      for (const statements of [[conditional], [all, { ...conditional, Effect: 'Deny' }]]) {
        const policy = bucketPolicy(
          ...statements,
          ...(route === 'POST store/object' ? [others] : []),
        );
        await client.updateBucket(bucket, { set: { policy } });
        const { isAllowed } = await client.admin.explain({
          accessKeyId: bob.key.id,
          action,
          bucket,
          context,
          ...(!action.startsWith('List') && { key: fields.key ?? fields.path }),
        });
        const expected = statements.length === 1 ? [200, true] : [403, false];
        assert.deepEqual(
          [await statusOf(bob, route, fields), isAllowed],
          expected,
          `${operation} ${route} ${key}`,
        );
        await client.delete(bucket, 'new');
      }
    }
  }
});
