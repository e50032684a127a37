/** The page that says which of our tests shows what Ratis' suites check, against those tests. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { REPOSITORY } from './lib/files.mjs';

const PAGE = 'contributing/ratis-scenarios.md';
const SECTIONS = 20;

const RATIS = /^[A-Z]\w+(\.\w+(, \w+)*)?( \([^()]+\))?$/;
const SHOWN = /^`((?:[\w.-]+\/)*[\w.-]+\.(?:test\.ts|test\.mjs|txt))`: (\S.*)$/;
const NOT_HERE = /^not here: \S.*\.$/;

const STRING = String.raw`(?:'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|\x60(?:[^\x60\\]|\\.)*\x60)`;
const DECLARATION = new RegExp(
  String.raw`(?<![.\w])(?:\w+\.)?(?:test|it)\(\s*(${STRING}(?:\s*\+\s*${STRING})*)`,
  'g',
);

const normalized = (text) => text.replace(/\s+/g, ' ').trim();

/**
 * What a literal, or a sum of literals, says. Placeholders of templates stay as they are written.
 */
function literalText(source) {
  const parts = source.match(new RegExp(STRING, 'gs')) ?? [];
  return normalized(parts.map((part) => part.slice(1, -1).replace(/\\(.)/g, '$1')).join(''));
}

/** Names of the tests in a source, or of a scenario of the engine, which is its first line. */
function namesIn(path, source) {
  if (path.endsWith('.txt')) return new Set([normalized(source.split('\n')[0].replace(/^#/, ''))]);
  return new Set([...source.matchAll(DECLARATION)].map(([, literal]) => literalText(literal)));
}

/** Paths are those below the sources of the library, or begin with another workshop's folder. */
function pathInRepository(path) {
  if (path.startsWith('test/')) return join('packages/kontiki', path);
  return /^(interop|bench|scripts)\//.test(path) ? path : join('packages/kontiki/src', path);
}

const cache = new Map();
function namesOf(path) {
  if (!cache.has(path)) {
    const file = join(REPOSITORY, pathInRepository(path));
    cache.set(path, existsSync(file) ? namesIn(path, readFileSync(file, 'utf8')) : undefined);
  }
  return cache.get(path);
}

/** What is wrong with one statement of the right column, if anything. */
function faultOf(statement) {
  if (NOT_HERE.test(statement)) return undefined;
  const [, path, name] = SHOWN.exec(statement) ?? [];
  if (path === undefined) return `neither a test nor "not here: reason.": ${statement}`;
  const names = namesOf(path);
  if (names === undefined) return `there is no file ${path}`;
  return names.has(normalized(name)) ? undefined : `${path} has no test "${name}"`;
}

/** Faults of one row of a table. */
function faultsOfRow(row) {
  const cells = row.split(/(?<!\\)\|/).map((cell) => cell.replaceAll('\\|', '|').trim());
  const [before, ratis, here, after] = cells;
  if (cells.length !== 4 || before !== '' || after !== '') return [`not two columns: ${row}`];
  const faults = RATIS.test(ratis) ? [] : [`not a test of Ratis: ${ratis}`];
  return [...faults, ...here.split('<br>').map((one) => faultOf(one.trim()))].filter(
    (fault) => fault !== undefined,
  );
}

/** Faults of a page: its headings, its lines, its rows. */
function faultsOf(page) {
  const [, ...sections] = page.split(/^## /m);
  const faults = [];
  if (sections.length !== SECTIONS) faults.push(`${sections.length} sections, not ${SECTIONS}`);
  sections.forEach((section, at) => {
    const [title, ...lines] = section.split('\n');
    if (!title.startsWith(`${at + 1}. `)) faults.push(`section ${at + 1} is titled ${title}`);
    const [heading, rule, ...rows] = lines.filter((line) => line !== '');
    if (heading === undefined) return;
    if (heading !== '| Ratis | here |' || rule !== '|---|---|') faults.push(`no table: ${title}`);
    faults.push(...rows.flatMap(faultsOfRow));
    const names = rows.map((row) => row.split('|')[1]);
    faults.push(...names.filter((name, i) => names.indexOf(name) !== i).map((n) => `twice:${n}`));
  });
  return faults;
}

test('every test that the page names is there, and every row says something', () => {
  assert.deepEqual(faultsOf(readFileSync(join(REPOSITORY, PAGE), 'utf8')), []);
});

test('names are found however they are written down', () => {
  const placeholder = ['$', '{name}'].join('');
  const source = [
    "test('plain (A-1)', () => {",
    "  test(\n    'in ' +\n      'two parts',",
    "test('it\\'s quoted', () => {",
    `test(\`of ${placeholder}\`, () => {`,
    "  await t.test('below another', () => {",
    "// a test 'that is none'",
  ].join('\n');
  assert.deepEqual(
    [...namesIn('x.test.ts', source)],
    ['plain (A-1)', 'in two parts', "it's quoted", `of ${placeholder}`, 'below another'],
  );
});

test('a page with faults is refused', () => {
  const here = '`scripts/ratis-scenarios.test.mjs`: a page with faults is refused';
  const rows = (text) => faultsOfRow(`| ${text} |`).length;
  assert.equal(rows(`TestA.testB | ${here}`), 0);
  assert.equal(rows(`TestA.testB, testC (2) | ${here}<br>not here: no such thing.`), 0);
  assert.equal(rows(`TestA.testB | ${here} no more`), 1);
  assert.equal(rows('TestA.testB | `server/none.test.ts`: a name'), 1);
  assert.equal(rows('TestA.testB | not here:'), 1);
  assert.equal(rows(`TestA.testB | ${here} | more`), 1);
  assert.equal(rows(`a test | ${here}`), 1);
  const sections = Array.from({ length: SECTIONS }, (_, i) => `## ${i + 1}. Title\n\n`);
  assert.deepEqual(faultsOf(sections.join('')), []);
  assert.equal(faultsOf(sections.slice(1).join('')).length, SECTIONS);
  assert.equal(
    faultsOf(
      `${sections.join('')}| Ratis | here |\n|---|---|\n| TestA | ${here} |\n| TestA | ${here} |\n`,
    ).length,
    1,
  );
});
