import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compatibilityPage, TOPICS } from './lib/compatibility.mjs';

const TEST = { name: 'works', passed: true, skipped: false };

/** One suite of each topic, some as they are compiled, some by their source. */
function suites() {
  return TOPICS.map((topic, i) => ({
    file: `/some/where/${topic}.test.${i % 2 === 0 ? 'ts' : 'js'}`,
    name: `suite of ${topic}`,
    tests: [TEST],
  }));
}

test('the page has a table for every topic', () => {
  const page = compatibilityPage(suites());
  for (const topic of TOPICS) {
    assert.ok(page.includes(`| | suite of ${topic} |\n|---|---|\n| works | yes |\n`), topic);
  }
});

test('suites of one topic with tests of one name share a table; others have their own', () => {
  const [first] = suites();
  const more = [
    { ...first, name: 'second', tests: [TEST, { ...TEST, name: 'is skipped', skipped: true }] },
    { ...first, name: 'third', tests: [{ ...TEST, name: 'fails', passed: false }] },
  ];
  const page = compatibilityPage([...suites(), ...more]);
  assert.ok(page.includes(`| | ${first.name} | second |\n|---|---|---|\n| works | yes | yes |\n`));
  assert.ok(page.includes('| is skipped | not tested | not tested |\n'));
  assert.ok(page.includes('| | third |\n|---|---|\n| fails | **no** |\n'));
});

test('a run that shows nothing of a topic, or a topic without a title, makes no page', () => {
  assert.throws(() => compatibilityPage(suites().slice(1)), /^Error: nothing was shown of /);
  const stray = { file: 'stray.test.ts', name: 'stray', tests: [TEST] };
  assert.throws(() => compatibilityPage([...suites(), stray]), /no title for stray$/);
});
