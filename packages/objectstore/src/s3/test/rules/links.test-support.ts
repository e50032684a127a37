import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { texts } from '../http-client.test-support.js';
import type { TestStore } from '../store.test-support.js';
import { policyOf } from './access.test-support.js';

const DENIED = '403 AccessDenied';
const statement = (Effect: string, bucket: string, more = {}) => ({
  Effect,
  Action: 's3:GetObject',
  Resource: `arn:aws:s3:::${bucket}/*`,
  ...more,
});

export function describeLinks(store: TestStore): void {
  const { alice, bob, anonymous, om } = store;
  const link = (bucket: string, source: { volume: string; bucket: string }) =>
    om.call('createLink', { volume: 's3v', bucket, source, owner: 'bob' });
  const keyWith = (...statements: object[]) =>
    store.createKey({ user: 'carol', policy: policyOf(...statements) });

  describe('bucket links', () => {
    it("give the link's creator nothing, and obey the real bucket's policy (O-58a)", async () => {
      const real = (await store.bucket()).slice(1);
      await link('to-alice', { volume: 's3v', bucket: real });
      await alice.put('/to-alice/k', 'text');
      await alice.expect(200, `GET /${real}/k`);
      const listing = await alice.expect(200, 'GET /to-alice?list-type=2');
      assert.deepEqual(texts(listing.text, 'Name'), ['to-alice']);
      for (const request of ['GET /to-alice/k', 'PUT /to-alice/k', 'DELETE /to-alice']) {
        await bob.expect(DENIED, request);
      }
      const isShown = async (user: typeof bob) =>
        texts((await user.get('/')).text, 'Name').includes('to-alice');
      assert.deepEqual([await isShown(alice), await isShown(bob)], [true, false]);
      const setPolicy = (effect: string) =>
        alice.expect(204, `PUT /${real}?policy`, {
          body: policyOf(statement(effect, real, { Principal: '*' })),
        });
      await setPolicy('Allow');
      await anonymous.expect(200, 'GET /to-alice/k');
      await alice.expect(200, 'GET /to-alice?policyStatus');
      await setPolicy('Deny');
      await alice.expect(DENIED, 'GET /to-alice/k');
      const headers = { 'x-amz-copy-source': '/to-alice/k' };
      await alice.expect(DENIED, `PUT ${await store.bucket()}/copy`, { headers });
      await alice.expect(204, 'DELETE /to-alice');
      assert.equal((await store.client.getBucket(real)).keyCount, 1);
    });

    it('leave the limits and the policy of an access key to the real name', async () => {
      const real = (await store.bucket()).slice(1);
      await link('alias', { volume: 's3v', bucket: real });
      await alice.put(`/${real}/k`, 'text');
      const all = statement('Allow', '*');
      for (const [expected, client] of [
        [DENIED, await store.createKey({ user: 'alice', buckets: ['alias'] })],
        [200, await store.createKey({ user: 'alice', buckets: [real] })],
        [DENIED, await keyWith(statement('Allow', 'alias'))],
        [200, await keyWith(statement('Allow', real))],
        [DENIED, await keyWith(all, statement('Deny', real))],
        [DENIED, await keyWith(all, statement('Deny', 'alias'))],
      ] as const) {
        await client.expect(expected, 'GET /alias/k');
      }
    });

    it('do not take a bucket of another volume for the S3 bucket with its name', async () => {
      const twin = (await store.bucket()).slice(1);
      const real = { volume: 'other', bucket: twin };
      await om.call('createVolume', { volume: 'other', owner: 'alice' });
      await om.call('createBucket', { ...real, owner: 'alice', layout: 'directories' });
      await link('foreign', real);
      await alice.put('/foreign/d/k', 'text');
      await (await keyWith(statement('Allow', twin))).expect(DENIED, 'GET /foreign/d/k');
      await (await keyWith(statement('Allow', 'foreign'))).expect(200, 'GET /foreign/d/k');
      const policy = policyOf(statement('Deny', twin, { Principal: '*' }));
      await om.call('updateBucket', { ...real, set: { policy } });
      await alice.expect(DENIED, 'GET /foreign/d/k');
    });

    it('that lead nowhere are no bucket, and keep their name', async () => {
      await link('itself', { volume: 's3v', bucket: 'itself' });
      await alice.expect('404 NoSuchBucket', 'GET /itself/k');
      await alice.expect('409 BucketAlreadyExists', 'PUT /itself');
      const declared = store.client.admin.declare({ buckets: [{ name: 'itself' }] });
      await assert.rejects(declared, /the link itself exists/);
    });
  });
}
