import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { parseRequest } from '../http/request.js';
import { ALGORITHM, headerCredentialsV4, signV4 } from './sigv4.js';

const TIME = '20240101T000000Z';
const NOW_MS = Date.UTC(2024, 0, 1);
const SCOPE = '20240101/r/s3/aws4_request';
const NAMES = 'host;x-amz-date;x-amz-meta-a';
const NO_BODY = hash('sha256', '');

/** The signature of a GET whose metadata is `a b c`. */
function signatureOf(url: string): string {
  const [path, query = ''] = url.split('?');
  const headers = `host:h\nx-amz-date:${TIME}\nx-amz-meta-a:a b c\n`;
  const canonical = `GET\n${path}\n${query}\n${headers}\n${NAMES}\n${NO_BODY}`;
  return signV4('secret', SCOPE, `${ALGORITHM}\n${TIME}\n${SCOPE}\n${hash('sha256', canonical)}`);
}

function read(url: string, fields: string, { value = 'a b c', stsHash = '' } = {}) {
  const rawHeaders = ['Host', 'h', 'x-amz-date', TIME, 'x-amz-meta-a', value];
  const request = parseRequest({ method: 'GET', url, rawHeaders }, []);
  return headerCredentialsV4(request, `${ALGORITHM} ${fields}`, stsHash || undefined);
}

const fieldsOf = (path: string, id = 'KEY'): string =>
  `Credential=${id}/${SCOPE}, SignedHeaders=${NAMES}, Signature=${signatureOf(path)}`;

test('each request of a client is verified by its own signature', () => {
  for (const path of ['/b/1', '/b/2']) read(path, fieldsOf(path)).verify('secret', NOW_MS);
  const mismatch = { code: 'SignatureDoesNotMatch' };
  assert.throws(() => read('/b/2', fieldsOf('/b/1')).verify('secret', NOW_MS), mismatch);
  assert.throws(() => read('/b/1', fieldsOf('/b/1')).verify('other', NOW_MS), mismatch);
  assert.equal(read('/b/1', fieldsOf('/b/1', 'KEX')).accessKeyId, 'KEX');
});

test('each request of a client is verified by its own list of signed headers', () => {
  read('/b/1', fieldsOf('/b/1')).verify('secret', NOW_MS);
  const fields = fieldsOf('/b/1').replace(NAMES, `accept;${NAMES}`);
  assert.throws(() => read('/b/1', fields).verify('secret', NOW_MS), {
    code: 'SignatureDoesNotMatch',
  });
});

test('the signature need not be the last field of its header', () => {
  const fields = fieldsOf('/b/1').split(', ').reverse().join(',');
  read('/b/1', fields).verify('secret', NOW_MS);
});

test('a credential for S3 is refused by STS, also after S3 has accepted it', () => {
  read('/b/1', fieldsOf('/b/1'));
  assert.throws(() => read('/b/1', fieldsOf('/b/1'), { stsHash: NO_BODY }), {
    code: 'AuthorizationHeaderMalformed',
  });
  read('/b/1', fieldsOf('/b/1')).verify('secret', NOW_MS);
});

test('a query is signed by name, with the values of a name sorted or as they were sent', () => {
  const url = "/b/1?a-=~&b&a=2&a=1+'";
  for (const values of ['a=1%20%27&a=2', 'a=2&a=1%20%27']) {
    read(url, fieldsOf(`/b/1?${values}&a-=~&b=`)).verify('secret', NOW_MS);
  }
  const unsorted = read(url, fieldsOf('/b/1?a-=~&a=1%20%27&a=2&b='));
  assert.throws(() => unsorted.verify('secret', NOW_MS), { code: 'SignatureDoesNotMatch' });
});

test('each run of spaces and tabs in a header is signed as one space', () => {
  for (const value of ['a  b c', 'a\tb c', 'a \t b\t\tc']) {
    read('/b/1', fieldsOf('/b/1'), { value }).verify('secret', NOW_MS);
  }
});
