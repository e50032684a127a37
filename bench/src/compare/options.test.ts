import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseCompareOptions } from './options.js';

test('--only and --against select rows', () => {
  const select = (...args: string[]) =>
    parseCompareOptions(args).rows.map(({ name, against }) => `${name} ${against}`);
  assert.deepEqual(select('--only', 'values'), ['values hashicorp', 'values etcd']);
  assert.deepEqual(select('--only', 'latency', '--against', 'etcd'), ['latency etcd']);
});

for (const [args, message] of [
  [['--only', 'nothing'], /--only nothing: expected large, /],
  [['--against', 'kontiki'], /expected ratis, hashicorp, etcd/],
  [['--only', 'mixed', '--against', 'etcd'], /no row matches/],
  [['--only', 'mixed', '--save'], /--save stores a whole run/],
  [['--scale', 'x'], /--scale x: expected a number/],
] as const) {
  test(`compare rejects ${args.join(' ')}`, () => {
    assert.throws(() => parseCompareOptions(args), message);
  });
}
