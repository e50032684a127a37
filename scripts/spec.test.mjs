import assert from 'node:assert/strict';
import { test } from 'node:test';
import { anchorsOf, referencesIn } from './lib/spec-references.mjs';

const PAGES = new Map([
  ['consensus', anchorsOf('## 2. Elections\n### 2.1 Timer\n- E-1 A rule\n## Appendix A. Values')],
  ['storage', anchorsOf('## 1. Files\n## 14. Quirks\n| 6 | a quirk |')],
]);

const problemsOf = (reference) =>
  referencesIn(`/** A rule (${'spec'}: ${reference}). */`, PAGES).map(({ problems }) => problems);

for (const reference of [
  'consensus 2.1',
  'E-1',
  'storage 1, 14.6; consensus 2.1 steps 4 and 5, Appendix A',
  'consensus\n * 2 to 2.1, RATIS-192',
]) {
  test(`resolves: ${JSON.stringify(reference)}`, () => {
    assert.deepEqual(problemsOf(reference), [[]]);
  });
}

for (const [reference, problem] of [
  ['consensus 2.2', 'spec/consensus.md has no 2.2'],
  ['storage 1,\n * 14.7', 'spec/storage.md has no 14.7'],
  ['storage 1-3', 'spec/storage.md has no 3'],
  ['E-2', 'spec/consensus.md has no E-2'],
  ['consensus Appendix B', 'spec/consensus.md has no Appendix B'],
  ['storag', 'there is no spec/storag.md'],
  ['2.1', '2.1 is a section of no page'],
  ['RATIS-192', 'it cites nothing'],
]) {
  test(`does not resolve: ${JSON.stringify(reference)}`, () => {
    assert.deepEqual(problemsOf(reference), [[problem]]);
  });
}
