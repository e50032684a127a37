import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stopCheckLines } from './stop-check-text.js';

const schema = 'kontiki.objectstore.stop-check/1';
const REFUSAL = { schema, isSafe: false, reasons: ['too few'] } as const;

test('a refusal in a cluster has each reason once, and ends with a pointer to `status`', () => {
  const lines = (isLast: boolean, hasNews: boolean) =>
    stopCheckLines(REFUSAL, { node: 'a:1', isLast, hasNews });
  const last = 'Do not stop or wipe a:1 now. `status` says what to do.';
  assert.deepEqual(
    [lines(false, true), lines(false, false), lines(true, false), lines(true, true)],
    [['not yet: too few'], [], [last], ['no: too few', last]],
  );
});

test('a single node is told at once how to restart it, and is not sent to `status`', () => {
  const lines = (isLast: boolean, hasNews: boolean) =>
    stopCheckLines({ ...REFUSAL, isSingleNode: true }, { node: undefined, isLast, hasNews });
  const [reason, advice = ''] = lines(false, true);
  assert.match(advice, /^A single node is never safe to stop.* just stop it/);
  assert.deepEqual(
    [reason, lines(false, false), lines(true, false)],
    ['not yet: too few', [], [advice]],
  );
});
