import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { texts } from '../http-client.test-support.js';
import type { TestStore } from '../store.test-support.js';
import { policyOf } from './access.test-support.js';

const DENIED = '403 AccessDenied';

export function describeSnapshots(store: TestStore): void {
  const { alice, bob, anonymous } = store;
  /** A bucket whose keys are only in its snapshot `one`. */
  async function emptied(): Promise<string> {
    const path = await store.bucket();
    const keys = ['open/a', 'secret'];
    for (const key of keys) await alice.put(`${path}/${key}`, `text of ${key}`);
    await store.client.snapshots.create(path.slice(1), { name: 'one' });
    for (const key of keys) await alice.expect(204, `DELETE ${path}/${key}`);
    return path;
  }

  describe('bucket snapshots', () => {
    it('are read, listed and copied from, and refuse every change', async () => {
      const path = await emptied();
      const old = `${path}/.snapshot/one/open/a`;
      assert.equal((await alice.expect(200, `GET ${old}`)).text, 'text of open/a');
      await alice.expect(200, `HEAD ${old}`);
      await alice.expect('404 NoSuchKey', `GET ${path}/.snapshot/none/open/a`);
      const list = async (query: string, tag: string) =>
        texts((await alice.expect(200, `GET ${path}?list-type=2${query}`)).text, tag);
      assert.deepEqual(await list('', 'Key'), []);
      assert.deepEqual(await list('&prefix=.snapshot/one/', 'Key'), [
        '.snapshot/one/open/a',
        '.snapshot/one/secret',
      ]);
      assert.deepEqual(await list('&prefix=.snapshot/&delimiter=/', 'Prefix'), [
        '.snapshot/',
        '.snapshot/one/',
      ]);
      for (const request of [
        `PUT ${old}`,
        `DELETE ${old}`,
        `POST ${old}?uploads`,
        `DELETE ${old}?tagging`,
      ]) {
        await alice.expect(DENIED, request);
      }
      await alice.expect('409 BucketNotEmpty', `DELETE ${path}`);
      await alice.expect(200, `PUT ${path}/back`, { headers: { 'x-amz-copy-source': old } });
      await store.client.snapshots.delete(path.slice(1), 'one');
      assert.equal((await alice.expect(200, `GET ${path}/back`)).text, 'text of open/a');
    });

    it('give the rights that the original key has', async () => {
      const path = await emptied();
      await bob.expect(DENIED, `GET ${path}/.snapshot/one/open/a`);
      const Resource = `arn:aws:s3:::${path.slice(1)}/open/*`;
      const body = policyOf({ Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource });
      await alice.expect(204, `PUT ${path}?policy`, { body });
      await anonymous.expect(200, `GET ${path}/.snapshot/one/open/a`);
      await anonymous.expect(DENIED, `GET ${path}/.snapshot/one/secret`);
      await bob.expect(DENIED, `GET ${path}?list-type=2&prefix=.snapshot/one/`);
    });
  });
}
