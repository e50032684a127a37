import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { balance } from './balance.js';
import { SeededRandom } from './seeded-random.js';

/** The weights in each bin after the moves, and the number of moves. */
function balanced(weights: number[][], homeless: number[] = []) {
  const bins = weights.map((own) => own.map((weight) => ({ weight })));
  const moves = balance(
    bins.map((items) => ({ items, fixedWeight: 0, accepts: true })),
    homeless.map((weight) => ({ weight })),
  );
  const after = bins.map((items, index) => [
    ...items.filter((item) => !moves.some((move) => move.item === item)),
    ...moves.filter(({ to }) => to === index).map(({ item }) => item),
  ]);
  return { bins: after.map((items) => items.map(({ weight }) => weight)), moves: moves.length };
}

describe('balance', () => {
  it('fills an empty bin', () => {
    assert.deepEqual(balanced([[3, 3, 3, 3], []]), {
      bins: [
        [3, 3],
        [3, 3],
      ],
      moves: 2,
    });
  });

  it('moves nothing that would only turn the imbalance around', () => {
    assert.equal(balanced([[3, 3], [3]]).moves, 0);
    assert.equal(balanced([[9], []]).moves, 0);
  });

  it('balances by weight and not by count', () => {
    assert.deepEqual(balanced([[], []], [1, 1, 1, 1, 4]).bins, [[4], [1, 1, 1, 1]]);
  });

  it('spreads homeless items without weight, and moves no other such item', () => {
    assert.deepEqual(balanced([[], []], [0, 0]).bins, [[0], [0]]);
    assert.equal(balanced([[9, 0, 0], []]).moves, 0);
  });

  it('has nothing to do without bins', () => {
    assert.deepEqual(balance([], [{ weight: 1 }]), []);
  });

  it('never makes the heaviest bin heavier, and comes to rest', () => {
    const heaviest = (bins: number[][]) =>
      Math.max(...bins.map((own) => own.reduce((sum, weight) => sum + weight, 0)));
    for (let seed = 1; seed <= 200; seed++) {
      const random = new SeededRandom(seed);
      const draw = () => Array.from({ length: random.below(8) }, () => 1 + random.below(20));
      let state = { bins: Array.from({ length: 2 + random.below(6) }, draw), moves: 1 };
      for (let round = 0; state.moves > 0; round++) {
        const before = heaviest(state.bins);
        state = balanced(state.bins);
        assert.ok(heaviest(state.bins) <= before && round < 10, `seed ${seed}`);
      }
    }
  });
});
