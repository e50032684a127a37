import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { FINDINGS, finding } from '../../model/findings.js';
import { findingLines } from './findings-text.js';

const PAGE = new URL('../../../../../docs/objectstore/findings.md', import.meta.url);

test('a finding ends with its place in the manual, unless an earlier release made it', () => {
  const disk = { node: 'a:1', path: '/d', state: 'absent' };
  assert.deepEqual(
    findingLines([
      finding('DiskFailed', disk, 'It is gone', 'Mount it'),
      { ...finding('ShardsLacking', { containers: 2 }, 'Two lack shards', 'Wait'), isEffect: true },
      { severity: 'warning', what: 'It is slow', next: 'Check it' },
    ]),
    [
      'error: It is gone',
      '  effect: Two lack shards',
      '  next: Mount it',
      `  see: ${fileURLToPath(PAGE)}#diskfailed`,
      'warning: It is slow',
      '  next: Check it',
    ],
  );
  assert.deepEqual(findingLines([]), ['No problems found.']);
});

test('the manual has a heading at the place that is printed for each code', () => {
  for (const code of Object.keys(FINDINGS)) {
    const line = findingLines([{ severity: 'error', what: '', next: '', code }]).at(-1) ?? '';
    const [page = '', anchor] = line.replace('  see: ', '').split('#');
    const text = readFileSync(page, 'utf8').toLowerCase();
    assert.ok(text.includes(`\n### ${anchor}\n`), line);
  }
});
