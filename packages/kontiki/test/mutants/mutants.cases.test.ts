import assert from 'node:assert/strict';
import { test } from 'node:test';
import { transformSync } from 'esbuild';
import { caseCount } from '#src/common/case-count.test-support.js';
import { applyEdit, mutatedSources } from './mutant.js';
import { Control, findMutant, Simulator } from './search.js';
import type { Level } from './seeds-process.js';
import { MUTANTS } from './table.js';

test('every mutant applies to the sources and compiles', () => {
  const problems = MUTANTS.flatMap((mutant) => {
    try {
      for (const text of mutatedSources(mutant).values()) transformSync(text, { loader: 'ts' });
      return [];
    } catch (error) {
      return [`${mutant.title}: ${(error as Error).message}`];
    }
  });
  assert.deepEqual(problems, []);
  assert.equal(new Set(MUTANTS.map(({ title }) => title)).size, MUTANTS.length);
});

test('an edit that matches nowhere, or twice, is refused', () => {
  const edit = { source: 'some.ts', from: 'a', to: '$&' };
  assert.equal(applyEdit('xay', edit), 'x$&y');
  assert.throws(() => applyEdit('xy', edit), /0 times/);
  assert.throws(() => applyEdit('aa', edit), /2 times/);
});

/** `to` ends the range of seeds, for a mutant that needs a fault which only some seeds have. */
const SAMPLES: readonly (readonly [title: string, Level, invariant: string, to?: number])[] = [
  ['reply before the vote is durable', 'engines', 'I-3'],
  ['apply an entry again after a restart', 'servers', 'I-7'],
  ['report the vote as stored before its fsync', 'servers', 'durable promises'],
  ['report a flush while its fsync runs', 'servers', 'log beliefs'],
  ['give a read the index before the commit index', 'servers', 'read beliefs'],
  ['restore only the first result of a retry cache block', 'servers', 'retry beliefs'],
  ['count whoever answers at the address of a peer', 'servers', 'I-10'],
  ['accept requests of another history', 'servers', 'one history', 200],
  ['tell leaderships apart by their terms alone', 'restores', 'one history'],
  ["forget the leader's lease on restart", 'engines', 'I-21'],
  ["forget the leader's lease on restart", 'servers', 'I-21'],
  ['treat a torn tail as corruption', 'servers', 'own acts', 200],
];

for (const [title, level, invariant, to = 40] of SAMPLES.slice(0, caseCount(1, SAMPLES.length))) {
  test(`the mutant "${title}" is found in ${level}, and the seed passes without it`, async () => {
    const control = new Control();
    const mutated = new Simulator(title);
    try {
      const search = (from: number) => findMutant(mutated, control, { level, from, to });
      let found = await search(1);
      // In some seeds another invariant notices it first.
      while (found !== undefined && found.failed.invariant !== invariant) {
        found = await search(found.failed.seed + 1);
      }
      assert.equal(found?.failed.invariant, invariant);
      assert.equal(await control.fails(level, found.failed.seed), false);
    } finally {
      mutated.close();
      control.close();
    }
  });
}
