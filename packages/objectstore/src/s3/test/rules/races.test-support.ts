/** A change that comes between the lookup of a write and its commit. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { OmClient } from '../../../rpc/api/om-api.js';
import { texts } from '../http-client.test-support.js';
import { type TestStore, x } from '../store.test-support.js';

const SSE = 'x-amz-server-side-encryption';

export function describeRaces(store: TestStore): void {
  const { alice } = store;
  /** A gateway that runs `change` just before its first commit. */
  function racing(change: () => Promise<unknown>) {
    let isDone = false;
    const om: OmClient = {
      async call(method, args) {
        if (!isDone && /^(commitKey|copyKey|createUpload)/.test(method)) {
          isDone = true;
          await change();
        }
        return await store.om.call(method, args);
      },
    };
    return store.gateway({ om });
  }

  describe('races', () => {
    it('S3-35a: a copy onto itself brings back no tag that was removed meanwhile', async () => {
      const b = await store.bucket();
      // The second copy moves the bytes.
      for (const change of [{ 'x-amz-metadata-directive': 'REPLACE' }, { [SSE]: 'AES256' }]) {
        await alice.put(`${b}/k`, 'data', { 'x-amz-tagging': 'public=yes' });
        await using gateway = await racing(() => alice.expect(204, `DELETE ${b}/k?tagging`));
        await gateway.client.put(`${b}/k`, '', { 'x-amz-copy-source': `${b}/k`, ...change });
        assert.deepEqual(texts((await alice.get(`${b}/k?tagging`)).text, 'Key'), []);
      }
    });

    it('S3-79a: a write that a default encryption overtakes can be repeated', async () => {
      const rule = x('Rule', x('ApplyServerSideEncryptionByDefault', x('SSEAlgorithm', 'AES256')));
      const document = x('ServerSideEncryptionConfiguration', rule);
      for (const isCopy of [false, true]) {
        const b = await store.bucket();
        await alice.put(`${b}/source`, 'data');
        await using gateway = await racing(() => alice.put(`${b}?encryption`, document));
        const request = isCopy
          ? { headers: { 'x-amz-copy-source': `${b}/source` } }
          : { body: 'data' };
        await gateway.client.expect('503 SlowDown', `PUT ${b}/k`, request);
        const { headers } = await gateway.client.expect(200, `PUT ${b}/k`, request);
        assert.equal(headers[SSE], 'AES256');
      }
    });
  });
}
