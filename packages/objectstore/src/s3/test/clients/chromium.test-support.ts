import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Agent } from 'node:https';
import type { AddressInfo } from 'node:net';
import { after } from 'node:test';
import { PutObjectCommand, S3 } from '@aws-sdk/client-s3';
import { createPresignedPost } from '@aws-sdk/s3-presigned-post';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import { chromium } from 'playwright-core';
import { digest } from '../http-client.test-support.js';
import { FILES } from './files.test-support.js';
import { ca, store, testBothProtocols } from './setting.test-support.js';

process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true';
const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
// A sandbox of its own needs rights that containers do not have; the pages are our own.
const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
let html = '';
const site = createServer((_request, response) => {
  response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(html);
});
await once(site.listen(0, '127.0.0.1'), 'listening');
const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
after(async () => {
  await browser.close();
  site.close();
});

testBothProtocols(
  'Chromium uploads by a presigned URL and by a form',
  async ({ endpoint, bucket: Bucket }) => {
    const credentials = { ...store.credentials };
    const s3 = new S3({
      endpoint,
      region: 'us-east-1',
      credentials,
      requestHandler: { httpsAgent: new Agent({ ca, keepAlive: true }) },
    });
    await s3.createBucket({ Bucket });
    const rule = {
      AllowedOrigins: [origin],
      AllowedMethods: ['PUT'],
      AllowedHeaders: ['*'],
      ExposeHeaders: ['ETag'],
    };
    await s3.putBucketCors({ Bucket, CORSConfiguration: { CORSRules: [rule] } });
    const { url, fields } = await createPresignedPost(s3, {
      Bucket,
      // biome-ignore lint/suspicious/noTemplateCurlyInString: S3's own placeholder
      Key: 'form/${filename}',
      Fields: { success_action_redirect: `${origin}/done` },
    });
    const inputs = Object.entries(fields).map(
      ([name, value]) => `<input type="hidden" name="${name}" value="${value}">`,
    );
    html = `<form action="${url}" method="post" enctype="multipart/form-data">${inputs.join('')}
    <input type="file" name="file"><button name="after">Upload</button></form>`;
    const page = await (await browser.newContext({ ignoreHTTPSErrors: true })).newPage();
    page.setDefaultTimeout(120_000);
    await page.goto(origin);

    const signed = await getSignedUrl(s3, new PutObjectCommand({ Bucket, Key: 'fetched' }));
    const put = (target: string) =>
      page.evaluate(async (to) => {
        const response = await fetch(to, { method: 'PUT', body: 'a'.repeat(3_000_000) });
        return [response.status, response.headers.get('etag')];
      }, target);
    assert.deepEqual(await put(signed), [200, `"${digest('md5', 'a'.repeat(3_000_000))}"`]);
    assert.deepEqual(await put(signed.replace('fetched', 'other')), [403, null]);

    const buffer = FILES.get('large')!;
    await page.setInputFiles('[type=file]', { name: 'é 1.bin', mimeType: 'a/b', buffer });
    await page.click('button');
    await page.waitForURL(/\/done\?bucket=/);
    assert.ok((await store.alice.get(`/${Bucket}/form/%C3%A9%201.bin`)).bytes.equals(buffer));
    s3.destroy();
  },
);
