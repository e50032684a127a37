import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedAddressOf } from './misrouting.js';
import { createPeer } from './peer.js';

const peersAt = (...addresses: string[]) =>
  addresses.map((address, i) => createPeer({ id: `n${i}`, address }));

test('peers may share placeholders, but no address', () => {
  for (const address of ['', 'localhost:0', '0.0.0.0:6000', '[::]:6000']) {
    assert.equal(sharedAddressOf(peersAt(address, address)), undefined, address);
  }
  assert.match(sharedAddressOf(peersAt('a:10', 'b:10', 'A:10')) ?? '', /n0 and n2/);
});

test('a pair that shares an address already does not block other changes', () => {
  const known = peersAt('a:1', 'a:1');
  assert.equal(sharedAddressOf(peersAt('a:1', 'a:1', 'b:1'), known), undefined);
  assert.match(sharedAddressOf(peersAt('a:1', 'a:1', 'a:1'), known) ?? '', /n0 and n2/);
});
