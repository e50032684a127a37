import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { encode, texts } from '../http-client.test-support.js';
import { type TestStore, versioning } from '../store.test-support.js';

const byBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));

/** The keys and the common prefixes of a page, merged. */
function entriesOf(xml: string): string[] {
  const names = [...texts(xml, 'Key'), ...texts(xml, 'Prefix').slice(1)];
  return names.map(xml.includes('<EncodingType>') ? decodeURIComponent : String).sort(byBytes);
}

function modelOf(keys: string[], prefix: string, delimiter: string, after: string): string[] {
  const entries = keys
    .filter((key) => key.startsWith(prefix))
    .map((key) => {
      const at = delimiter === '' ? -1 : key.indexOf(delimiter, prefix.length);
      return at < 0 ? key : key.slice(0, at + delimiter.length);
    });
  return [...new Set(entries)].filter((entry) => byBytes(entry, after) > 0).sort(byBytes);
}

export function describeListing(store: TestStore): void {
  const { alice } = store;
  async function bucketWith(...keys: string[]): Promise<string> {
    const b = await store.bucket();
    await Promise.all(keys.map((key) => alice.put(`${b}/${encode(key)}`)));
    return b;
  }
  const list = async (target: string) => (await alice.get(target)).text;

  describe('listing', () => {
    it('S3-42: orders keys by their UTF-8 bytes', async () => {
      const keys = ['a-b', 'a.b', 'a/', 'a0', '\uff5e', '\u{1f600}'];
      assert.deepEqual(texts(await list(await bucketWith(...keys)), 'Key'), keys);
    });

    it('S3-43: rolls keys up to common prefixes, which count once', async () => {
      const b = await bucketWith('a--1', 'a--2', 'b', 'c--1', 'd--1');
      const page = await list(`${b}?delimiter=--&max-keys=3`);
      assert.deepEqual(entriesOf(page), ['a--', 'b', 'c--']);
      await alice.put(`${b}?versioning`, versioning('Enabled'));
      await alice.expect(204, `DELETE ${b}/c--1`);
      assert.deepEqual(entriesOf(await list(`${b}?delimiter=--`)), ['a--', 'b', 'd--']);
      assert.deepEqual(entriesOf(await list(`${b}?delimiter=&prefix=a-`)), ['a--1', 'a--2']);
    });

    it('S3-44: limits a page, and says exactly whether more follows', async () => {
      const b = await bucketWith('a', 'b');
      for (const [maxKeys, count, isTruncated] of [
        [0, 0, false],
        [1, 1, true],
        [2, 2, false],
        [5000, 2, false],
      ]) {
        const page = await list(`${b}?max-keys=${maxKeys}`);
        assert.deepEqual(
          [texts(page, 'Key').length, texts(page, 'IsTruncated')],
          [count, [`${isTruncated}`]],
        );
      }
      for (const bad of ['-1', 'many'])
        await alice.expect('400 InvalidArgument', `GET ${b}?max-keys=${bad}`);
      const entry =
        /<Key>a<.*<LastModified>.*<ETag>.*<Size>0<.*<StorageClass>STANDARD<.*<ID>alice</;
      assert.match(await list(b), entry);
      assert.match(await list(`${b}?list-type=2&fetch-owner=true`), entry);
      assert.doesNotMatch(await list(`${b}?list-type=2`), /Owner/);
      const ref = {
        volume: 's3v',
        bucket: b.slice(1),
        owner: 'alice',
        data: { size: 0, blocks: [] },
      };
      await Promise.all(
        Array.from({ length: 999 }, (_, n) => store.om.call('commitKey', { ...ref, key: `k${n}` })),
      );
      for (const query of ['', '&max-keys=1001']) {
        const page = await list(`${b}?list-type=2${query}`);
        assert.deepEqual(
          [texts(page, 'KeyCount'), texts(page, 'IsTruncated')],
          [['1000'], ['true']],
        );
      }
    });

    it('S3-45: continues after a marker or a token, on any gateway', async () => {
      const b = await bucketWith('a/1', 'a/2', 'b', 'c');
      const v1 = await list(`${b}?delimiter=/&max-keys=1`);
      assert.deepEqual(
        ['Marker', 'NextMarker', 'Delimiter'].map((name) => texts(v1, name)),
        [[''], ['a/'], ['/']],
      );
      assert.doesNotMatch(await list(`${b}?max-keys=1`), /NextMarker|Delimiter/);
      assert.deepEqual(entriesOf(await list(`${b}?delimiter=/&marker=a/1`)), ['b', 'c']);
      assert.deepEqual(entriesOf(await list(`${b}?list-type=2&prefix=b&start-after=a`)), ['b']);
      const first = await list(`${b}?list-type=2&delimiter=/&max-keys=2&continuation-token=`);
      assert.deepEqual(
        [texts(first, 'KeyCount'), texts(first, 'ContinuationToken')],
        [['2'], ['']],
      );
      const [token] = texts(first, 'NextContinuationToken');
      await using other = await store.gateway();
      const { text } = await other.client.get(
        `${b}?list-type=2&start-after=z&continuation-token=${token}`,
      );
      assert.deepEqual(
        ['Key', 'StartAfter', 'ContinuationToken'].map((name) => texts(text, name)),
        [['c'], ['z'], [token]],
      );
      await alice.expect('400 InvalidArgument', `GET ${b}?list-type=2&continuation-token=bad`);
    });

    it('S3-46: encodes names for URLs on request, and otherwise for XML', async () => {
      const b = await bucketWith('a +/<\r&');
      const v2 = await list(`${b}?list-type=2&encoding-type=url&prefix=a%20&start-after=%2B`);
      const names = ['EncodingType', 'Key', 'Prefix', 'StartAfter'];
      assert.deepEqual(
        names.flatMap((name) => texts(v2, name)),
        ['url', 'a%20%2B/%3C%0D%26', 'a%20', '%2B'],
      );
      const v1 = await list(`${b}?encoding-type=url&prefix=a%20&delimiter=%2B`);
      assert.deepEqual([texts(v1, 'Prefix'), texts(v1, 'Delimiter')], [['a ', 'a%20%2B'], ['%2B']]);
      assert.ok((await list(b)).includes('<Key>a +/&lt;&#xd;&amp;</Key>'));
      await alice.expect('400 InvalidArgument', `GET ${b}?encoding-type=rot13`);
    });

    it('agrees with a model for random keys, prefixes, delimiters and page sizes', async () => {
      const unit = fc.constantFrom(
        'a',
        'b',
        '/',
        '/',
        '-',
        '0',
        ' ',
        '+',
        '%',
        '\uff5e',
        '\u{1f600}',
      );
      const text = (maxLength: number, minLength = 0) => fc.string({ unit, minLength, maxLength });
      const keys = [...new Set(await fc.sample(text(5, 1), 60))];
      const b = await bucketWith(...keys);
      const styles = [
        { query: 'list-type=2', start: 'start-after', next: 'continuation-token' },
        { query: 'x-id=1', start: 'marker', next: 'marker' },
        { query: 'versions', start: 'key-marker', next: 'key-marker' },
      ];
      const input = [
        fc.constantFrom(...styles),
        text(2),
        text(2),
        text(3),
        fc.integer({ min: 1, max: 25 }),
      ] as const;
      const property = fc.property(...input, async (style, prefix, delimiter, after, size) => {
        const query = `${style.query}&encoding-type=url&max-keys=${size}`;
        const target = `${b}?${query}&prefix=${encode(prefix)}&delimiter=${encode(delimiter)}`;
        const expected = modelOf(keys, prefix, delimiter, after);
        let position = `${style.start}=${encode(after)}`;
        do {
          const page = await list(`${target}&${position}`);
          assert.deepEqual(entriesOf(page), expected.splice(0, size), JSON.stringify(keys));
          assert.deepEqual(texts(page, 'IsTruncated'), [`${expected.length > 0}`]);
          const names = ['NextContinuationToken', 'NextMarker', 'NextKeyMarker'];
          const [next] = names.flatMap((name) => texts(page, name));
          position = `${style.next}=${next ?? texts(page, 'Key').at(-1)}`;
        } while (expected.length > 0);
      });
      await fc.assert(property, { numRuns: 100 });
    });
  });
}
