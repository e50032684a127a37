import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lineOf } from './cli-error.js';

test('an error is one line, without the control characters that a server may have sent', () => {
  assert.equal(lineOf(new Error(' first\r\n  second\n')), 'first; second');
  assert.equal(
    lineOf(new Error('Invalid Command: \x1b[2Jx\x9b')),
    'Invalid Command: \\u001b[2Jx\\u009b',
  );
});
