import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { digest, texts } from '../http-client.test-support.js';
import { type TestStore, x } from '../store.test-support.js';
import { policyOf } from './access.test-support.js';
import { customerKey } from './protection.test-support.js';

const SSE = 'x-amz-server-side-encryption';
const KEY_ID = `${SSE}-aws-kms-key-id`;
const BUCKET_KEY = `${SSE}-bucket-key-enabled`;
const CONTEXT = `${SSE}-context`;
const KMS = { [SSE]: 'aws:kms' };

const shown = ({ headers }: { headers: Record<string, unknown> }): string =>
  [SSE, KEY_ID, BUCKET_KEY].flatMap((name) => headers[name] ?? []).join(' ');

function defaultOf(algorithm: string, keyId: string, hasBucketKey: boolean): string {
  const id = keyId && x('KMSMasterKeyID', keyId);
  const rule = x('ApplyServerSideEncryptionByDefault', x('SSEAlgorithm', algorithm), id);
  return x('Rule', rule, x('BucketKeyEnabled', hasBucketKey));
}

export function describeKms(store: TestStore): void {
  const { alice, client } = store;
  const nameOfKey = async () => (await store.om.call('prepareEncryption', {})).keyNames![0]!;
  const head = async (path: string) => shown(await alice.expect(200, `HEAD ${path}`));

  describe('SSE-KMS', () => {
    it('S3-85: takes the master key by any spelling of its name, and no other key', async () => {
      const [b, name] = [await store.bucket(), await nameOfKey()];
      for (const id of [
        undefined,
        name,
        `arn:aws:kms:${name}`,
        `arn:aws:kms:eu-1:12:key/${name}`,
      ]) {
        const expected = `aws:kms ${id ?? `arn:aws:kms:${name}`}`;
        const written = await alice.put(`${b}/k`, 'data', { ...KMS, ...(id && { [KEY_ID]: id }) });
        const read = await alice.get(`${b}/k`);
        assert.deepEqual([shown(written), shown(read), read.text], [expected, expected, 'data']);
      }
      assert.equal((await client.head(b.slice(1), 'k'))?.encryption, 'store');
      const other = { headers: { ...KMS, [KEY_ID]: 'other' } };
      await alice.expect('400 KMS.NotFoundException', `PUT ${b}/k`, other);
      const body = x('ServerSideEncryptionConfiguration', defaultOf('aws:kms', 'other', false));
      await alice.expect('400 KMS.NotFoundException', `PUT ${b}?encryption`, { body });
      await alice.expect('400 InvalidArgument', `GET ${b}/k`, other);
      const context = btoa('{"a":"b"}');
      const { headers } = await alice.put(`${b}/k`, '', { ...KMS, [CONTEXT]: context });
      assert.equal(headers[CONTEXT], context);
    });

    it('S3-85: an upload and a copy are shown as they were asked for', async () => {
      const [b, name] = [await store.bucket(), await nameOfKey()];
      const headers = { ...KMS, [KEY_ID]: name, [BUCKET_KEY]: 'true' };
      const started = await alice.expect(200, `POST ${b}/k?uploads`, { headers });
      const upload = `${b}/k?uploadId=${texts(started.text, 'UploadId')[0]}`;
      const part = await alice.put(`${upload}&partNumber=1`, 'data');
      const listed = x('Part', x('PartNumber', 1), x('ETag', digest('md5', 'data')));
      const body = x('CompleteMultipartUpload', listed);
      const completed = await alice.expect(200, `POST ${upload}`, { body });
      const kms = `aws:kms ${name} true`;
      assert.deepEqual([started, part, completed].map(shown), [kms, kms, kms]);
      for (const [asked, expected] of [
        [{ [SSE]: 'AES256' }, 'AES256'],
        [headers, kms],
      ] as const) {
        await alice.put(`${b}/k`, '', { ...asked, 'x-amz-copy-source': `${b}/k` });
        assert.deepEqual(
          [await head(`${b}/k`), (await alice.get(`${b}/k`)).text],
          [expected, 'data'],
        );
      }
    });

    it("S3-85: a bucket's default is read back as it was put, and applies", async () => {
      const [b, name] = [await store.bucket(), await nameOfKey()];
      for (const [rule, expected] of [
        [defaultOf('AES256', '', true), 'AES256'],
        [defaultOf('aws:kms', '', false), `aws:kms arn:aws:kms:${name}`],
        [defaultOf('AES256', '', false), 'AES256'],
        [defaultOf('aws:kms', name, true), `aws:kms ${name} true`],
      ] as const) {
        await alice.put(`${b}?encryption`, x('ServerSideEncryptionConfiguration', rule));
        assert.equal(/<Rule>.*<\/Rule>/.exec((await alice.get(`${b}?encryption`)).text)?.[0], rule);
        await alice.put(`${b}/k`, 'data');
        await alice.put(`${b}/k`, '', { 'x-amz-copy-source': `${b}/k` });
        assert.equal(await head(`${b}/k`), expected);
      }
      await alice.expect(204, `DELETE ${b}?encryption`);
      assert.equal((await client.getBucket(b.slice(1))).encryptionRule, undefined);
    });

    it('S3-85: refuses contradicting headers, after what a policy denies', async () => {
      const b = await store.bucket();
      const id = { [KEY_ID]: await nameOfKey() };
      for (const headers of [
        id,
        { ...id, [SSE]: 'AES256' },
        { ...id, ...customerKey() },
        { ...KMS, ...customerKey() },
        { [SSE]: 'AES256', [CONTEXT]: btoa('{}') },
        { ...KMS, [CONTEXT]: btoa('["a"]') },
        { ...KMS, [BUCKET_KEY]: 'perhaps' },
        { [SSE]: 'aws:kmsx' },
      ]) {
        await alice.expect('400 InvalidArgument', `PUT ${b}/k`, { headers });
        await alice.expect('400 InvalidArgument', `POST ${b}/k?uploads`, { headers });
      }
      const policy = policyOf({
        Effect: 'Deny',
        Principal: '*',
        Action: 's3:PutObject',
        Resource: `arn:aws:s3:::${b.slice(1)}/*`,
        Condition: { StringNotEquals: { [`s3:${SSE}`]: 'AES256' } },
      });
      await alice.expect(204, `PUT ${b}?policy`, { body: policy });
      await alice.expect('403 AccessDenied', `PUT ${b}/k`, {
        headers: { ...KMS, [KEY_ID]: 'any' },
      });
    });

    it('S3-86: a gateway that encrypts automatically leaves no write unencrypted', async () => {
      const [b, name] = [await store.bucket(), await nameOfKey()];
      await alice.put(`${b}/plain`, 'data');
      await using gateway = await store.gateway({ autoEncrypt: true });
      await gateway.client.put(`${b}/put`, 'data');
      await gateway.client.put(`${b}/copy`, '', { 'x-amz-copy-source': `${b}/plain` });
      await gateway.client.put(`${b}/asked`, 'data', { [SSE]: 'AES256' });
      const started = await gateway.client.expect(200, `POST ${b}/k?uploads`);
      const kms = `aws:kms arn:aws:kms:${name}`;
      const heads = await Promise.all(['put', 'copy', 'asked'].map((key) => head(`${b}/${key}`)));
      assert.deepEqual([...heads, shown(started)], [kms, kms, 'AES256', kms]);
    });
  });
}
