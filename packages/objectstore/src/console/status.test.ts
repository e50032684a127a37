import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FINDINGS } from '../model/findings.js';
import { explainFinding } from './status.js';

test('the console tells nobody to repeat a command that was never typed', () => {
  const codes = Object.keys(FINDINGS).filter((code) =>
    /repeat the command/i.test(FINDINGS[code].remedy),
  );
  assert.ok(codes.length > 0);
  for (const code of codes)
    assert.doesNotMatch(explainFinding(code).remedy, /repeat the command/i, code);
  assert.equal(explainFinding('constructor'), undefined);
});
