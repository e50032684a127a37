/** For each row of `MINIO_EXTENSIONS`, requests that use it. They work against any server. */
import { createHmac } from 'node:crypto';
import { type HttpClient, texts } from './http-client.test-support.js';
import { versioning } from './store.test-support.js';

const TRUE = 'true';

function formOf({ credentials }: HttpClient, bucket: string): string {
  const own = { bucket, key: 'new', 'x-minio-fanout-list': '{"key":"a"}' };
  const conditions = Object.entries(own).map(([name, value]) => ({ [name]: value }));
  const policy = btoa(JSON.stringify({ expiration: '2100-01-01T00:00:00Z', conditions }));
  const signature = createHmac('sha1', credentials.secretAccessKey).update(policy).digest('base64');
  const fields = { ...own, AWSAccessKeyId: credentials.accessKeyId, policy, signature, file: 'x' };
  const part = ([name, value]) =>
    `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`;
  return `${Object.entries(fields).map(part).join('')}--b--\r\n`;
}

/** A method, what follows the bucket's name, and headers. */
export const SAMPLES = {
  'x-minio-force-delete': [
    ['DELETE', '/plain', { 'x-minio-force-delete': TRUE }],
    ['DELETE', '/missing', { 'x-minio-force-delete': TRUE }],
    ['DELETE', '/plain', { 'x-minio-force-delete': 'false' }],
  ],
  events: [['GET', '?events=s3:Unknown']],
  'x-minio-force-create': [['PUT', '-new', { 'x-minio-force-create': TRUE }]],
  'x-minio-source-proxy-request': [['GET', '/plain', { 'x-minio-source-proxy-request': TRUE }]],
  metadata: [['GET', '?list-type=2&metadata=true']],
  withUpdatedAt: [['GET', '?lifecycle&withUpdatedAt=true']],
  ping: [['GET', '?events=s3:Unknown&ping=10']],
  'x-minio-extract': [
    ['GET', '/a.zip/file', { 'x-minio-extract': TRUE }],
    ['GET', '?list-type=2&prefix=a.zip/', { 'x-minio-extract': TRUE }],
  ],
  'x-amz-meta-snowball-auto-extract': [
    ['PUT', '/new', { 'x-amz-meta-snowball-auto-extract': TRUE }],
  ],
  'x-minio-fanout-list': [['POST', '', { 'content-type': 'multipart/form-data; boundary=b' }]],
  'x-minio-meta-*': [['PUT', '/new', { 'x-minio-meta-colour': 'red' }]],
  'x-minio-source-*': [['PUT', '/new', { 'x-minio-source-mtime': '2020-01-02T03:04:05Z' }]],
  'x-minio-check-replication-ready': [
    ['HEAD', '/plain', { 'x-minio-check-replication-ready': TRUE }],
  ],
  'replication-*': [['GET', '?replication-metrics=2']],
  'x-minio-internal-*': [['PUT', '/new', { 'x-minio-internal-compression': 'a' }]],
  lambdaArn: [['GET', '/plain?lambdaArn=arn:minio:s3-object-lambda::f:webhook']],
};

let count = 0;

/** Runs a sample in a new bucket. Resolves to its status, and to the versions before and after. */
export async function trySample(client: HttpClient, sample, isVersioned: boolean) {
  const [method, rest, headers] = sample;
  const bucket = `/extension-${++count}`;
  await client.put(bucket, '');
  if (isVersioned) await client.put(`${bucket}?versioning`, versioning('Enabled'));
  for (const key of ['plain', 'plain', 'plain2', 'dir/a'])
    await client.put(`${bucket}/${key}`, 'x');
  const state = async () => {
    const { text } = await client.expect(200, `GET ${bucket}?versions`);
    return `${texts(text, 'Key').sort()} ${text.includes('<DeleteMarker>')}`;
  };
  const before = await state();
  const body = method === 'POST' ? formOf(client, bucket.slice(1)) : '';
  const { status } = await client.send(method, bucket + rest, { headers, body });
  return { status, before, after: await state() };
}
