import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { StoreError } from '../model/errors.js';
import { PAGES, pathOfPage, withPage } from './manual.js';

test('each page to which an error leads exists, with its heading', () => {
  for (const [reason, link] of Object.entries(PAGES)) {
    const [page, anchor] = link.split('#');
    const text = readFileSync(pathOfPage(page), 'utf8');
    const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, title]) => title.toLowerCase());
    if (anchor !== undefined) assert.ok(headings.includes(anchor.replaceAll('-', ' ')), link);
    if (anchor === 'errors') assert.ok(text.includes(`| \`${reason}\` |`), reason);
  }
});

test('an error gets one page, and only if its message is not the whole solution', () => {
  const lineFor = (reason, message) => withPage(message, new StoreError(reason, message));
  assert.match(lineFor('ClusterFull', 'no space'), /^no space \(see \S+runbook\.md#errors\)$/);
  assert.equal(lineFor('NoSuchKey', 'no such key'), 'no such key');
  const waits = 'the node waits. See docs/objectstore/waiting-for-drives.md';
  assert.equal(lineFor('Unavailable', waits), waits);
  assert.match(withPage('no', new StoreError('AccessDenied', 'no'), 'site'), /\bsite\.md\)$/);
  assert.equal(withPage('EIO', new Error('EIO')), 'EIO');
});
