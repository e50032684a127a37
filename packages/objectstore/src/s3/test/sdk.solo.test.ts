/** The AWS SDK for JavaScript with its default settings, over HTTP and HTTPS. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import { Readable } from 'node:stream';
import { after, describe, it } from 'node:test';
import { GetObjectCommand, PutObjectCommand, paginateListObjectsV2, S3 } from '@aws-sdk/client-s3';
import { Upload } from '@aws-sdk/lib-storage';
import { createPresignedPost } from '@aws-sdk/s3-presigned-post';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import { bothEndpoints } from './endpoints.test-support.js';
import { collect } from './http-client.test-support.js';
import { startTestStore } from './store.test-support.js';

process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true';

const store = await startTestStore();
const { ca, urls, close } = await bothEndpoints(store);
after(async () => {
  await close();
  await store.close();
});

/** Like `fetch`, which cannot be told to trust a CA. */
async function send(url: string, init: RequestInit = {}) {
  const prepared = new Request(url, init);
  const options = { method: prepared.method, headers: Object.fromEntries(prepared.headers), ca };
  const body = Buffer.from(await prepared.arrayBuffer());
  const sent = (url.startsWith('https') ? httpsRequest : httpRequest)(url, options).end(body);
  return collect((await once(sent, 'response'))[0]);
}

for (const [protocol, endpoint] of Object.entries(urls)) {
  describe(`the AWS SDK over ${protocol}`, () => {
    const s3 = new S3({
      endpoint,
      region: 'us-east-1',
      credentials: { ...store.credentials },
      requestHandler: { httpsAgent: new Agent({ ca, keepAlive: true }) },
    });
    after(() => s3.destroy());
    const Bucket = `sdk-${protocol.toLowerCase()}`;
    const read = async (Key: string) =>
      Buffer.from(await (await s3.getObject({ Bucket, Key })).Body!.transformToByteArray());

    it('writes and reads strings, buffers and streams', async () => {
      await s3.createBucket({ Bucket });
      const Key = "a/../b//c d+é!'()*%";
      await s3.putObject({ Bucket, Key, Body: 'text', Metadata: { place: 'café' } });
      assert.equal(String(await read(Key)), 'text');
      const large = randomBytes(2_200_000);
      await s3.putObject({ Bucket, Key: 'buffer', Body: large });
      assert.ok((await read('buffer')).equals(large));
      for (const ChecksumAlgorithm of ['CRC32', 'CRC32C', 'CRC64NVME', 'SHA1', 'SHA256'] as const) {
        const Body = Readable.from([large.subarray(0, 2), large.subarray(2, 600_000)]);
        await s3.putObject({
          Bucket,
          Key: 'stream',
          Body,
          ContentLength: 600_000,
          ChecksumAlgorithm,
        });
        assert.ok((await read('stream')).equals(large.subarray(0, 600_000)));
      }
      const range = await s3.getObject({ Bucket, Key, Range: 'bytes=1-2' });
      assert.equal(await range.Body!.transformToString(), 'ex');
      await assert.rejects(read('missing'), { name: 'NoSuchKey' });
      await assert.rejects(s3.putObject({ Bucket, Key, Body: large, IfNoneMatch: '*' }), {
        name: 'PreconditionFailed',
      });
    });

    it('uploads in parts with lib-storage, and copies the result', async () => {
      const large = randomBytes(5_500_000);
      const params = { Bucket, Key: 'parts', Body: Readable.from([large]) };
      assert.match((await new Upload({ client: s3, params }).done()).ETag!, /-2"$/);
      await s3.copyObject({ Bucket, Key: 'copy', CopySource: `${Bucket}/parts` });
      assert.ok((await read('copy')).equals(large));
    });

    it('presigns URLs and forms', async () => {
      const put = new PutObjectCommand({ Bucket, Key: 'url', Metadata: { a: 'b' } });
      const sent = await send(await getSignedUrl(s3, put), { method: 'PUT', body: 'by URL' });
      assert.equal(sent.status, 200, sent.text);
      const got = await send(await getSignedUrl(s3, new GetObjectCommand({ Bucket, Key: 'url' })));
      assert.deepEqual([got.text, got.headers['x-amz-meta-a']], ['by URL', 'b']);
      const { url, fields } = await createPresignedPost(s3, { Bucket, Key: 'form' });
      const body = new FormData();
      for (const [name, value] of Object.entries(fields)) body.append(name, value);
      body.append('file', new Blob(['by form']));
      const posted = await send(url, { method: 'POST', body });
      assert.equal(posted.status, 204, posted.text);
      assert.equal(String(await read('form')), 'by form');
    });

    it('lists in pages, and empties and deletes the bucket', async () => {
      let pages = 0;
      for await (const page of paginateListObjectsV2({ client: s3, pageSize: 3 }, { Bucket })) {
        const Objects = page.Contents!.map(({ Key }) => ({ Key }));
        await s3.deleteObjects({ Bucket, Delete: { Objects } });
        pages++;
      }
      assert.equal(pages, 3);
      await s3.deleteBucket({ Bucket });
      await assert.rejects(s3.headBucket({ Bucket }), { name: 'NotFound' });
    });
  });
}
