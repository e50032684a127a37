import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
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
      const [leader, follower] = [new SubmittedCommands(), new SubmittedCommands()];
      const entry = leader.encode(logged, hasText ? argsText : undefined);
      const expected = JSON.parse(JSON.stringify(logged));
      assert.deepEqual(follower.decode(entry), expected);
      assert.deepEqual(leader.decode(entry), expected);
      assert.equal(leader.decode(entry).args === args, hasText);
    }),
  );
});
