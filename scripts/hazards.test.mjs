/**
 * The hazards of the specification (consensus 11.2): each has a test that is named by its id, or a
 * line in contributing/ratis-departures.md that says why it cannot occur here.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { listFiles, REPOSITORY } from './lib/files.mjs';

const LIBRARY = join(REPOSITORY, 'packages/kontiki');
const PAGE = 'contributing/ratis-departures.md';
const HAZARDS = Array.from({ length: 30 }, (_, i) => `H-${i + 1}`);
const TEST_NAME = /\b(?:test|it)\(\s*(['"`])(.*?)\1,/gs;
const ID = /\bH-\d+\b/g;

/** Names of tests; a scenario of the engine is named by its first line. */
function testNames() {
  return [...listFiles(LIBRARY, 'src'), ...listFiles(LIBRARY, 'test')].flatMap((path) => {
    const text = () => readFileSync(join(LIBRARY, path), 'utf8');
    if (/^src[\\/]core[\\/]testdata[\\/].*\.txt$/.test(path)) return [text().split('\n', 1)[0]];
    if (!path.endsWith('.test.ts')) return [];
    return [...text().matchAll(TEST_NAME)].map(([, , name]) => name);
  });
}

/** Hazards that the page says cannot occur: `- H-n cannot occur: ...`. */
function excluded() {
  const page = readFileSync(join(REPOSITORY, PAGE), 'utf8');
  return [...page.matchAll(/^- (H-\d+) cannot occur: \S/gm)].map(([, id]) => id);
}

const NAMED = new Set(testNames().flatMap((name) => name.match(ID) ?? []));
const EXCLUDED = excluded();

for (const id of HAZARDS) {
  test(`${id} has a test by its name, or a reason why it cannot occur`, () => {
    assert.notEqual(
      NAMED.has(id),
      EXCLUDED.includes(id),
      `${id} must have either a test or a line "- ${id} cannot occur: ..." in ${PAGE}`,
    );
  });
}

test('the tests and the page name only existing hazards', () => {
  const unknown = [...NAMED, ...EXCLUDED].filter((id) => !HAZARDS.includes(id));
  assert.deepEqual(unknown, []);
});
