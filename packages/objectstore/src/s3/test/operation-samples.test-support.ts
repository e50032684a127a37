/** For each row of `OPERATIONS` a request that has a given need, and a value for a given key. */
import type { ActionKey } from '../../model/access/condition-keys.js';
import type { Need, Operation } from '../../model/access/operations.js';
import { digest, type HttpClient, hmacV4, type Response } from './http-client.test-support.js';
import { x } from './store.test-support.js';

type Fields = Record<string, string>;

export const DAY_MS = 86_400_000;
export const BODY = 'data';
export const ETAG = digest('md5', BODY);
export const SSE = 'x-amz-server-side-encryption';
export const BROWSER = { 'user-agent': 'tester', referer: 'https://app.example/' };
const UNTIL = new Date(Date.now() + DAY_MS).toISOString();
const RETAINED = {
  'x-amz-object-lock-mode': 'GOVERNANCE',
  'x-amz-object-lock-retain-until-date': UNTIL,
};
const SECRET = Buffer.alloc(32, 7);

export const customerKey = (prefix = SSE): Fields => ({
  [`${prefix}-customer-algorithm`]: 'AES256',
  [`${prefix}-customer-key`]: SECRET.toString('base64'),
  [`${prefix}-customer-key-md5`]: digest('md5', SECRET, 'base64'),
});

/** The method and the subresource. `k` is an object that exists, and `new` one that does not. */
export const LINES: Record<Operation, string> = {
  ListBuckets: 'GET service',
  CreateBucket: 'PUT bucket',
  HeadBucket: 'HEAD bucket',
  DeleteBucket: 'DELETE bucket',
  ListObjects: 'GET bucket',
  ListObjectsV2: 'GET bucket list-type=2',
  ListObjectVersions: 'GET bucket versions',
  ListMultipartUploads: 'GET bucket uploads',
  GetBucketLocation: 'GET bucket location',
  GetBucketAcl: 'GET bucket acl',
  PutBucketAcl: 'PUT bucket acl',
  GetBucketPolicy: 'GET bucket policy',
  PutBucketPolicy: 'PUT bucket policy',
  DeleteBucketPolicy: 'DELETE bucket policy',
  GetBucketPolicyStatus: 'GET bucket policyStatus',
  GetPublicAccessBlock: 'GET bucket publicAccessBlock',
  PutPublicAccessBlock: 'PUT bucket publicAccessBlock',
  DeletePublicAccessBlock: 'DELETE bucket publicAccessBlock',
  GetObjectLockConfiguration: 'GET bucket object-lock',
  PutObjectLockConfiguration: 'PUT bucket object-lock',
  GetBucketEncryption: 'GET bucket encryption',
  PutBucketEncryption: 'PUT bucket encryption',
  DeleteBucketEncryption: 'DELETE bucket encryption',
  GetBucketNotification: 'GET bucket notification',
  PutBucketNotification: 'PUT bucket notification',
  // The unknown event is refused after the decision, so no stream begins.
  ListenNotification: 'GET bucket events=none',
  GetBucketVersioning: 'GET bucket versioning',
  PutBucketVersioning: 'PUT bucket versioning',
  GetBucketTagging: 'GET bucket tagging',
  PutBucketTagging: 'PUT bucket tagging',
  DeleteBucketTagging: 'DELETE bucket tagging',
  GetBucketCors: 'GET bucket cors',
  PutBucketCors: 'PUT bucket cors',
  DeleteBucketCors: 'DELETE bucket cors',
  GetBucketLifecycle: 'GET bucket lifecycle',
  PutBucketLifecycle: 'PUT bucket lifecycle',
  DeleteBucketLifecycle: 'DELETE bucket lifecycle',
  GetBucketOwnershipControls: 'GET bucket ownershipControls',
  PutBucketOwnershipControls: 'PUT bucket ownershipControls',
  DeleteBucketOwnershipControls: 'DELETE bucket ownershipControls',
  GetUnsetSetting: 'GET bucket',
  GetObject: 'GET k',
  HeadObject: 'HEAD k',
  GetObjectAttributes: 'GET k attributes',
  PutObject: 'PUT new',
  PostObject: 'POST new',
  CopyObject: 'PUT new',
  DeleteObject: 'DELETE k',
  DeleteObjects: 'POST k delete',
  GetObjectAcl: 'GET k acl',
  PutObjectAcl: 'PUT k acl',
  GetObjectTagging: 'GET k tagging',
  PutObjectTagging: 'PUT k tagging',
  DeleteObjectTagging: 'DELETE k tagging',
  GetObjectRetention: 'GET k retention',
  PutObjectRetention: 'PUT k retention',
  GetObjectLegalHold: 'GET k legal-hold',
  PutObjectLegalHold: 'PUT k legal-hold',
  CreateMultipartUpload: 'POST new uploads',
  UploadPart: 'PUT new partNumber=1',
  UploadPartCopy: 'PUT new partNumber=1',
  CompleteMultipartUpload: 'POST new',
  ListParts: 'GET new',
  AbortMultipartUpload: 'DELETE new',
};

/** What a case has prepared. */
export interface Scene {
  readonly bucket: string;
  readonly key: string;
  /** Set if the request names the version. */
  readonly versionId: string | undefined;
}

interface Sample {
  readonly value: string;
  readonly headers?: Fields;
  readonly query?: Fields;
}

/** Undefined for a header that the gateway refuses whatever a policy says. */
export function sampleOf(key: ActionKey, scene: Scene, source: string): Sample | undefined {
  const name = key.slice('s3:'.length);
  const header = (value: string): Sample => ({ value, headers: { [name]: value } });
  const tagged = { 'x-amz-tagging': 'Team=red' };
  const samples: Partial<Record<ActionKey, Sample>> = {
    's3:prefix': { value: 'p', query: { prefix: 'p' } },
    's3:delimiter': { value: '/', query: { delimiter: '/' } },
    's3:max-keys': { value: '7', query: { 'max-keys': '7' } },
    's3:VersionId': { value: `${scene.versionId}` },
    's3:LocationConstraint': { value: 'eu-west-1' },
    's3:ExistingObjectTag/': { value: 'red' },
    's3:RequestObjectTag/': { value: 'red', headers: tagged },
    's3:RequestObjectTagKeys': { value: 'Team', headers: tagged },
    's3:ObjectCreationOperation': { value: 'true' },
    's3:if-match': header(ETAG),
    's3:if-none-match': header('*'),
    's3:object-lock-mode': { value: 'GOVERNANCE', headers: RETAINED },
    's3:object-lock-retain-until-date': { value: UNTIL, headers: RETAINED },
    's3:object-lock-remaining-retention-days': { value: '1', headers: RETAINED },
    's3:object-lock-legal-hold': { value: 'OFF', headers: { [`x-amz-${name}`]: 'OFF' } },
    's3:x-amz-acl': header('log-delivery-write'),
    's3:x-amz-copy-source': { value: source },
    's3:x-amz-metadata-directive': header('REPLACE'),
    's3:x-amz-website-redirect-location': header('/other'),
    's3:x-amz-storage-class': header('STANDARD_IA'),
    's3:x-amz-object-ownership': header('ObjectWriter'),
    's3:x-amz-server-side-encryption': header('AES256'),
    's3:x-amz-server-side-encryption-aws-kms-key-id': {
      value: 'alias/aws/s3',
      headers: { [SSE]: 'aws:kms', [name]: 'alias/aws/s3' },
    },
    's3:x-amz-server-side-encryption-customer-algorithm': {
      value: 'AES256',
      headers: customerKey(),
    },
  };
  return name.startsWith('x-amz-grant-') ? header('id=carol') : samples[key];
}

/** The headers that give an operation one of its further needs. */
function triggerOf({ action, when }: Need, headers: Fields): Fields {
  if (when === undefined) return {};
  const hasGrant = Object.keys(headers).some((name) => name.startsWith('x-amz-grant-'));
  if (/^Put\w+Acl$/.test(action)) return hasGrant ? {} : { 'x-amz-acl': 'log-delivery-write' };
  if (action === 'PutObjectTagging') return { 'x-amz-tagging': 'Team=red' };
  if (action === 'PutObjectRetention') return RETAINED;
  if (action === 'PutObjectLegalHold') return { 'x-amz-object-lock-legal-hold': 'OFF' };
  if (action === 'PutBucketOwnershipControls') return { 'x-amz-object-ownership': 'ObjectWriter' };
  return when.startsWith('with object lock') ? { 'x-amz-bucket-object-lock-enabled': 'true' } : {};
}

const TAGS = x('Tag', x('Key', 'Team'), x('Value', 'red'));

/** Any other setting gets no document, which is refused after the decision. */
function bodyOf(operation: Operation, { key, versionId }: Scene, headers: Fields): string {
  const version = versionId === undefined ? '' : x('VersionId', versionId);
  const etag = headers['if-match'] === undefined ? '' : x('ETag', headers['if-match']);
  const bodies: Partial<Record<Operation, string>> = {
    CreateBucket: x(
      'CreateBucketConfiguration',
      x('LocationConstraint', 'eu-west-1'),
      x('Tags', TAGS),
    ),
    DeleteObjects: x('Delete', x('Object', x('Key', key), version, etag)),
    PutObjectTagging: x('Tagging', x('TagSet', TAGS)),
    PutObjectRetention: x('Retention', x('Mode', 'GOVERNANCE'), x('RetainUntilDate', UNTIL)),
    PutObjectLegalHold: x('LegalHold', x('Status', 'OFF')),
  };
  return bodies[operation] ?? '';
}

export const usesObject = (operation: Operation): boolean =>
  / k\b/.test(LINES[operation]) || operation.includes('Copy');

function postForm(client: HttpClient, bucket: string, given: Fields): Promise<Response> {
  const { accessKeyId, secretAccessKey, sessionToken } = client.credentials!;
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const scope = `${date.slice(0, 8)}/us-east-1/s3/aws4_request`;
  const fields = {
    ...given,
    bucket,
    key: 'new',
    ...(sessionToken && { 'x-amz-security-token': sessionToken }),
    'x-amz-date': date,
    'x-amz-algorithm': 'AWS4-HMAC-SHA256',
    'x-amz-credential': `${accessKeyId}/${scope}`,
  };
  const conditions = Object.entries(fields).map(([name, value]) => ({ [name]: value }));
  const policy = Buffer.from(JSON.stringify({ expiration: UNTIL, conditions })).toString('base64');
  const all = { ...fields, policy, 'x-amz-signature': hmacV4(secretAccessKey, scope, policy) };
  const parts = Object.entries({ ...all, file: '' }).map(
    ([name, value]) => `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`,
  );
  const headers = { ...BROWSER, 'content-type': 'multipart/form-data; boundary=b' };
  return client.send('POST', `/${bucket}`, { headers, body: `${parts.join('')}--b--\r\n` });
}

/** `owner` starts the upload that the request needs. */
export async function sendSample(
  { client, owner }: { client: HttpClient; owner: HttpClient },
  [operation, need]: readonly [Operation, Need],
  scene: Scene,
  sample: Omit<Sample, 'value'>,
): Promise<Response> {
  const { bucket, key, versionId } = scene;
  const [method = '', place = '', subresource = ''] = LINES[operation].split(' ');
  const isOfSource = operation.includes('Copy') && need.action.startsWith('Get');
  const given =
    isOfSource && sample.headers ? customerKey(`x-amz-copy-source-${SSE.slice(6)}`) : {};
  let headers: Fields = isOfSource ? given : { ...sample.headers };
  Object.assign(headers, triggerOf(need, headers));
  if (operation === 'PostObject') return await postForm(client, bucket, headers);
  const query = new URLSearchParams(operation === 'GetUnsetSetting' ? need.when : subresource);
  for (const [name, value] of Object.entries(sample.query ?? {})) query.set(name, value);
  if (/Part|^(Complete|Abort)/.test(operation)) {
    const { 'if-match': _match, 'if-none-match': _noneMatch, ...first } = isOfSource ? {} : headers;
    const { text } = await owner.expect(200, `POST /${bucket}/new?uploads`, { headers: first });
    query.set('uploadId', /<UploadId>(.*)</.exec(text)![1]!.replace(/<.*/, ''));
    headers = Object.fromEntries(Object.entries(headers).filter(([name]) => !(name in first)));
  }
  const body = bodyOf(operation, scene, headers);
  if (body !== '' && operation !== 'CreateBucket') headers = {};
  if (operation === 'GetObjectAttributes') headers['x-amz-object-attributes'] = 'ETag';
  if (operation.includes('Copy')) {
    headers['x-amz-copy-source'] = `${bucket}/${key}${versionId ? `?versionId=${versionId}` : ''}`;
    if (operation === 'CopyObject' && !isOfSource) headers['x-amz-tagging-directive'] = 'REPLACE';
  } else if (versionId !== undefined && operation !== 'DeleteObjects') {
    query.set('versionId', versionId);
  }
  const paths: Fields = { k: `/${bucket}/${key}`, new: `/${bucket}/new` };
  const isOfService = place === 'service' || need.action === 'ListenNotification';
  const path = isOfService ? '/' : (operation !== 'DeleteObjects' && paths[place]) || `/${bucket}`;
  const all = { ...headers, ...BROWSER, 'x-amz-bypass-governance-retention': 'true' };
  return await client.send(method, `${path}?${query}`, { headers: all, body });
}

const SHOWN: Fields = {
  GetObjectTagging: 'x-amz-tagging-count',
  GetObjectVersionTagging: 'x-amz-tagging-count',
  GetObjectRetention: 'x-amz-object-lock-mode',
  GetObjectLegalHold: 'x-amz-object-lock-legal-hold',
};

/** Whether the caller got what the need stands for. */
export function wasAllowed({ action, when }: Need, { status, headers, text }: Response): boolean {
  if (when?.startsWith('to show')) return SHOWN[action]! in headers;
  return status !== 403 && !text.includes('<Code>AccessDenied<');
}
