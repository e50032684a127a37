import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeRecord } from '../startup/node-record.js';
import { pendingMoves } from './moves.js';

const [A, B, C, D, E] = ['a:9854', 'b:9854', 'c:9854', 'd:9854', 'e:9854'];
const nodeAt = (address: string, om: string[], scm = om) =>
  ({ address, cluster: { om, scm } }) as unknown as NodeRecord;

test('a list counts whole if the node knows one of its old addresses', () => {
  assert.deepEqual(pendingMoves(nodeAt(A, [A]), B, { [A]: B, [C]: D }), { [A]: B, [C]: D });
  assert.equal(pendingMoves(nodeAt(E, [E]), E, { [A]: B, [C]: D }), undefined);
});

test('a finished move has no effect, whoever has its old address', () => {
  for (const self of [A, B, C]) {
    assert.equal(pendingMoves(nodeAt(self, [A, B, C]), self, { [A]: B }), undefined);
  }
  assert.deepEqual(pendingMoves(nodeAt(C, [B, C]), D, { [A]: B, [C]: D }), { [C]: D });
});

test('a move goes on while one group, or the node itself, has the old address', () => {
  assert.deepEqual(pendingMoves(nodeAt(C, [B, C], [A, C]), C, { [A]: B }), { [A]: B });
  assert.deepEqual(pendingMoves(nodeAt(A, [B, C]), B, { [A]: B }), { [A]: B });
});

test('an exchange of addresses and a chain of moves are refused', () => {
  for (const given of [
    { [A]: B, [B]: A },
    { [A]: B, [B]: C },
  ]) {
    assert.throws(() => pendingMoves(nodeAt(B, [A, B]), B, given), /pairs of earlier moves/);
  }
});
