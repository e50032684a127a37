import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { outcome, texts } from '../http-client.test-support.js';
import { type TestStore, x } from '../store.test-support.js';

export function describeHttp(store: TestStore): void {
  const { alice, bob, anonymous } = store;
  describe('HTTP and addressing', () => {
    it('S3-1: finds the bucket in the path, or in the host name', async () => {
      const b = await store.bucket();
      const name = b.slice(1);
      await alice.put('/dir/k', 'hosted', { host: `${name}.localhost:${store.port}` });
      assert.equal((await alice.get(`${b}/dir/k`, { host: 'localhost' })).text, 'hosted');
      await using other = await store.gateway({ domains: ['example.test', 'S3.example.test'] });
      const listing = await other.client.get('/', { host: `${name}.s3.example.test` });
      assert.deepEqual(texts(listing.text, 'Key'), ['dir/k']);
      await other.client.get(`${b}/dir/k`, { host: 's3.example.test' });
      await other.client.get(`${b}/dir/k`, { host: 'not-example.test' });
    });

    it('S3-2: decodes the path once and never normalizes it', async () => {
      const b = await store.bucket();
      for (const path of ['a/../b', 'a//b', 'a+b', 'a%2520b', 'a%5Cb'])
        await alice.put(`${b}/${path}`);
      const keys = texts((await alice.get(b)).text, 'Key');
      assert.deepEqual(keys, ['a%20b', 'a+b', 'a/../b', 'a//b', 'a\\b']);
      for (const bad of ['%zz', '%C3', '%ED%A0%80'])
        await alice.expect('400 InvalidURI', `GET ${b}/${bad}`);
    });

    it('S3-3: takes equivalent spellings of a request alike', async () => {
      const b = await store.bucket();
      await alice.expect(200, `POST ${b}/k?uploads`);
      await alice.expect(200, `POST ${b}/k?x-id=Anything&uploads=`);
      for (const target of [`${b}?uploads&prefix=k`, `${b}/?prefix=k&uploads=`]) {
        assert.deepEqual(texts((await alice.get(target)).text, 'Key'), ['k', 'k']);
      }
    });

    it('S3-4: refuses what it lacks, and never falls through to another operation', async () => {
      const [b, empty] = [await store.bucket(), await store.bucket()];
      await alice.put(`${b}/k`, 'kept');
      const queries = ['restore', 'torrent', 'policy', 'cors', 'tomorrow', 'acl&tagging'];
      for (const line of queries.flatMap((q) => [`PUT ${b}/k?${q}`, `DELETE ${b}/k?${q}`])) {
        await alice.expect('501 NotImplemented', line);
      }
      for (const query of ['object-lock', 'website', 'notification', 'versioning', 'tomorrow']) {
        await alice.expect('501 NotImplemented', `DELETE ${empty}?${query}`);
      }
      for (const name of ['rename-source', 'write-offset-bytes']) {
        await alice.expect('501 NotImplemented', `PUT ${b}/k`, {
          headers: { [`x-amz-${name}`]: '1' },
        });
      }
      const cold = { headers: { 'x-amz-storage-class': 'GLACIER' } };
      await alice.expect('501 NotImplemented', `PUT ${b}/k`, cold);
      for (const query of ['partNumber=1', 'uploadId=1', 'versionId=null']) {
        await alice.expect('400 InvalidArgument', `PUT ${b}/k?${query}`);
      }
      await alice.expect('405 MethodNotAllowed', `POST ${b}/k`);
      assert.equal((await alice.get(`${b}/k?12345`)).text, 'kept');
      await alice.get(empty);
    });

    it('S3-5: sends 100 Continue only to a request that it accepts', async () => {
      const b = await store.bucket();
      const options = { body: 'data', headers: { expect: '100-continue' } };
      using accepted = await alice.begin('PUT', `${b}/k`, options);
      await accepted.until(/^HTTP\/1.1 100 Continue\r\n\r\n$/);
      accepted.socket.write('data');
      await accepted.until(/200 OK/);
      for (const line of [`PUT ${b}/empty`, `POST ${b}/k?uploads`]) {
        const [method, target] = line.split(' ');
        using empty = await alice.begin(method!, target!, { ...options, body: '' });
        await empty.until(/^HTTP\/1.1 100 Continue.*200 OK/s);
      }
      using refused = await bob.begin('PUT', `${b}/k`, options);
      assert.equal(await refused.closed, undefined);
      assert.match(refused.received, /^HTTP\/1.1 403 .*Connection: close.*AccessDenied/s);
      await alice.put(`${b}/k`, 'data', { expect: '200' });
    });

    it('S3-5: reads on after a refusal, so that a client that is sending sees it', async () => {
      await using patient = await store.gateway({ settings: { lingerMs: 60_000 } });
      const body = Buffer.alloc(8_000_000);
      using wire = await patient.client.begin('PUT', '/no-such-bucket/k', { body });
      await wire.until(/NoSuchBucket/);
      assert.ifError(await new Promise((resolve) => wire.socket.write(body, resolve)));
      assert.equal(await wire.closed, undefined);
    });

    it('S3-6: limits idle time, and keeps connections for more than a minute', async () => {
      const b = await store.bucket();
      const hint = String((await alice.get(b)).headers['keep-alive']);
      assert.ok(Number(/timeout=(\d+)/.exec(hint)?.[1]) > 60, hint);
      await using quick = await store.gateway({ settings: { idleTimeoutMs: 50, lingerMs: 50 } });
      for (const size of [10, 1_000_000]) {
        using wire = await quick.client.begin('PUT', `${b}/k`, { body: Buffer.alloc(size) });
        wire.socket.write('some');
        await wire.closed;
        assert.match(wire.received, /^HTTP\/1.1 400 .*RequestTimeout/s);
      }
      using trickle = await quick.client.begin('PUT', `${b}/k`, { body: Buffer.alloc(2000) });
      const timer = setInterval(() => trickle.socket.writable && trickle.socket.write('\0'), 5);
      await trickle.until(/<\/Error>|200 OK/).finally(() => clearInterval(timer));
      assert.match(trickle.received, /RequestTimeout/);
      await alice.expect('404 NoSuchKey', `GET ${b}/k`);
    });

    it('S3-7: gives every response a date and an id, and errors their document', async () => {
      const b = await store.bucket();
      const { headers, text } = await alice.expect('404 NoSuchKey', `GET ${b}/a%26%01`);
      assert.deepEqual(texts(text, 'RequestId'), [headers['x-amz-request-id']]);
      assert.deepEqual(texts(text, 'Resource'), [`${b}/a%26%01`]);
      assert.deepEqual(texts(text, 'Key'), ['a&\ufffd']);
      assert.match(headers.date!, / GMT$/);
      assert.equal((await alice.expect(404, `HEAD ${b}/k`)).text, '');
      const listing = (await alice.get('/')).text;
      assert.ok(listing.includes('xmlns="http://s3.amazonaws.com/doc/2006-03-01/"'));
      assert.match(texts(listing, 'CreationDate')[0]!, /^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}Z$/);
      using bad = await anonymous.wire('PUT /b/k HTTP/1.1\r\nContent-Length: -1\r\n\r\n');
      await bad.until(/^HTTP\/1.1 400 .*Date: .*x-amz-request-id: .*<Code>BadRequest/s);
      using large = await anonymous.wire(`GET / HTTP/1.1\r\nx: ${'a'.repeat(33_000)}\r\n\r\n`);
      await large.until(/RequestHeaderSectionTooLarge/);
    });

    it('S3-8: reads request XML exactly, and refuses dangerous XML', async () => {
      const b = await store.bucket();
      for (const key of ['007', '%20a', 'a%0Db', '7', 'a']) await alice.put(`${b}/${key}`);
      const objects = ['007', ' a', 'a&#x0D;b'].map((key) => x('Object', x('Key', key))).join('');
      const body = `<?xml version="1.0"?><Delete xmlns="urn:x">${objects}</Delete>`;
      await alice.expect(200, `POST ${b}?delete`, { body });
      assert.deepEqual(texts((await alice.get(b)).text, 'Key'), ['7', 'a']);
      const one = x('Object', x('Key', 'a'));
      const attributes = Array.from({ length: 100_000 }, (_, n) => `a${n}=""`);
      const deep = x('Delete', x('Object', x('Key', `a${'<a>'.repeat(20)}${'</a>'.repeat(20)}`)));
      for (const bad of [
        `<!DOCTYPE Delete>${x('Delete', one)}`,
        deep,
        `<Delete ${attributes.join(' ')}>${one}</Delete>`,
        `<Delete>${one}`,
        x('Other', one),
        '',
      ]) {
        assert.equal(
          outcome(await alice.send('POST', `${b}?delete`, { body: bad })),
          '400 MalformedXML',
        );
      }
      await using small = await store.gateway({ settings: { maxXmlBytes: 20 } });
      await small.client.expect('400 MaxMessageLengthExceeded', `POST ${b}?delete`, { body });
    });

    it('S3-65: answers reads of settings that it lacks as unset', async () => {
      const b = await store.bucket();
      const codes = {
        policy: 'NoSuchBucketPolicy',
        'object-lock': 'ObjectLockConfigurationNotFoundError',
        website: 'NoSuchWebsiteConfiguration',
        replication: 'ReplicationConfigurationNotFoundError',
        encryption: 'ServerSideEncryptionConfigurationNotFoundError',
      };
      for (const [name, code] of Object.entries(codes)) {
        await alice.expect(`404 ${code}`, `GET ${b}?${name}`);
      }
      for (const name of ['website', 'replication']) {
        await alice.expect('501 NotImplemented', `PUT ${b}?${name}`);
      }
      await alice.expect('404 NoSuchBucket', 'GET /no-such-bucket?policy');
    });
  });
}
