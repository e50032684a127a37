import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { groupReasons } from './stop-check.js';

test('a voter that has not answered may go only if the others are a quorum', () => {
  const nodes = [...'abc'].map((id) => ({ id, address: id }));
  const replies = [{ node: nodes[0], failure: 'its drive hangs' }];
  const needed = ['without a, the OM would be left with 0 of its 1 voters'];
  deepEqual(groupReasons('OM', { members: [nodes[0]] }, nodes[0], replies), needed);
  deepEqual(groupReasons('OM', { members: [nodes[0]] }, undefined, replies), needed);
  deepEqual(groupReasons('OM', { members: nodes }, nodes[0], replies), []);
});
