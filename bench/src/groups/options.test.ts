import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGroupsOptions } from './options.js';

test('the groups benchmark measures 1,000 groups for 30 s by default', () => {
  const { groups, seconds, tls } = parseGroupsOptions([]);
  assert.deepEqual({ groups, seconds, tls }, { groups: 1000, seconds: 30, tls: true });
});

test('the groups benchmark takes a number of groups and options for the servers', () => {
  const args = ['200', '--plain', '--seconds', '5', '-D', 'raft.a=b', '--node-option=--cpu-prof'];
  const options = parseGroupsOptions(args);
  assert.equal(options.groups, 200);
  assert.equal(options.tls, false);
  assert.equal(options.seconds, 5);
  assert.deepEqual(options.properties, { 'raft.a': 'b' });
  assert.deepEqual(options.nodeOptions, ['--cpu-prof']);
});

for (const args of [['0'], ['many'], ['1', '2'], ['--seconds', '0'], ['-D', 'raft.a']]) {
  test(`the groups benchmark rejects ${args.join(' ')}`, () => {
    assert.throws(() => parseGroupsOptions(args));
  });
}
