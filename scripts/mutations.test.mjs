import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { REPOSITORY } from './lib/files.mjs';
import { MUTATIONS, mutated } from './lib/mutations.mjs';

test('every interop mutation still applies to its source', () => {
  for (const mutation of MUTATIONS) {
    const path = join(REPOSITORY, 'packages', 'kontiki', 'src', mutation.source);
    const text = readFileSync(path, 'utf8');
    assert.notEqual(mutated(text, mutation), text, mutation.title);
  }
  assert.equal(new Set(MUTATIONS.map(({ title }) => title)).size, MUTATIONS.length);
});

test('a mutation that fits nowhere, or twice, is rejected', () => {
  const mutation = { source: 'some.ts', from: 'a', to: 'b' };
  assert.equal(mutated('xay', mutation), 'xby');
  assert.throws(() => mutated('xy', mutation), /does not hold once/);
  assert.throws(() => mutated('aa', mutation), /does not hold once/);
});
