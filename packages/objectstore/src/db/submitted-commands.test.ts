import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decodeJson } from '../rpc/control/control-protocol.js';
import { SubmittedCommands } from './submitted-commands.js';

test('the member that submits a command applies what the other members decode', async () => {
  const text = fc.string({ unit: 'binary' });
  const prepared = fc.constantFrom(undefined, { id: 1, absent: undefined });
  const value = fc.jsonValue({ stringUnit: 'binary' });
  await fc.assert(
    fc.property(value, text, prepared, fc.boolean(), (given, requestId, prepared, hasText) => {
      const argsText = JSON.stringify({ given, half: '\ud800' });
      const args = JSON.parse(argsText);
      const logged = { version: 5, requestId, timeMs: 7, method: 'put', args, prepared };
      const submission = new SubmittedCommands().add(logged, hasText ? argsText : undefined);
      const expected = JSON.parse(JSON.stringify(logged));
      assert.deepEqual(decodeJson(submission.entry), expected);
      const isKept = hasText && prepared === undefined;
      assert.deepEqual(submission.logged, isKept ? { ...expected, prepared } : undefined);
      assert.equal(submission.logged?.args === args, isKept);
    }),
  );
});
