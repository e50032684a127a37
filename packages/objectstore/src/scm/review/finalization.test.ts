import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseFinalization, isFinal } from './finalization.js';
import {
  assertDecisions,
  BARE,
  CORRUPT,
  DEAD,
  type Member,
  named,
  type Scene,
  SILENT,
  scene,
} from './scene.test-support.js';

/** With `term`, it has applied its whole log, which ends there. */
const sealed = (commitSequenceId: number, term?: number, index = 20): Member => ({
  state: 'sealed',
  commitSequenceId,
  ...(term !== undefined && { logEnd: { term, index } }),
});
const CLOSING = { state: 'closing', members: 3 } as const;
const forced = (...commitSequenceIds: number[]) => ({ forced: { commitSequenceIds } });

/** The node, and the commits that the row records from now on. */
function choiceOf(holders: Scene): string {
  const choice = chooseFinalization(holders);
  return `${named(choice && [choice])} ${choice?.forced?.commitSequenceIds ?? ''}`.trim();
}

test('the longest log is chosen without force once a majority has applied its logs (O-5)', () => {
  assertDecisions(choiceOf, [
    ['b', [sealed(9, 1, 30), sealed(8, 2), DEAD], CLOSING],
    ['b', [sealed(9, 1), sealed(9, 1, 21), DEAD], CLOSING],
    ['b', [{ ...sealed(9, 1), ...CORRUPT }, sealed(9, 1), DEAD], CLOSING],
    ['a', [sealed(9, 1), DEAD], { ...CLOSING, memberCount: 2 }],
    ['', [sealed(9, 1), sealed(9), DEAD], CLOSING],
    ['', [sealed(9, 1), { ...sealed(9, 1), copies: 1 }, DEAD], CLOSING],
    ['a 7,9', [sealed(9, 1), sealed(9, 1), DEAD], { ...CLOSING, ...forced(7) }],
    ['a 9,12', [sealed(9, 1), sealed(9, 1), DEAD], { ...CLOSING, ...forced(12) }],
  ]);
});

test('without that proof, the last commit is forced once no better one can appear (O-6)', () => {
  assertDecisions(choiceOf, [
    ['b 9', [sealed(8, 5), sealed(9), BARE], CLOSING],
    ['a 0', [sealed(0), BARE, BARE], CLOSING],
    ['a', [sealed(9), BARE, BARE], { ...CLOSING, ...forced(9) }],
    ['a 9,12', [sealed(9), BARE, BARE], { ...CLOSING, ...forced(12) }],
    ['', [BARE, BARE, BARE], CLOSING],
    ['', [{ ...sealed(9, 1), state: 'open' }, sealed(9, 1), DEAD], CLOSING],
  ]);
  const choice = chooseFinalization(scene([sealed(9, 5), BARE, BARE], CLOSING));
  assert.deepEqual(choice?.forced, { commitSequenceIds: [9], logEnd: { term: 5, index: 20 } });
});

test('a replica that returns is chosen only after a forced close, if it is later (O-6a)', () => {
  const atTerm2 = { forced: { commitSequenceIds: [10], logEnd: { term: 2, index: 20 } } };
  assertDecisions(choiceOf, [
    ['', [{}, sealed(11)]],
    ['', [{ commitSequenceId: 0 }, sealed(11)], forced(5)],
    ['b 10,11', [{}, sealed(11)], forced(10)],
    ['', [{}, sealed(9)], forced(10)],
    ['', [{}, sealed(10)], forced(10)],
    ['b', [{}, sealed(11)], forced(10, 11)],
    ['', [{}, sealed(9)], forced(9, 10)],
    ['', [{}, sealed(11, 2)], atTerm2],
    ['b 10,9', [{}, sealed(9, 3)], atTerm2],
  ]);
});

test('no better replica can appear once all who may have one run without the pipeline', () => {
  assertDecisions(isFinal, [
    [true, [sealed(9), BARE, BARE, DEAD], CLOSING],
    [false, [sealed(9), BARE, { ...BARE, ...SILENT }], CLOSING],
    [false, [sealed(9), BARE, { ...BARE, pipeline: {} }], CLOSING],
    [false, [sealed(9), BARE, { state: 'open' }], CLOSING],
    [true, [sealed(9), BARE], { state: 'closing' }],
    [false, [sealed(9), BARE, BARE, DEAD], { members: 3 }],
    [false, [sealed(9), { ...BARE, ...DEAD }]],
    [false, [sealed(9), { ...BARE, pipeline: {} }]],
    [false, [sealed(9), { state: 'open' }]],
  ]);
});
