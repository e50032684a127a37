import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NamePatterns } from './name-patterns.js';

test('patterns match whole names, case-insensitively', () => {
  const patterns = new NamePatterns(['*.raft.example', 'Alice', 'a+b']);
  assert.equal(patterns.matches(['x', 'n1.RAFT.example']), true);
  assert.equal(patterns.matches(['alice']), true);
  assert.equal(patterns.matches(['a+b']), true);
  for (const name of ['raft.example', 'n1.raft.example.org', 'alice2', 'n1xraft.example', 'aab']) {
    assert.equal(patterns.matches([name]), false, name);
  }
  assert.equal(patterns.matches([]), false);
  assert.equal(new NamePatterns(['*']).matches([]), true);
  assert.equal(new NamePatterns([]).matches(['alice']), false);
});
