import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseOptions } from './options.js';

const DEFAULTS = { inFlight: 256, sizeBytes: 128, seconds: 15, warmupSeconds: 5 };

test('omitted options take their defaults', () => {
  const options = parseOptions([], DEFAULTS);
  assert.deepEqual(
    { ...options },
    {
      ...DEFAULTS,
      tls: true,
      directory: undefined,
      json: undefined,
      properties: {},
    },
  );
});

test('reads options and settings', () => {
  const args = ['--plain', '--in-flight', '1', '-D', 'a=b=c', '-D', 'd='];
  const options = parseOptions(args, DEFAULTS);
  assert.equal(options.tls, false);
  assert.equal(options.inFlight, 1);
  assert.deepEqual(options.properties, { a: 'b=c', d: '' });
});

for (const args of [['--seconds', '0'], ['--size', 'x'], ['-D', 'key'], ['--unknown']]) {
  test(`rejects ${args.join(' ')}`, () => {
    assert.throws(() => parseOptions(args, DEFAULTS));
  });
}
