import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inlineOf } from '../model/inline.js';
import { type KeyCommit, MAX_GROUP_KEYS } from '../rpc/api/om-api.js';
import { omDefinition } from './definition.js';
import { allBlocks, newBucket, refused, stillOm, written } from './fixture.test-support.js';
import { type LocalOm, localOm } from './local-om.test-support.js';
import { SITE_ROLE } from './state/site-tables.js';

const EMPTY = { size: 0, blocks: [] };

async function outcomesOf(om: LocalOm, keys: readonly KeyCommit[]): Promise<string[]> {
  const { results } = await om.call('commitKeys', { keys });
  return results.map((result) => ('error' in result ? result.error.reason : result.etag));
}

test('each key of a group sees those before it in the list (O-38)', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled' });
  const key = { ...bucket.ref, key: 'key', owner: 'ann', data: EMPTY };
  const outcomes = await outcomesOf(om, [
    { ...key, etag: 'first', conditions: { ifNoneMatch: ['*'] } },
    { ...key, etag: 'second', conditions: { ifNoneMatch: ['*'] } },
    { ...key, etag: 'third', conditions: { ifMatch: ['first'] } },
  ]);
  assert.deepEqual(outcomes, ['first', 'PreconditionFailed', 'third']);
  assert.deepEqual(
    (await bucket.versions()).map(({ etag }) => etag),
    ['third', 'first'],
  );
});

test('a refusal undoes only its own key, and frees only its own block (O-38)', async () => {
  await using om = await stillOm({ deletionGraceMs: 1 });
  const bucket = await newBucket(om, 'directories', { quota: { bytes: 25 } });
  const keys: KeyCommit[] = [];
  for (const [key, length] of Object.entries({ a: 10, 'folder/b': 20, c: 10 })) {
    keys.push({ ...bucket.ref, key, owner: 'ann', etag: key, data: await written(om, length) });
  }
  const [a, b, c] = keys.map(({ data }) => data.blocks[0]!.localId);
  assert.deepEqual(await outcomesOf(om, keys), ['a', 'QuotaExceeded', 'c']);
  assert.deepEqual(await bucket.keys(), ['a', 'c']);
  assert.deepEqual(await bucket.usage(), [2, 20]);
  om.advance(1000);
  await om.maintain();
  assert.deepEqual(
    om.scm.deleted.map(({ localId }) => localId),
    [b],
  );
  assert.deepEqual(new Set((await allBlocks(om)).map(({ localId }) => localId)), new Set([a, c]));
});

test('a store that has become read-only frees the blocks of a refused group', async () => {
  await using om = await stillOm({ deletionGraceMs: 1 });
  const bucket = await newBucket(om);
  const key = { ...bucket.ref, key: 'late', owner: 'ann', etag: '', data: await written(om, 10) };
  await om.database.write((tx) => tx.put(SITE_ROLE, '', 'retired'));
  await refused(outcomesOf(om, [key]), 'AccessDenied');
  om.advance(1000);
  await om.maintain();
  assert.deepEqual(
    om.scm.deleted.map(({ localId }) => localId),
    [key.data.blocks[0]!.localId],
  );
});

test('a malformed key fails alone (O-38a)', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  const key = { ...bucket.ref, key: 'stored', etag: 'stored', owner: 'ann', data: EMPTY };
  const malformed = [null as unknown as KeyCommit, { ...key, data: { size: 1, blocks: [] } }];
  const outcomes = await outcomesOf(om, [...malformed, key]);
  assert.deepEqual(outcomes, ['InvalidArgument', 'InvalidArgument', 'stored']);
  assert.deepEqual(await bucket.keys(), ['stored']);
});

test('the leader logs a refusal in place of the bytes or the secret (O-38a)', async () => {
  await using om = await stillOm();
  const { scm, database } = om;
  const { commitKeys } = omDefinition({ scm }).commands;
  const key = { volume: 's3v', bucket: 'bucket', key: 'key', owner: 'ann', data: EMPTY };
  const keys: KeyCommit[] = [
    { ...key, data: { size: 1, blocks: [], inline: inlineOf(Buffer.from('x')) } },
    { ...key, cipher: { kind: 'store', key: 'without a master key' } },
    key,
  ];
  const logged = commitKeys.conceal!(commitKeys.parse({ keys }), database).keys;
  assert.deepEqual(logged.slice(0, 2).map(Object.keys), [['error'], ['error']]);
  assert.deepEqual(logged[2], key);
});

test('a group is refused whole if it is too long, or while an upgrade lasts', async () => {
  await using om = await stillOm();
  await refused(outcomesOf(om, Array(MAX_GROUP_KEYS + 1).fill({})), 'InvalidArgument');
  await using upgrading = await localOm({ level: () => 4 });
  await refused(outcomesOf(upgrading, []), 'NotSupported');
});
