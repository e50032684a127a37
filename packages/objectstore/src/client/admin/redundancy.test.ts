import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Hardware, mirrorFor, shortfallOf, toleranceOf } from './redundancy.js';

const hardware = (nodes: number, disks: number, replicas = Math.min(3, nodes)): Hardware => ({
  replicas,
  nodes: Array.from({ length: nodes }, (_, index) => ({
    id: `n${index}`,
    service: 'inService',
    health: 'healthy',
    disks: Array.from({ length: disks }, (_, id) => ({ id: `${id}` })),
  })),
});

test('a policy survives the loss of as many nodes and disks as hold its parity', () => {
  for (const [policy, nodes, disks, expected] of [
    ['replicas', 1, 4, [0, 0]],
    ['replicas', 3, 1, [2, 2]],
    ['rs-3-1', 1, 4, [0, 1]],
    ['rs-6-3', 1, 4, [0, 1]],
    ['mirror-3', 1, 3, [0, 2]],
    ['rs-2-1', 3, 1, [1, 1]],
    ['rs-3-2', 3, 2, [1, 2]],
    ['rs-6-3', 3, 3, [1, 3]],
    ['rs-2-2', 4, 1, [2, 2]],
    ['rs-10-4', 4, 4, [1, 4]],
  ] as const) {
    const found = toleranceOf(policy, hardware(nodes, disks));
    assert.deepEqual([found.nodes, found.disks], expected, `${policy} on ${nodes} x ${disks}`);
  }
});

test('fewer nodes are offered the widest code that they can hold', () => {
  assert.deepEqual(shortfallOf('rs-3-1', hardware(4, 1), 'n0'), {
    what: 'rs-3-1 needs 4 datanodes, and 3 remain',
    narrower: 'rs-2-1',
  });
  assert.equal(shortfallOf('rs-3-1', hardware(5, 1), 'n0'), undefined);
  assert.equal(shortfallOf('rs-3-2', hardware(3, 2), 'n0')?.narrower, 'rs-2-2');
  assert.equal(shortfallOf('rs-2-1', hardware(3, 4), 'n0')?.narrower, 'replicas');
  assert.equal(shortfallOf('rs-2-1', hardware(1, 2))?.narrower, 'mirror-2');
  assert.equal(shortfallOf('replicas', hardware(1, 1), 'n0'), undefined);
});

test('a replica count stands for a mirror only on a single node with enough disks', () => {
  assert.equal(mirrorFor(3, hardware(1, 3)), 'mirror-3');
  assert.equal(mirrorFor(3, hardware(1, 2)), undefined);
  assert.equal(mirrorFor(2, hardware(2, 2)), undefined);
  assert.equal(mirrorFor(1, hardware(1, 2)), undefined);
});
