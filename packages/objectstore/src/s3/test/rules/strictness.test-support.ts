import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it } from 'node:test';
import { digestsOf } from '../../body/digests.js';
import { digest, HttpClient, texts } from '../http-client.test-support.js';
import { type TestStore, versioning, x } from '../store.test-support.js';
import { crc32Of } from './bodies.test-support.js';

const ALL_USERS = 'http://acs.amazonaws.com/groups/global/AllUsers';
const TAG = x('Tag', x('Key', 'a'), x('Value', 'b'));
const RULE = [x('Status', 'Enabled'), x('Expiration', x('Days', 99_999))].join('');
const lifecycle = (filter: string) => x('LifecycleConfiguration', x('Rule', filter, RULE));
const grant = (grantee: string, permission: string) =>
  x('Grant', x('Grantee', grantee), x('Permission', permission));
const OWN_GRANT = grant(x('ID', 'alice'), 'FULL_CONTROL');
const policy = (...grants: string[]) => x('AccessControlPolicy', x('AccessControlList', ...grants));
const part = (number: number, data: string | Buffer) =>
  x('Part', x('PartNumber', number), x('ETag', digest('md5', data)));

/** The document with one slip, for each of its elements and each kind of slip. */
function* slipsOf(document: string): Generator<string> {
  for (const { 0: tag, index } of document.matchAll(/<\w+>/g)) {
    const [before, after] = [document.slice(0, index), document.slice(index + tag.length)];
    yield `${before}${tag.replace('>', ' a="b">')}${after}`;
    yield `${before}${tag}<Unknown/>${after}`;
    if (after.startsWith('<')) yield `${before}${tag}text${after}`;
  }
}

export function describeStrictness(store: TestStore): void {
  const { alice, anonymous } = store;
  async function start(path: string, headers = {}): Promise<string> {
    const { text } = await alice.expect(200, `POST ${path}?uploads`, { headers });
    return `${path}?uploadId=${texts(text, 'UploadId')[0]}`;
  }

  describe('a request does what it says, or is refused', () => {
    it('S3-8: refuses text, elements and attributes where no document has them', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`);
      const upload = await start(`${b}/parts`);
      await alice.put(`${upload}&partNumber=1`, 'data');
      const cors = x('CORSRule', x('AllowedOrigin', '*'), x('AllowedMethod', 'GET'));
      const ownership = x('Rule', x('ObjectOwnership', 'ObjectWriter'));
      const location = x('LocationConstraint', 'here');
      for (const [status, line, body] of [
        [200, `PUT ${b}-new`, x('CreateBucketConfiguration', location, x('Tags', TAG))],
        [200, `PUT ${b}?lifecycle`, lifecycle(x('Filter', x('And', x('Prefix', 'logs/'), TAG)))],
        [200, `PUT ${b}?cors`, x('CORSConfiguration', cors)],
        [204, `PUT ${b}?tagging`, x('Tagging', x('TagSet', TAG))],
        [200, `PUT ${b}/k?tagging`, x('Tagging', x('TagSet', TAG))],
        [200, `PUT ${b}/k?acl`, policy(OWN_GRANT)],
        [200, `PUT ${b}?ownershipControls`, x('OwnershipControls', ownership)],
        [200, `POST ${upload}`, x('CompleteMultipartUpload', part(1, 'data'))],
        [200, `PUT ${b}?versioning`, versioning('Enabled')],
        [200, `POST ${b}?delete`, x('Delete', x('Object', x('Key', 'k'), x('VersionId', 'null')))],
      ] as const) {
        const refusal = line.endsWith('?acl') ? '400 MalformedACLError' : '400 MalformedXML';
        for (const slip of slipsOf(body)) await alice.expect(refusal, line, { body: slip });
        await alice.expect(status, line, { body });
      }
    });

    it('S3-8: refuses a filter that has lost its predicate, and reads UTF-16', async () => {
      const line = `PUT ${await store.bucket()}?lifecycle`;
      for (const filter of [
        x('Filter', 'logs/'),
        x('Filter', x('And')),
        x('Filter', x('ObjectSizeGreaterThan')),
        x('Filter', x('Prefix', 'logs/'), x('Prefix')),
        x('Filter', x('Prefix', 'logs/'), x('And', x('Prefix'))),
      ]) {
        await alice.expect('400 MalformedXML', line, { body: lifecycle(filter) });
      }
      const valid = lifecycle(x('Prefix', 'é/'));
      const february = valid.replace(/<Days>.*<\/Days>/, x('Date', '2999-02-30T00:00:00Z'));
      await alice.expect('400 InvalidArgument', line, { body: february });
      const declared = `<?xml version="1.0" encoding="ISO-8859-1"?>${valid}`;
      await alice.expect('400 MalformedXML', line, { body: declared });
      await alice.expect(200, line, { body: Buffer.from(`\ufeff${valid}`, 'utf16le') });
      assert.deepEqual(texts((await alice.get(line.slice(4))).text, 'Prefix'), ['é/']);
    });

    it('S3-66: takes no empty value for an absent one', async () => {
      const b = await store.bucket();
      for (const key of ['k', 'other']) await alice.put(`${b}/${key}`, 'data');
      const objects = [x('ETag'), x('VersionId'), x('VersionId', 'undefined')].map((more) =>
        x('Object', x('Key', 'k'), more),
      );
      const body = x('Delete', ...objects, x('Object', x('Key', 'other')));
      const { text } = await alice.expect(200, `POST ${b}?delete`, { body });
      const codes = ['PreconditionFailed', 'NoSuchVersion', 'NoSuchVersion'];
      assert.deepEqual([texts(text, 'Code'), texts(text, 'Deleted')], [codes, [x('Key', 'other')]]);
      await alice.expect('412 PreconditionFailed', `GET ${b}/k`, { headers: { 'if-match': '' } });
      for (const headers of [
        { 'x-amz-server-side-encryption': '' },
        { 'if-none-match': '""' },
        { 'x-amz-copy-source': `${b}/k`, 'x-amz-copy-source-if-match': '' },
        { 'x-amz-copy-source': `${b}/k`, 'x-amz-copy-source-if-unmodified-since': 'yesterday' },
        { 'x-amz-copy-source': `${b}/k?.txt` },
      ]) {
        await alice.expect('400 InvalidArgument', `PUT ${b}/new`, { headers });
      }
      await alice.expect(404, `HEAD ${b}/new`);
    });

    it('S3-66: refuses the parameters that an operation does not take', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'data');
      const upload = await start(`${b}/k`);
      for (const line of [
        `GET ${upload}&part&partNumber=1`,
        `GET ${b}?search=.jpg`,
        `PUT ${b}/k?append=true`,
        `PUT ${b}/k?x-amz-acl=public-read`,
      ]) {
        await alice.expect('501 NotImplemented', line);
      }
      for (const line of [
        `GET ${b}?start-after=k`,
        `GET ${b}?list-type=2&marker=k`,
        `GET ${b}?list-type=2&fetch-owner=yes`,
        `GET ${b}?prefix=a&prefix=b`,
        `GET ${b}?versions&key-marker=k&version-id-marker=nonsense`,
        `GET ${b}?list-type=2&StartAfter=k`,
        `GET ${b}/k?VersionId=null`,
        `DELETE ${b}/k?versionid=null`,
        `GET ${b}/k?versionId=nonsense`,
        `DELETE ${b}/k?versionId=nonsense`,
        `DELETE ${b}?prefix=k`,
        `DELETE ${upload}&partNumber=1`,
      ]) {
        await alice.expect('400 InvalidArgument', line);
      }
      await alice.get(`${b}?list-type=2&marker=&x-id=List&_=1&metadata=true&v=3`);
      assert.equal((await alice.get(`${b}/k?v=3&utm_source=mail&12345`)).text, 'data');
    });

    it('S3-66: refuses the headers and bodies that an operation does not take', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'data');
      for (const [expected, line, name, value] of [
        ['400 InvalidRequest', `PUT ${b}/k`, 'content-range', 'bytes 0-0/4'],
        ['400 InvalidRequest', `DELETE ${b}/k`, 'range', 'bytes=0-1'],
        ['400 InvalidRequest', `PUT ${b}/k`, 'x-amz-checksum-type', 'COMPOSITE'],
        ['501 NotImplemented', `PUT ${b}/k`, 'x-amz-copy-source-if-match', '*'],
        ['501 NotImplemented', `PUT ${b}/k`, 'x-amz-newer-than-this-store', 'true'],
        ['501 NotImplemented', `PUT ${b}/k`, 'x-amz-meta-snowball-auto-extract', 'true'],
        ['501 NotImplemented', `PUT ${b}/k`, 'if-modified-since', new Date().toUTCString()],
        ['501 NotImplemented', `POST ${b}/k?uploads`, 'if-none-match', '*'],
        ['501 NotImplemented', `DELETE ${b}/k?tagging`, 'if-match', '"other"'],
        ['501 NotImplemented', `GET ${b}/k?tagging`, 'if-match', '"other"'],
        ['501 NotImplemented', `PUT ${b}-new`, 'x-amz-tagging', 'a=b'],
        ['403 AccessDenied', `PUT ${b}-new`, 'x-amz-expected-bucket-owner', 'bob'],
      ] as const) {
        await alice.expect(expected, line, { headers: { [name]: value } });
      }
      const zipped = { 'transfer-encoding': 'gzip, chunked', 'content-length': undefined };
      await alice.expect('501 NotImplemented', `PUT ${b}/k`, { headers: zipped, body: 'x' });
      const headers = { 'content-length': `${TAG.length}` };
      await alice.expect('400 InvalidRequest', `DELETE ${b}/k`, { headers, body: TAG });
      const mixed = {
        'x-amz-sdk-checksum-algorithm': 'SHA256',
        'x-amz-checksum-crc32': crc32Of('x'),
      };
      await alice.expect('400 BadDigest', `PUT ${b}/k`, { headers: mixed, body: 'x' });
      assert.equal((await alice.get(`${b}/k`, { 'x-amz-unknown': '1' })).text, 'data');
    });

    it('S3-6: answers a request that is followed by surplus bytes', async () => {
      const b = await store.bucket();
      const { headers } = alice.sign('PUT', `${b}/k`, { body: 'ba' });
      const head = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
      const request = `PUT ${b}/k HTTP/1.1\r\n${head.join('')}\r\nba`;
      const broken = `PUT ${b}/k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nnonsense`;
      for (const surplus of ['r', broken]) {
        using wire = await alice.wire(request + surplus);
        await wire.closed;
        assert.match(wire.received, /^HTTP\/1.1 200 /);
      }
      assert.equal((await alice.get(`${b}/k`)).text, 'ba');
    });

    it('S3-13: says so if the secret was used with white space around it', async () => {
      const { accessKeyId, secretAccessKey: secret } = store.credentials;
      const messageFor = async (secretAccessKey: string) => {
        const client = new HttpClient(store.port, { accessKeyId, secretAccessKey });
        return (await client.expect('403 SignatureDoesNotMatch', 'GET /')).text;
      };
      for (const stray of [`${secret}\n`, `${secret}\r\n`, `\ufeff${secret}`, `${secret} `]) {
        assert.match(await messageFor(stray), /white space/);
      }
      assert.doesNotMatch(await messageFor(`${secret}x`), /white space/);
    });

    it('S3-24: takes back its own ACL documents', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/open`, '', { 'x-amz-acl': 'public-read' });
      await alice.put(`${b}/k`);
      await alice.put(`${b}/k?acl`, (await alice.get(`${b}/open?acl`)).text);
      await anonymous.get(`${b}/k`);
      await alice.put(`${b}/k?acl`, policy(OWN_GRANT, grant(x('URI', ALL_USERS), 'READ_ACP')));
      await anonymous.get(`${b}/k?acl`);
      await alice.put(`${b}/k?acl`, policy(OWN_GRANT));
      await anonymous.expect('403 AccessDenied', `GET ${b}/k`);
    });

    it("S3-26: refuses to create one's own bucket again with other settings", async () => {
      const b = await store.bucket({ 'x-amz-acl': 'public-read' });
      for (const options of [
        { headers: { 'x-amz-acl': 'private' } },
        { headers: { 'x-amz-object-ownership': 'ObjectWriter' } },
        { body: x('CreateBucketConfiguration', x('Tags', TAG)) },
        { body: x('CreateBucketConfiguration', x('LocationConstraint', 'eu-west-1')) },
      ]) {
        await alice.expect('409 BucketAlreadyOwnedByYou', `PUT ${b}`, options);
      }
      await alice.put(b, '', { 'x-amz-acl': 'public-read' });
      await anonymous.get(b);
    });

    it('S3-26: keeps the ownership controls of a bucket, and follows them', async () => {
      const b = await store.bucket({ 'x-amz-object-ownership': 'BucketOwnerPreferred' });
      const { text } = await alice.get(`${b}?ownershipControls`);
      assert.deepEqual(texts(text, 'ObjectOwnership'), ['BucketOwnerPreferred']);
      const admin = await store.createKey({ user: 'root', isAdmin: true });
      await admin.put(`${b}/given`, '', { 'x-amz-acl': 'bucket-owner-full-control' });
      await admin.put(`${b}/kept`);
      assert.deepEqual(texts((await alice.get(b)).text, 'ID'), ['alice', 'root']);
      await alice.expect(204, `DELETE ${b}?ownershipControls`);
      await alice.expect('404 OwnershipControlsNotFoundError', `GET ${b}?ownershipControls`);
      const headers = { 'x-amz-object-ownership': 'Nonsense' };
      await alice.expect('400 InvalidArgument', `PUT ${b}-new`, { headers });
      const body = text.replace('BucketOwnerPreferred', 'Nonsense');
      await alice.expect('400 MalformedXML', `PUT ${b}?ownershipControls`, { body });
    });

    it('S3-33: answers a suffix range of an empty object with all of it', async () => {
      const path = `${await store.bucket()}/k`;
      await alice.put(path);
      assert.equal(
        (await alice.get(path, { range: 'bytes=-8' })).headers['content-range'],
        undefined,
      );
      await alice.expect('416 InvalidRange', `GET ${path}`, { headers: { range: 'bytes=-0' } });
    });

    it('S3-49: allows gaps only without checksums, and then counts the parts from 1', async () => {
      const path = `${await store.bucket()}/k`;
      const body = x('CompleteMultipartUpload', part(3, 'data'));
      for (const [expected, headers] of [
        ['400 InvalidPartOrder', { 'x-amz-checksum-algorithm': 'CRC32' }],
        [200, {}],
      ] as const) {
        const upload = await start(path, headers);
        await alice.put(`${upload}&partNumber=3`, 'data');
        await alice.expect(expected, `POST ${upload}`, { body });
      }
      const { text } = await alice.get(`${path}?attributes`, {
        'x-amz-object-attributes': 'ObjectParts',
      });
      assert.deepEqual(texts(text, 'PartNumber'), ['1']);
    });

    it('S3-51: verifies the CRC64NVME of an upload that named no algorithm', async () => {
      const path = `${await store.bucket()}/k`;
      const upload = await start(path);
      const contents = [randomBytes(300_000), Buffer.from('left out'), Buffer.from('end')];
      for (const [n, data] of contents.entries())
        await alice.put(`${upload}&partNumber=${n + 1}`, data);
      const body = x('CompleteMultipartUpload', part(1, contents[0]!), part(3, contents[2]!));
      const [wrong, right] = await Promise.all(
        [contents, contents.toSpliced(1, 1)].map(async (chosen) => {
          const { CRC64NVME } = await digestsOf(['CRC64NVME'], Buffer.concat(chosen));
          return { 'x-amz-checksum-crc64nvme': CRC64NVME!.toString('base64') };
        }),
      );
      await alice.expect('400 BadDigest', `POST ${upload}`, { body, headers: wrong! });
      await alice.expect(200, `POST ${upload}`, { body, headers: right! });
      const { headers } = await alice.get(path, { 'x-amz-checksum-mode': 'ENABLED' });
      assert.equal(headers['x-amz-checksum-crc64nvme'], right!['x-amz-checksum-crc64nvme']);
    });

    it('S3-67: commits nothing for a key that is revoked or replaced meanwhile', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'data');
      const upload = await start(`${b}/k`);
      await alice.put(`${upload}&partNumber=1`, 'data');
      const key = { id: 'SHORTLIVED', secret: 'first', user: 'alice' };
      const copy = { headers: { 'x-amz-copy-source': `${b}/k` } };
      let isReplaced = false;
      // The key is revoked after the gateway has checked it, just before its command is logged.
      await using gateway = await store.gateway({
        om: {
          async call(method, args) {
            if (!/^(lookup|get|list)/.test(method)) {
              await store.om.call('revokeAccessKey', { id: key.id });
              const again = { key: { ...key, secret: 'second' } };
              if (isReplaced) await store.om.call('createAccessKey', again);
            }
            return await store.om.call(method, args);
          },
        },
      });
      const client = new HttpClient(gateway.port, {
        accessKeyId: key.id,
        secretAccessKey: 'first',
      });
      for (isReplaced of [false, true]) {
        for (const [line, options] of [
          [`PUT ${b}-new`],
          [`DELETE ${b}`],
          [`PUT ${b}?versioning`, { body: versioning('Enabled') }],
          [`DELETE ${b}?cors`],
          [`PUT ${b}/k`, { body: 'new' }],
          [`PUT ${b}/copy`, copy],
          [`PUT ${b}/k?acl`, { body: policy(OWN_GRANT) }],
          [`DELETE ${b}/k?tagging`],
          [`DELETE ${b}/k`],
          [`POST ${b}?delete`, { body: x('Delete', x('Object', x('Key', 'k'))) }],
          [`POST ${b}/k?uploads`],
          [`PUT ${upload}&partNumber=2`, { body: 'new' }],
          [`PUT ${upload}&partNumber=2`, copy],
          [`POST ${upload}`, { body: x('CompleteMultipartUpload', part(1, 'data')) }],
          [`DELETE ${upload}`],
        ] as const) {
          await store.om.call('createAccessKey', { key });
          await client.expect('403 InvalidAccessKeyId', line, options);
          if (isReplaced) await store.om.call('revokeAccessKey', { id: key.id });
        }
      }
      assert.equal((await alice.get(`${b}/k`)).text, 'data');
    });
  });
}
