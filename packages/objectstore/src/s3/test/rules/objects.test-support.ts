import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it } from 'node:test';
import { collect, digest, encode, texts } from '../http-client.test-support.js';
import { type TestStore, x } from '../store.test-support.js';

export const tagging = (...tags: string[][]): string =>
  x('Tagging', x('TagSet', ...tags.map(([k, v]) => x('Tag', x('Key', k!), x('Value', v!)))));

export function describeObjects(store: TestStore): void {
  const { alice, bob, anonymous } = store;
  describe('objects', () => {
    it('S3-28: takes any 1024 bytes as a key, never as a file name', async () => {
      const b = await store.bucket();
      const keys = ['a', 'a/', 'a/b', 'a//b', '/a', '.', '..', 'a\\b', '\0', 'é'.repeat(512)];
      const path = (key: string) => `${b}/${encode(key).replaceAll('%2F', '/')}`;
      for (const key of keys) await alice.put(path(key), key);
      for (const key of keys) assert.equal((await alice.get(path(key))).text, key);
      await alice.expect('400 KeyTooLongError', `PUT ${path(`${'é'.repeat(512)}a`)}`);
      for (const key of ['a/', 'a/b', 'a//b']) await alice.expect(204, `DELETE ${path(key)}`);
      const { text } = await alice.get(`${b}?delimiter=/&prefix=a`);
      assert.deepEqual(texts(text, 'CommonPrefixes'), []);
    });

    it('S3-29: shows each write on every gateway, and finishes a read in progress', async () => {
      const b = await store.bucket();
      await using other = await store.gateway();
      const old = randomBytes(12_000_000);
      await alice.put(`${b}/k`, old);
      const reading = await other.client.open(
        'GET',
        `${b}/k`,
        other.client.sign('GET', `${b}/k`).headers,
      );
      await alice.put(`${b}/k`, 'new');
      assert.equal((await other.client.get(`${b}/k`)).text, 'new');
      await other.client.expect(204, `DELETE ${b}/k`);
      await alice.expect(404, `HEAD ${b}/k`);
      assert.deepEqual(texts((await alice.get(b)).text, 'Key'), []);
      assert.ok((await collect(reading)).bytes.equals(old));
    });

    it('S3-30: uses the MD5 as ETag, and one instant as Last-Modified', async () => {
      const b = await store.bucket();
      for (const body of [Buffer.alloc(0), randomBytes(1_048_576), randomBytes(300_000)]) {
        assert.equal((await alice.put(`${b}/k`, body)).headers.etag, `"${digest('md5', body)}"`);
      }
      const { headers } = await alice.get(`${b}/k`);
      const { text } = await alice.get(b);
      assert.deepEqual(texts(text, 'ETag'), [headers.etag]);
      assert.equal(
        Date.parse(texts(text, 'LastModified')[0]!),
        Date.parse(headers['last-modified']!),
      );
    });

    it('serves a key of another protocol, with a stable ETag and safe headers', async () => {
      const b = await store.bucket();
      await store.om.call('commitKey', {
        volume: 's3v',
        bucket: b.slice(1),
        key: 'k',
        owner: 'hadoop',
        data: await store.data.write(Buffer.from('data')),
        attributes: {
          metadata: [
            ['City', '東京'],
            ['a b', 'c'],
            ['d', 'e\r\nf: g'],
          ],
        },
      });
      const { headers, text } = await alice.get(`${b}/k`);
      assert.equal(text, 'data');
      await alice.get(`${b}/k`, { 'if-match': headers.etag });
      assert.equal(Buffer.from(`${headers['x-amz-meta-city']}`, 'latin1').toString(), '東京');
      assert.equal(headers['x-amz-missing-meta'], '2');
    });

    it('S3-31: returns headers and metadata as the bytes that were given', async () => {
      const b = await store.bucket();
      const utf8 = Buffer.from('naïve à 東京').toString('latin1');
      const headers = {
        'content-type': 'text/x; a=b',
        'cache-control': 'no-cache',
        'content-disposition': `attachment; filename="${utf8}"`,
        'content-encoding': 'gzip',
        'content-language': 'fr',
        expires: 'never',
        'x-amz-meta-text': utf8,
        'x-amz-meta-empty': '',
        'x-amz-meta-__proto__': 'p',
      };
      using wire = await alice.begin('PUT', `${b}/k`, {
        body: 'abc',
        headers: { ...headers, 'x-amz-tagging': 'a' },
      });
      wire.socket.write('abc');
      await wire.until(/200 OK/);
      for (const method of ['GET', 'HEAD']) {
        const got = (await alice.send(method, `${b}/k`)).headers;
        for (const [name, value] of Object.entries(headers)) assert.equal(got[name], value, name);
      }
      await alice.put(`${b}/k`);
      const got = (await alice.get(`${b}/k`)).headers;
      assert.equal(got['content-type'], 'binary/octet-stream');
      assert.deepEqual(
        Object.keys(got).filter((name) => /meta|tagging|expires/.test(name)),
        [],
      );
      await alice.put(`${b}/k`, '', { 'x-amz-meta-a': 'v'.repeat(2047) });
      const large = { headers: { 'x-amz-meta-a': 'v'.repeat(2048) } };
      await alice.expect('400 MetadataTooLarge', `PUT ${b}/k`, large);
    });

    it('S3-32: gives GET and HEAD the same headers, with signed overrides', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'data', { 'x-amz-acl': 'public-read', 'cache-control': 'a' });
      const target = `${b}/k?response-content-type=a%2Fb&response-cache-control=b`;
      const [got, head] = await Promise.all(
        ['GET', 'HEAD'].map(async (method) => {
          const {
            date: _date,
            'x-amz-request-id': _id,
            ...rest
          } = (await alice.send(method, target)).headers;
          return rest;
        }),
      );
      assert.deepEqual(got, head);
      const names = ['content-type', 'cache-control', 'content-length', 'accept-ranges'];
      assert.deepEqual(
        names.map((name) => got![name]),
        ['a/b', 'b', '4', 'bytes'],
      );
      await anonymous.expect('400 InvalidRequest', `GET ${target}`);
      await alice.expect('400 InvalidArgument', `GET ${b}/k?response-expires=a%0D%0Ab:c`);
    });

    it('S3-33: serves ranges', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, '0123456789');
      await alice.put(`${b}/empty`);
      const range = (text: string) => ({ headers: { range: `bytes=${text}` } });
      const cases = { '2-4': '234', '7-': '789', '-2': '89', '8-99': '89', '-99': '0123456789' };
      for (const [text, expected] of Object.entries(cases)) {
        const got = await alice.expect(206, `GET ${b}/k`, range(text));
        assert.equal(got.text, expected);
        assert.equal(got.headers['content-range'], `bytes ${expected[0]}-${expected.at(-1)}/10`);
      }
      for (const text of ['10-', '-0'])
        await alice.expect('416 InvalidRange', `GET ${b}/k`, range(text));
      for (const text of ['0-', '-0'])
        await alice.expect('416 InvalidRange', `GET ${b}/empty`, range(text));
      for (const text of ['0-1,3-4', '4-2', '-', 'x'])
        await alice.expect(200, `GET ${b}/k`, range(text));
      await alice.get(`${b}/k`, { range: 'bytes=0-1', 'if-range': '"older"' });
    });

    it('S3-34: deletes one key or a thousand, whether or not they exist', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/7`);
      await alice.expect(204, `DELETE ${b}/missing`);
      const remove = (count: number, more = '') => ({
        body: x(
          'Delete',
          more,
          ...Array.from({ length: count }, (_, n) => x('Object', x('Key', n))),
        ),
      });
      for (const count of [0, 1001])
        await alice.expect('400 MalformedXML', `POST ${b}?delete`, remove(count));
      const { text } = await alice.expect(200, `POST ${b}?delete`, remove(1000));
      assert.equal(texts(text, 'Deleted').length, 1000);
      await alice.expect(404, `HEAD ${b}/7`);
      const quiet = await alice.expect(200, `POST ${b}?delete`, remove(2, x('Quiet', true)));
      assert.deepEqual(texts(quiet.text, 'Deleted'), []);
    });

    it('S3-35: copies an object, with or without its metadata and tags', async () => {
      const b = await store.bucket();
      const given = { 'x-amz-meta-a': '1', 'x-amz-tagging': 't=1', 'x-amz-acl': 'public-read' };
      const { etag } = (await alice.put(`${b}/a%2Bb%3F`, 'hello', given)).headers;
      const from = { 'x-amz-copy-source': `${b.slice(1)}/a+b%3F`, 'x-amz-meta-a': '2' };
      const { text } = await alice.put(`${b}/same`, '', from);
      assert.deepEqual([texts(text, 'ETag'), texts(text, 'LastModified').length], [[etag], 1]);
      const replace = {
        'x-amz-metadata-directive': 'REPLACE',
        'x-amz-tagging-directive': 'REPLACE',
      };
      await alice.put(`${b}/changed`, '', { ...from, ...replace });
      await alice.expect('400 InvalidRequest', `PUT ${b}/a%2Bb%3F`, { headers: from });
      const summed = await alice.put(`${b}/a%2Bb%3F`, '', {
        ...from,
        'x-amz-checksum-algorithm': 'CRC32',
      });
      assert.deepEqual(texts(summed.text, 'ChecksumCRC32'), ['NhCmhg==']);
      await alice.expect(204, `DELETE ${b}/a%2Bb%3F`);
      const seen = async (key: string) => {
        const { text, headers } = await alice.get(`${b}/${key}`);
        return [text, headers['x-amz-meta-a'], headers['x-amz-tagging-count']];
      };
      assert.deepEqual(await seen('same'), ['hello', '1', '1']);
      assert.deepEqual(await seen('changed'), ['hello', '2', undefined]);
      await anonymous.expect('403 AccessDenied', `GET ${b}/same`);
      await alice.expect('404 NoSuchKey', `PUT ${b}/k`, { headers: from });
      await bob.put(`${b}-bob`);
      const stolen = { headers: { 'x-amz-copy-source': `${b}/same` } };
      await bob.expect('403 AccessDenied', `PUT ${b}-bob/k`, stolen);
      await alice.put(`${b}/same?acl`, '', { 'x-amz-acl': 'public-read' });
      assert.equal((await bob.get(`${b}/same`)).headers['x-amz-tagging-count'], undefined);
      await bob.expect('403 AccessDenied', `PUT ${b}-bob/k`, stolen);
      await bob.put(`${b}-bob/k`, '', { ...stolen.headers, ...replace });
      const badEscape = { headers: { 'x-amz-copy-source': `${b}/100%` } };
      await alice.expect('400 InvalidArgument', `PUT ${b}/k`, badEscape);
    });

    it('S3-36: keeps the tags of objects and buckets', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, '', { 'x-amz-tagging': 'z=a+b%26&k' });
      const tagsOf = async (path: string) =>
        texts((await alice.get(`${path}?tagging`)).text, 'Tag');
      const expected = [x('Key', 'k') + x('Value'), x('Key', 'z') + x('Value', 'a b&')];
      assert.deepEqual(await tagsOf(`${b}/k`), expected);
      assert.equal((await alice.get(`${b}/k`)).headers['x-amz-tagging-count'], '2');
      const many = (count: number) => Array.from({ length: count }, (_, n) => [`${n}`, '']);
      const bad = [
        many(11),
        [['aws:k', '']],
        [['k'.repeat(129), '']],
        [['k', 'v'.repeat(257)]],
        [...many(1), ...many(1)],
      ];
      for (const tags of bad) {
        await alice.expect('400 InvalidTag', `PUT ${b}/k?tagging`, { body: tagging(...tags) });
      }
      const headers = { 'x-amz-tagging': 'k=1&k=2' };
      await alice.expect('400 InvalidArgument', `PUT ${b}/k`, { headers });
      await alice.put(`${b}/k?tagging`, tagging(...many(10)));
      assert.equal((await tagsOf(`${b}/k`)).length, 10);
      await alice.expect(204, `DELETE ${b}/k?tagging`);
      assert.deepEqual(await tagsOf(`${b}/k`), []);
      await alice.expect(204, `PUT ${b}?tagging`, { body: tagging(...many(50)) });
      assert.equal((await tagsOf(b)).length, 50);
      await alice.expect(204, `DELETE ${b}?tagging`);
      await alice.expect('404 NoSuchTagSet', `GET ${b}?tagging`);
    });
  });

  describe('conditions', () => {
    it('S3-38: evaluates the conditions of reads and of copy sources', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'data');
      const { etag = '', 'last-modified': now = '' } = (await alice.get(`${b}/k`)).headers;
      const before = new Date(Date.parse(now) - 1000).toUTCString();
      const cases: [number, Record<string, string>][] = [
        [200, { 'if-match': `"a", ${etag}`, 'if-unmodified-since': before }],
        [200, { 'if-match': etag.slice(1, -1), 'if-modified-since': before }],
        [200, { 'if-unmodified-since': now, 'if-none-match': '"a"', 'if-modified-since': now }],
        [412, { 'if-match': '"a"', 'if-none-match': etag }],
        [412, { 'if-unmodified-since': before }],
        [304, { 'if-match': '*', 'if-none-match': etag }],
        [304, { 'if-modified-since': now }],
      ];
      for (const [status, headers] of cases) {
        const got = await alice.send('GET', `${b}/k`, { headers });
        assert.equal(got.status, status, JSON.stringify(headers));
        if (status === 304)
          assert.deepEqual([got.headers.etag, got.headers['last-modified']], [etag, now]);
        const pairs = Object.entries(headers).map(([name, value]) => [
          `x-amz-copy-source-${name}`,
          value,
        ]);
        const copy = { headers: { ...Object.fromEntries(pairs), 'x-amz-copy-source': `${b}/k` } };
        await alice.expect(status === 200 ? 200 : '412 PreconditionFailed', `PUT ${b}/copy`, copy);
      }
      await alice.expect(304, `GET ${b}/k`, {
        headers: { 'if-none-match': '*', range: 'bytes=99-' },
      });
    });

    it('S3-39: writes on conditions', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/source`, 'data');
      for (const [key, more] of [
        ['put', {}],
        ['copy', { 'x-amz-copy-source': `${b}/source` }],
      ] as const) {
        const write = (expected: string | number, name: string, value = '') =>
          alice.expect(expected, `PUT ${b}/${key}`, { headers: { ...more, [name]: value } });
        await write('404 NoSuchKey', 'if-match', '*');
        await write(200, 'if-none-match', '*');
        const { etag } = (await alice.get(`${b}/${key}`)).headers;
        await write('412 PreconditionFailed', 'if-none-match', '*');
        await write('412 PreconditionFailed', 'if-none-match', etag);
        await write('412 PreconditionFailed', 'if-match', '"other"');
        for (const name of ['if-match', 'if-none-match']) await write('400 InvalidArgument', name);
        await write('501 NotImplemented', 'if-unmodified-since', new Date(0).toUTCString());
        await write(200, 'if-match', etag);
        await write(200, 'if-none-match', '"other"');
      }
    });

    it('S3-40: lets exactly one of many racing creators win, on any gateways', async () => {
      const b = await store.bucket();
      await using other = await store.gateway();
      const headers = { 'if-none-match': '*', expect: '100-continue' };
      // All of them pass the early check before the first one commits.
      const racers = await Promise.all(
        Array.from({ length: 9 }, (_, n) =>
          (n % 2 ? alice : other.client).begin('PUT', `${b}/lock`, { body: `${n}`, headers }),
        ),
      );
      await Promise.all(racers.map((wire) => wire.until(/100 Continue/)));
      for (const [n, wire] of racers.entries()) wire.socket.write(`${n}`);
      await Promise.all(racers.map((wire) => wire.until(/1\.1 (200|412)/)));
      for (const wire of racers) wire.socket.destroy();
      const winners = racers.flatMap((wire, n) =>
        wire.received.includes('200 OK') ? [`${n}`] : [],
      );
      assert.deepEqual(winners, [(await alice.get(`${b}/lock`)).text]);
    });

    it('S3-41: deletes on conditions', async () => {
      const b = await store.bucket();
      const { etag = '' } = (await alice.put(`${b}/a`)).headers;
      await alice.put(`${b}/b`);
      const wrong = { headers: { 'if-match': '"other"' } };
      await alice.expect('412 PreconditionFailed', `DELETE ${b}/a`, wrong);
      await alice.expect(204, `DELETE ${b}/missing`, wrong);
      await alice.expect('400 InvalidArgument', `DELETE ${b}/a`, { headers: { 'if-match': '' } });
      const absent = { headers: { 'if-none-match': '*' } };
      await alice.expect('501 NotImplemented', `DELETE ${b}/a`, absent);
      const object = (key: string, tag: string) => x('Object', x('ETag', tag), x('Key', key));
      const body = x('Delete', object('a', etag.replaceAll('"', '&#34;')), object('b', 'other'));
      const { text } = await alice.expect(200, `POST ${b}?delete`, { body });
      assert.deepEqual(texts(text, 'Deleted'), [x('Key', 'a')]);
      assert.deepEqual(texts(text, 'Code'), ['PreconditionFailed']);
      await alice.expect(204, `DELETE ${b}/b`, { headers: { 'if-match': etag } });
      assert.deepEqual(texts((await alice.get(b)).text, 'Key'), []);
    });
  });
}
