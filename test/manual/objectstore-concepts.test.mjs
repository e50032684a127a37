import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { REPOSITORY } from '../../scripts/lib/files.mjs';
import { textOf } from './lib/page-steps.mjs';

/** The code that prints `status`, and the types of the states in it: file, start and end. */
const SOURCES = [
  ['cli/admin/status-commands.ts', 'function memberText'],
  ['cli/admin/placement-text.ts', 'export function'],
  ['cli/admin/redundancy-text.ts', 'function policyText', 'export function promiseLines'],
  ['cli/admin/findings-text.ts', 'export function'],
  ['rpc/api/group-api.ts', 'interface MemberState', '\n}'],
  ['rpc/api/scm-api.ts', 'interface NodeStatus', '\n}'],
  ['rpc/api/scm-api.ts', 'interface BalancerStatus', '\n}'],
];

/** Names in camel case are no words. */
const wordsOf = (text) =>
  (text.match(/\b(?:[A-Z]?[a-z]{2,}|[A-Z]{2,})\b/g) ?? []).map((word) =>
    word.toLowerCase().replace(/s$/, ''),
  );

/** The text in the string literals of a part of a file. */
function literalsOf([path, start, end]) {
  const source = readFileSync(join(REPOSITORY, 'packages/objectstore/src', path), 'utf8');
  const from = source.indexOf(start);
  assert.notEqual(from, -1, `${path} has no ${start}`);
  const part = source.slice(from, end && source.indexOf(end, from));
  const code = part.replace(/\/\*.*?\*\/|\/\/[^\n]*/gs, '');
  const quoted = code.match(/(?<!\w)'[^'\n]*'/g) ?? [];
  const templates = code.replace(/\$\{[^{}]*(\{[^{}]*\}[^{}]*)*\}/g, ' ').match(/`[^`]*`/g) ?? [];
  return [...quoted, ...templates].join(' ');
}

test('the page on concepts has every word of status, apart from the texts of findings', () => {
  const printed = new Set(wordsOf(SOURCES.map(literalsOf).join(' ')));
  assert.ok(printed.size > 100, `only ${printed.size} words were found`);
  const explained = new Set(wordsOf(textOf('objectstore/concepts.md')));
  assert.deepEqual(
    [...printed].filter((word) => !explained.has(word)),
    [],
  );
});
