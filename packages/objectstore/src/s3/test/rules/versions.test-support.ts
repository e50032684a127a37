import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { texts } from '../http-client.test-support.js';
import { eventually, type TestStore, versioning, x } from '../store.test-support.js';
import { tagging } from './objects.test-support.js';

const rule = (id: string, ...content: string[]) =>
  x('Rule', id && x('ID', id), ...content.toSpliced(1, 0, x('Status', 'Enabled')));
const lifecycle = (...rules: string[]) => x('LifecycleConfiguration', ...rules);
const prefix = (text: string) => x('Filter', x('Prefix', text));
const days = (count: number) => x('Expiration', x('Days', count));

export function describeVersions(store: TestStore): void {
  const { alice } = store;
  const put = async (path: string, body = '') =>
    (await alice.put(path, body)).headers['x-amz-version-id'];
  const remove = async (path: string) => (await alice.expect(204, `DELETE ${path}`)).headers;
  const versions = async (b: string, name = 'VersionId') =>
    texts((await alice.get(`${b}?versions`)).text, name);
  async function versioned(): Promise<string> {
    const b = await store.bucket();
    await alice.put(`${b}?versioning`, versioning('Enabled'));
    return b;
  }

  describe('versions', () => {
    it('S3-54: makes versions, or replaces the null version while suspended', async () => {
      const b = await store.bucket();
      const status = async () => texts((await alice.get(`${b}?versioning`)).text, 'Status');
      assert.deepEqual([await status(), await put(`${b}/k`, 'old')], [[], undefined]);
      await alice.put(`${b}?versioning`, versioning('Enabled'));
      const id = await put(`${b}/k`, 'versioned');
      assert.deepEqual(await versions(b), [id, 'null']);
      const old = await alice.get(`${b}/k?versionId=null`);
      assert.deepEqual([old.text, old.headers['x-amz-version-id']], ['old', 'null']);
      await alice.put(`${b}?versioning`, versioning('Suspended'));
      await put(`${b}/k`, 'newest');
      assert.deepEqual([await status(), await versions(b)], [['Suspended'], ['null', id]]);
      assert.equal((await remove(`${b}/k`))['x-amz-version-id'], 'null');
      assert.deepEqual(await versions(b, 'Size'), ['9']);
      await alice.expect('400 MalformedXML', `PUT ${b}?versioning`, {
        body: versioning('Disabled'),
      });
    });

    it('S3-55: adds delete markers, and removes versions permanently', async () => {
      const b = await versioned();
      const [first, second] = [await put(`${b}/k`, '1'), await put(`${b}/k`, '2')];
      const { 'x-amz-version-id': marker, 'x-amz-delete-marker': isMarker } = await remove(
        `${b}/k`,
      );
      assert.equal(isMarker, 'true');
      for (const [key, expected] of [
        ['k', 'true'],
        ['missing', 'false'],
      ]) {
        const { headers } = await alice.expect('404 NoSuchKey', `GET ${b}/${key}`);
        assert.equal(headers['x-amz-delete-marker'], expected);
      }
      await alice.expect('405 MethodNotAllowed', `GET ${b}/k?versionId=${marker}`);
      await alice.expect('404 NoSuchVersion', `GET ${b}/k?versionId=0fffffffffffff`);
      await alice.put(`${b}/k?tagging&versionId=${first}`, tagging(['a', 'b']));
      const copy = await alice.put(`${b}/copy`, '', {
        'x-amz-copy-source': `${b}/k?versionId=${first}`,
      });
      assert.equal(copy.headers['x-amz-copy-source-version-id'], first);
      assert.equal((await alice.get(`${b}/copy`)).headers['x-amz-tagging-count'], '1');
      for (const id of [marker, second, second]) {
        assert.equal((await remove(`${b}/k?versionId=${id}`))['x-amz-version-id'], id);
      }
      await alice.expect('400 InvalidArgument', `DELETE ${b}/k?versionId=a%0Ab`);
      assert.equal((await alice.get(`${b}/k`)).text, '1');
      const body = x('Delete', x('Object', x('Key', 'missing')));
      const { text } = await alice.expect(200, `POST ${b}?delete`, { body });
      assert.deepEqual(texts(text, 'DeleteMarker'), ['true']);
      assert.deepEqual(texts(text, 'DeleteMarkerVersionId'), (await versions(b)).slice(-1));
    });

    it('S3-56: lists versions, newest first, also of an unversioned bucket', async () => {
      const b = await versioned();
      const ids = [
        await put(`${b}/a`),
        (await remove(`${b}/a`))['x-amz-version-id'],
        await put(`${b}/a`),
      ];
      ids.reverse().push(await put(`${b}/b`));
      const { text } = await alice.get(`${b}?versions`);
      assert.deepEqual(text.match(/(?<=<)(Version|DeleteMarker)(?=>)/g), [
        'Version',
        'DeleteMarker',
        'Version',
        'Version',
      ]);
      assert.deepEqual(
        [texts(text, 'VersionId'), texts(text, 'IsLatest')],
        [ids, ['true', 'false', 'false', 'true']],
      );
      const page = (await alice.get(`${b}?versions&max-keys=2`)).text;
      assert.deepEqual(
        [texts(page, 'NextKeyMarker'), texts(page, 'NextVersionIdMarker')],
        [['a'], [ids[1]]],
      );
      await remove(`${b}/a?versionId=${ids[1]}`);
      const rest = await alice.get(`${b}?versions&key-marker=a&version-id-marker=${ids[1]}`);
      assert.deepEqual(texts(rest.text, 'VersionId'), ids.slice(2));

      const plain = await store.bucket();
      await put(`${plain}/k`);
      assert.deepEqual(await versions(plain), ['null']);
      await remove(`${plain}/k?versionId=null`);
      await remove(plain);
    });
  });

  describe('lifecycle', () => {
    it('S3-61: validates rules, and returns them in the form that was put', async () => {
      const b = await store.bucket();
      const tag = x('Tag', x('Key', 'k'), x('Value', 'v'));
      const rules = [
        rule('old', x('Prefix', 'a'), days(1)),
        rule('empty', x('Filter'), x('Expiration', x('Date', '2099-01-01T00:00:00.000Z'))),
        rule(
          'tag',
          x('Filter', tag),
          x('NoncurrentVersionExpiration', x('NoncurrentDays', 2), x('NewerNoncurrentVersions', 3)),
        ),
        rule(
          'and',
          x('Filter', x('And', x('Prefix', 'b'), tag, x('ObjectSizeLessThan', 9))),
          days(4),
        ),
        rule(
          'newest',
          prefix(''),
          x('NoncurrentVersionExpiration', x('NewerNoncurrentVersions', 3)),
        ),
      ];
      await alice.put(`${b}?lifecycle`, lifecycle(...rules, rule('', prefix('c'), days(5))));
      const { text } = await alice.get(`${b}?lifecycle`);
      assert.ok(text.includes(rules.join('')), text);
      assert.match(texts(text, 'ID')[5]!, /^\w+$/);
      const abort = x('AbortIncompleteMultipartUpload', x('DaysAfterInitiation', 1));
      const refusals = [
        ['400 InvalidArgument', rules[0]! + rules[0]],
        ['400 InvalidArgument', rule('i'.repeat(256), prefix(''), days(1))],
        ['400 InvalidArgument', rule('zero', prefix(''), days(0))],
        ['400 InvalidArgument', rules[1]!.replace('T00', 'T01')],
        ['400 MalformedXML', rules[0]!.replace('Enabled', 'enabled')],
        ['400 MalformedXML', rule('misspelt', x('Filter', x('prefix', 'a')), days(1))],
        ['400 MalformedXML', rule('all', prefix(''), x('NoncurrentVersionExpiration'))],
        ['400 InvalidArgument', rules[4]!.replace('>3<', '>0<')],
        ['400 MalformedXML', rule('no filter', days(1))],
        ['400 InvalidArgument', rules[2]!.replace('>3<', '>101<')],
        ['400 InvalidRequest', rule('sized', x('Filter', x('ObjectSizeLessThan', 9)), abort)],
        ['501 NotImplemented', rule('cold', prefix(''), x('Transition', x('Days', 1)))],
      ] as const;
      for (const [expected, bad] of refusals)
        await alice.expect(expected, `PUT ${b}?lifecycle`, { body: lifecycle(bad) });
      await remove(`${b}?lifecycle`);
      await alice.expect('404 NoSuchLifecycleConfiguration', `GET ${b}?lifecycle`);
    });

    it('S3-62: shows the expiry date, and expires versions, markers and uploads', async () => {
      const b = await versioned();
      const cleanUp = [
        x('NoncurrentVersionExpiration', x('NoncurrentDays', 1)),
        x('AbortIncompleteMultipartUpload', x('DaysAfterInitiation', 1)),
      ];
      const rules = [
        rule('soon', prefix('tmp/'), days(1), ...cleanUp),
        rule('a "b"', prefix('k'), days(9999)),
      ];
      await alice.put(`${b}?lifecycle`, lifecycle(...rules));
      const shown = String((await alice.put(`${b}/k`)).headers['x-amz-expiration']);
      const { headers } = await alice.expect(200, `HEAD ${b}/k`);
      assert.equal(headers['x-amz-expiration'], shown);
      const [, date] = /^expiry-date="(.* 00:00:00 GMT)", rule-id="a %22b%22"$/.exec(shown) ?? [];
      assert.equal(
        Math.floor((Date.parse(date!) - Date.parse(headers['last-modified']!) - 1) / 86_400_000),
        9999,
      );
      await put(`${b}/tmp/k`);
      await alice.expect(200, `POST ${b}/tmp/k?uploads`);
      await eventually('only k is left', async () => (await versions(b, 'Key')).join() === 'k');
      await eventually(
        'no upload is left',
        async () => !(await alice.get(`${b}?uploads`)).text.includes('<Key>'),
      );
    });

    it('S3-63: expires by the configured length of a day, and keeps a newer write', async () => {
      const b = await store.bucket();
      const filter = x('Filter', x('Tag', x('Key', 'temporary'), x('Value', '')));
      for (const key of ['expired', 'rewritten'])
        await alice.put(`${b}/${key}`, '', { 'x-amz-tagging': 'temporary' });
      await alice.put(`${b}?lifecycle`, lifecycle(rule('tagged', filter, days(1))));
      await put(`${b}/rewritten`, 'new');
      await eventually(
        'it expires',
        async () => (await alice.send('HEAD', `${b}/expired`)).status === 404,
      );
      assert.equal((await alice.get(`${b}/rewritten`)).text, 'new');
    });
  });
}
