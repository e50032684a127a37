import assert from 'node:assert/strict';
import { createHmac, randomBytes } from 'node:crypto';
import { describe, it } from 'node:test';
import { digest, HttpClient, hmacV4, texts } from '../http-client.test-support.js';
import { type TestStore, x } from '../store.test-support.js';
import { tagging } from './objects.test-support.js';

type Fields = Record<string, string>;
// biome-ignore lint/suspicious/noTemplateCurlyInString: S3's own placeholder
const FILENAME = '${filename}';

function form(fields: Fields, file: string | Buffer = 'data', fileName = 'a$&.txt') {
  const head = (name: string, asFile: string) =>
    `--edge\r\nContent-Disposition: form-data; name="${name}"; filename="${asFile}"\r\n\r\n`;
  const before = Object.entries(fields).map(([name, value]) => `${head(name, name)}${value}\r\n`);
  const after = `\r\n${head('submit', 'ignored')}Upload\r\n--edge--\r\n`;
  const parts = [before.join('') + head('file', fileName), file, after];
  const headers = { 'content-type': 'multipart/form-data; boundary=edge' };
  return { headers, body: Buffer.concat(parts.map((part) => Buffer.from(part))) };
}

const corsRule = (origin: string, method: string, ...more: string[]) =>
  x('CORSRule', x('AllowedOrigin', origin), x('AllowedMethod', method), ...more);
const CORS_RULES = [
  corsRule(
    'https://*.example.test',
    'PUT',
    x('AllowedHeader', 'X-Amz-*'),
    x('ExposeHeader', 'ETag'),
    x('MaxAgeSeconds', 60),
  ),
  corsRule('*', 'GET'),
].join('');

export function describeBrowsers(store: TestStore): void {
  const { alice, anonymous } = store;
  const { accessKeyId, secretAccessKey } = store.credentials;
  const policyOf = (conditions: unknown, more = {}) =>
    Buffer.from(
      JSON.stringify({ expiration: '2999-01-01T00:00:00Z', conditions, ...more }),
    ).toString('base64');
  const signed = (policy: string): Fields => ({
    AWSAccessKeyId: accessKeyId,
    policy,
    signature: createHmac('sha1', secretAccessKey).update(policy).digest('base64'),
  });
  /** A form whose policy allows any values of these fields. */
  const allowed = (fields: Fields): Fields => {
    const names = ['bucket', ...Object.keys(fields)];
    return { ...fields, ...signed(policyOf(names.map((name) => ['starts-with', `$${name}`, '']))) };
  };

  describe('browsers', () => {
    it('S3-57: stores the file of a signed form', async () => {
      const b = await store.bucket();
      const file = randomBytes(700_000);
      const fields = {
        KEY: `dir/${FILENAME}`,
        acl: 'public-read',
        'Content-Type': 'a/b',
        'x-amz-meta-A': FILENAME,
      };
      const more = {
        tagging: tagging(['a', 'b']),
        'x-amz-checksum-sha1': digest('sha1', file, 'base64'),
      };
      await anonymous.expect('400 BadDigest', `POST ${b}`, form(allowed({ ...fields, ...more })));
      await anonymous.expect(204, `POST ${b}`, form(allowed({ ...fields, ...more }), file));
      const path = `${b}/dir/a%24%26.txt`;
      const [{ bytes }, { headers }] = [await anonymous.get(path), await alice.get(path)];
      assert.ok(bytes.equals(file));
      const names = ['content-type', 'x-amz-meta-a', 'x-amz-tagging-count'];
      assert.deepEqual(
        names.map((name) => headers[name]),
        ['a/b', 'a$&.txt', '1'],
      );

      const scope = '20240101/us-east-1/s3/aws4_request';
      const v4 = {
        key: 'v4',
        'X-Amz-Algorithm': 'AWS4-HMAC-SHA256',
        'X-Amz-Credential': `${accessKeyId}/${scope}`,
      };
      const { policy = '' } = allowed(v4);
      const post = (secret: string) =>
        form({ ...v4, policy, 'X-Amz-Signature': hmacV4(secret, scope, policy) }, '');
      await anonymous.expect('403 SignatureDoesNotMatch', `POST ${b}`, post('wrong'));
      await anonymous.expect(204, `POST ${b}`, post(secretAccessKey));
      await anonymous.expect('403 AccessDenied', `POST ${b}`, form({ key: 'k' }));
      const whole = form(allowed({ key: 'cut' }), file);
      await anonymous.expect('400 MalformedPOSTRequest', `POST ${b}`, {
        ...whole,
        body: whole.body.subarray(0, 600_000),
      });
      await alice.expect(404, `HEAD ${b}/cut`);
      const long = form({ key: 'k', 'x-ignore-a': 'a'.repeat(66_000) });
      await anonymous.expect('400 MaxPostPreDataLengthExceededError', `POST ${b}`, long);
      const growing = form({ key: FILENAME.repeat(4000) }, 'data', 'a'.repeat(1000));
      await anonymous.expect('400 MaxPostPreDataLengthExceededError', `POST ${b}`, growing);
    });

    it('S3-58: enforces the policy, and answers as the form asks', async () => {
      const b = await store.bucket();
      const bucket = { BUCKET: b.slice(1) };
      const base = [bucket, ['Starts-With', '$Key', 'dir/']];
      const post = (expected: string | number, policy: string, more = {}) =>
        anonymous.expect(expected, `POST ${b}`, form({ key: 'dir/k', ...signed(policy), ...more }));
      await post(204, policyOf([...base, ['content-length-range', 4, 4]]), { 'x-ignore-a': '1' });
      await post('403 AccessDenied', policyOf(base), { key: 'other' });
      await post('403 AccessDenied', policyOf(base), { acl: 'public-read' });
      await post('403 AccessDenied', policyOf(base.slice(1)));
      await post('403 AccessDenied', policyOf([{ bucket: 'other' }, base[1]]));
      await post('403 AccessDenied', policyOf([...base, ['eq', '$x-amz-meta-a', '1']]));
      await post('403 AccessDenied', policyOf(base, { expiration: '2001-01-01T00:00:00.000Z' }));
      await post('400 EntityTooLarge', policyOf([...base, ['content-length-range', 0, 3]]));
      await post('400 EntityTooSmall', policyOf([...base, ['content-length-range', 5, 9]]));
      await post('400 InvalidArgument', policyOf(base), { key: '' });
      const malformed = [
        policyOf([{}]),
        policyOf(undefined),
        policyOf(base, { expiration: 'soon' }),
        'e30',
      ];
      for (const policy of [...malformed, policyOf([['content-length-range', -1, 0]])]) {
        await post('400 InvalidPolicyDocument', policy);
      }
      await anonymous.expect(
        '400 InvalidArgument',
        `POST ${b}`,
        form({ key: 'k', policy: policyOf(base) }),
      );

      const answer = (status: number, more: Fields) =>
        anonymous.expect(status, `POST ${b}`, form(allowed({ key: 'a b', ...more })));
      await answer(200, { success_action_status: '200' });
      await answer(204, { success_action_status: '404' });
      assert.deepEqual(texts((await answer(201, { success_action_status: '201' })).text, 'Key'), [
        'a b',
      ]);
      const { location } = (
        await answer(303, { success_action_redirect: 'http://localhost/done?a=1' })
      ).headers;
      assert.equal(
        location,
        `http://localhost/done?a=1&bucket=${b.slice(1)}&key=a%20b&etag=%22${digest('md5', 'data')}%22`,
      );
    });

    it("S3-75a: lets a form without credentials set an ACL, by the bucket's ACL", async () => {
      const b = await store.bucket({ 'x-amz-acl': 'public-read-write' });
      await using open = await store.gateway({ allowAnonymousWrites: true });
      const fields = { key: 'k', acl: 'public-read' };
      await new HttpClient(open.port).expect(204, `POST ${b}`, form(fields));
      assert.equal((await anonymous.get(`${b}/k`)).text, 'data');
    });

    it('S3-59: keeps CORS rules, and answers preflight requests by them', async () => {
      const b = await store.bucket();
      const origin = 'https://app.example.test';
      const ask = (expected: string | number, method: string, more = {}) =>
        anonymous.expect(expected, `OPTIONS ${b}/k?X-Amz-Signature=unchecked`, {
          headers: { origin, 'access-control-request-method': method, ...more },
        });
      await ask('403 AccessForbidden', 'GET');
      await alice.put(`${b}?cors`, x('CORSConfiguration', CORS_RULES));
      assert.ok((await alice.get(`${b}?cors`)).text.includes(CORS_RULES));
      const { headers } = await ask(200, 'PUT', {
        'access-control-request-headers': 'x-amz-a,x-amz-b',
      });
      const names = ['allow-origin', 'allow-methods', 'allow-headers', 'max-age'];
      assert.deepEqual(
        names.map((name) => headers[`access-control-${name}`]),
        [origin, 'PUT', 'x-amz-a, x-amz-b', '60'],
      );
      await ask('403 AccessForbidden', 'DELETE');
      await ask('403 AccessForbidden', 'PUT', { origin: 'https://example.test' });
      await ask('403 AccessForbidden', 'PUT', {
        'access-control-request-headers': 'x-amz-a, other',
      });
      await ask('400 BadRequest', 'PUT', { origin: undefined });
      await ask('400 BadRequest', 'PUT', { 'access-control-request-method': undefined });
      await alice.expect('400 InvalidRequest', `PUT ${b}?cors`, {
        body: x('CORSConfiguration', corsRule('*a*', 'GET')),
      });
      for (const [code, more] of [
        ['MalformedXML', x('AllowedHeaders', '*')],
        ['MaxMessageLengthExceeded', x('AllowedHeader', 'a'.repeat(100)).repeat(600)],
      ] as const) {
        const body = x('CORSConfiguration', corsRule('*', 'GET', more));
        await alice.expect(`400 ${code}`, `PUT ${b}?cors`, { body });
      }
      await alice.expect(204, `DELETE ${b}?cors`);
      await alice.expect('404 NoSuchCORSConfiguration', `GET ${b}?cors`);
    });

    it('S3-60: adds CORS headers to other responses, errors included', async () => {
      const b = await store.bucket();
      await alice.put(`${b}?cors`, x('CORSConfiguration', CORS_RULES));
      const origin = 'https://app.example.test';
      const { headers } = await alice.put(`${b}/k`, '', { origin });
      assert.deepEqual(
        [headers['access-control-allow-origin'], headers['access-control-expose-headers']],
        [origin, 'ETag'],
      );
      assert.match(headers.vary!, /^Origin/);
      for (const target of [`${b}/k`, `${b}/k?retention`, `${b}/k?X-Amz-Algorithm=x`]) {
        const refused = await anonymous.send('GET', target, { headers: { origin } });
        assert.deepEqual(
          [refused.status >= 400, refused.headers['access-control-allow-origin']],
          [true, '*'],
        );
      }
      const unmatched = await alice.put(`${b}/k`, '', { origin: 'https://other.test' });
      assert.equal(unmatched.headers['access-control-allow-origin'], undefined);
    });
  });
}
