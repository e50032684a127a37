import assert from 'node:assert/strict';
import { test } from 'node:test';
import { credentialsIn, locationIn, rate, time } from './site-arguments.js';

test('a time has a date and a minute, and is local without a zone', () => {
  assert.equal(time('2024-02-29T13:59Z'), Date.UTC(2024, 1, 29, 13, 59));
  assert.equal(time('2024-02-29 13:59:07.5+02:00'), Date.UTC(2024, 1, 29, 11, 59, 7, 500));
  assert.equal(time('2024-02-29 13:59'), new Date(2024, 1, 29, 13, 59).getTime());
  for (const text of [
    '2023-02-29T13:59Z',
    '2024-13-01T00:00Z',
    '2024-02-01',
    '13:59',
    'yesterday',
  ]) {
    assert.throws(() => time(text), /Expected a time/, text);
  }
  assert.throws(() => time('2999-01-01T00:00Z'), /in the future/);
});

test('a rate is in bytes, and bits are refused', () => {
  assert.deepEqual(['0', '500k', '2MiB', '1.5MB/s'].map(rate), [
    0,
    512_000,
    2 ** 21,
    1.5 * 2 ** 20,
  ]);
  for (const text of ['10Mb', '10Mbit', '-1', 'fast'])
    assert.throws(() => rate(text), /Expected/, text);
});

test("credentials are one pair, or one profile in Amazon's form", () => {
  const profile = '[a]\naws_access_key_id = id\naws_secret_access_key = se:c/r+et\n';
  for (const text of ['id:se:c/r+et\n', profile]) {
    assert.deepEqual(credentialsIn(text), { id: 'id', secret: 'se:c/r+et' });
  }
  for (const text of ['', 'secret', 'id:one\nid:two', profile + profile]) {
    assert.throws(() => credentialsIn(text), /one access key/);
  }
});

test('a host without https:// is not taken for a folder', () => {
  for (const text of ['127.0.0.1:9000/vault', 's3.example/vault/office', 'nas:9000/vault']) {
    assert.throws(() => locationIn(text), /If that is a host, write https:/);
  }
  for (const text of ['usb/copy', '../copy.d', '/mnt/a.b'])
    assert.match(locationIn(text), /copy|a\.b/);
});
