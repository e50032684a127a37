import assert from 'node:assert/strict';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { locationOf } from './location.js';
import { checkedLookup } from './s3-connection.js';

test('a URL names an origin, a bucket and a prefix, in one spelling', () => {
  const location = locationOf({ url: 'HTTPS://S3.example:443/vault//a/b/' });
  assert.ok(location.kind === 'bucket');
  const { url, bucket, prefix } = location;
  assert.deepEqual([url, bucket, prefix], ['https://s3.example/vault/a/b', 'vault', 'a/b/']);
  assert.equal(locationOf({ url: 'http://127.0.0.1:9000/vault' }).kind, 'bucket');
  assert.equal(locationOf({ url: 'http://nas.example/vault', allowHttp: true }).kind, 'bucket');
});

test('a URL that is unsafe or incomplete is refused, without its password', () => {
  for (const [url, message] of [
    ['http://nas.example/vault', /without TLS.*--allow-http/],
    ['s3://vault/copy', /does not begin with https/],
    ['https://s3.example/', /names no bucket/],
    ['https://s3.example/vault/a b', /is not usable/],
    ['https://ann:hunter2@s3.example/vault', /^(?!.*hunter2).*has a user/],
    ['copy', /nor an absolute path/],
    ['https://169.254.7.7/vault', /link-local/],
    ['https://[::ffff:169.254.7.7]/vault', /link-local/],
    ['https://[fe80::7]/vault', /link-local/],
  ] as const) {
    assert.throws(() => locationOf({ url }), { reason: 'InvalidArgument', message }, url);
  }
});

test('a name is refused if any of its addresses is link-local', async () => {
  const resolve = (...addresses: string[]) =>
    promisify(checkedLookup(async () => addresses.map((address) => ({ address, family: 4 }))))(
      's3.example',
      { all: true },
    );
  assert.deepEqual(await resolve('192.0.2.1'), [{ address: '192.0.2.1', family: 4 }]);
  await assert.rejects(resolve('192.0.2.1', '169.254.7.7'), /link-local address 169.254.7.7/);
  await assert.rejects(resolve('fe80::7%eth0'), /link-local/);
});
