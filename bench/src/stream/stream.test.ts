import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseStreamOptions, streamTable } from './stream.js';

test('the options of the stream benchmark are checked', () => {
  const options = parseStreamOptions(['--only', 'grpc', '--tls', 'on', '--set', 'raft.a=b=c']);
  assert.deepEqual(
    [options.paths, options.tls, options.settings],
    [['grpc'], [true], { 'raft.a': 'b=c' }],
  );
  assert.throws(() => parseStreamOptions(['--only', 'etcd']), /takes kontiki, ratis, grpc/);
  assert.throws(() => parseStreamOptions(['--streams', '0']), /whole number/);
});

test('each row is compared with the data stream that has the same TLS', () => {
  const row = { cpuSecondsPerGigabyte: 1, peakMegabytes: 2 };
  const table = streamTable([
    { ...row, path: 'kontiki', tls: false, megabytesPerSecond: 900 },
    { ...row, path: 'kontiki', tls: true, megabytesPerSecond: 300 },
    { ...row, path: 'grpc', tls: true, megabytesPerSecond: 120 },
  ]);
  assert.equal(
    table.split('\n').at(-1),
    '| Kontiki, gRPC writes | mutual | 120 | 1.0 | 2 | 2.50 |',
  );
});
