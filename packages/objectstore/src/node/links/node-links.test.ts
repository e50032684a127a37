import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { NodeLinks } from './node-links.js';

test('a node that shares no group with another still refuses the calls for it', () => {
  const cluster = { id: 'c', om: ['om:1', 'former:1'], scm: ['scm:1'] };
  const record = () => ({ id: 'own', address: 'own:1', moves: { 'former:1': 'own:1' }, cluster });
  const parts = { options: {}, roles: {}, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const links = new NodeLinks({ ...parts, record });
  const addresses = ['om:1', 'scm:1', 'own:1', 'former:1', 'alias:1'];
  const refused = (id) => addresses.filter((address) => links.isOtherNode(address, id));
  assert.deepEqual(refused(undefined), ['om:1', 'scm:1']);
  assert.deepEqual(refused('other'), ['om:1', 'scm:1', 'alias:1']);
  assert.deepEqual(refused('own'), []);
});
