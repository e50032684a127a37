import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { REPOSITORY } from '../../scripts/lib/files.mjs';
import { homePage } from './home.mjs';
import { deadLinks } from './links.mjs';
import { pagesWithoutPlace, sidebarOf, sidebarsOf } from './navigation.mjs';
import { enclose, entitle, relink, stagePages } from './stage.mjs';

const INDEX = `# Documentation

## How to

| page | what |
|---|---|
| [Locks](locks.md) | and more |

## Reference

| [Output](schemas/index.md) | of commands |
`;

test('the side bar has the sections of the index, and finds pages that it lacks', () => {
  const sidebar = sidebarOf(INDEX);
  assert.deepEqual(sidebar, [
    { text: 'How to', items: [{ text: 'Locks', link: '/locks' }] },
    { text: 'Reference', items: [{ text: 'Output', link: '/schemas/' }] },
  ]);
  const pages = ['guide.md', 'locks.md', 'schemas/index.md', 'forgotten.md'];
  assert.deepEqual(pagesWithoutPlace(sidebar, pages), ['/forgotten']);
});

test("an index names every page, and the store's book has its six parts", (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-site-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const pages = stagePages(REPOSITORY, folder);
  const sidebars = sidebarsOf(folder);
  assert.deepEqual(pagesWithoutPlace(Object.values(sidebars).flat(), pages), []);
  assert.deepEqual(
    sidebars['/objectstore/'].map(({ text }) => text),
    ['Start', 'Use', 'Deploy', 'Operate', 'Reference', 'Design'],
  );
});

test('links between pages lead to their places on the site', () => {
  const text =
    '[a](../CHANGELOG.md) [b](docs/x.md#y) [c](schemas/README.md) [d](https://e.f/README.md) ' +
    '[e](README.md)';
  const expected =
    '[a](CHANGELOG.md) [b](x.md#y) [c](schemas/index.md) [d](https://e.f/README.md) [e](guide.md)';
  assert.equal(relink(text), expected);
});

test('a link that has the name of a file has the title of the page, on the site', () => {
  const titles = new Map([['walk-through.md', 'A group grows']]);
  const text =
    'see [walk-through.md](../docs/walk-through.md#x), [here](walk-through.md), [a.md](a.md)';
  const expected =
    'see [A group grows](../docs/walk-through.md#x), [here](walk-through.md), [a.md](a.md)';
  assert.equal(entitle(text, titles), expected);
});

test('pictures stand where the pages that show them look for them', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-site-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const pages = stagePages(REPOSITORY, folder);
  const shown = pages.flatMap((page) => {
    const text = readFileSync(join(folder, page), 'utf8');
    const links = [...text.matchAll(/!\[[^\]]*\]\((?!\w+:)([^)]+)\)/g)];
    return links.map(([, link]) => join(folder, dirname(page), link));
  });
  assert.notEqual(shown.length, 0);
  assert.deepEqual(
    shown.filter((picture) => !existsSync(picture)),
    [],
  );
});

test('files to deploy stand behind the page that links to them', () => {
  const text = '[`x.service`](../deploy/x.service), and [again](../deploy/x.service)\n';
  const expected =
    '[`x.service`](#file-x-service), and [again](#file-x-service)\n' +
    '\n## x.service {#file-x-service}\n\n```ini\n[Unit]\n```\n';
  assert.equal(
    enclose(text, () => '[Unit]\n'),
    expected,
  );
});

test('the home page is made of the README, which must have what it needs', () => {
  const readme = readFileSync(join(REPOSITORY, 'README.md'), 'utf8');
  const page = homePage(readme);
  const { hero, features } = JSON.parse(/^---\n([\s\S]+?)\n---\n/.exec(page)[1]);
  assert.match(hero.tagline, /^A .*\.$/);
  assert.ok(features.length >= 4);
  assert.match(features.at(-1).details, /<a href="https:/);
  for (const { details } of features) assert.doesNotMatch(details, /\]\(|`|\n/);
  assert.match(page, /defineStateMachine\(/);
  assert.throws(() => homePage(readme.replace('## Raft in a minute', '## Else')), /README/);
});

test('dead links are found: to pages, to parts of pages, and to files', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-links-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const files = {
    'index.html': `<h2 id="here">x</h2><a href="#here">1</a><a class="b" href="./a.html#part">2</a>
      <a href="/sub/">3</a><a href="https://example.org/x">4</a><a href="data.json">5</a>
      <a href="#gone">6</a><a href="a.html#gone">7</a><a href="/none.html">8</a><img src="no.svg">`,
    'a.html': '<h2 id="part">x</h2>',
    'sub/index.html': '<a href="../a">1</a><a href="a">2</a>',
    'data.json': '{}',
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  assert.deepEqual(deadLinks(folder, ['index.html', 'a.html', 'sub/index.html']), [
    'index.html: #gone',
    'index.html: a.html#gone',
    'index.html: /none.html',
    'index.html: no.svg',
    'sub/index.html: a',
  ]);
});

test('a link to a page for contributors keeps only its label', () => {
  const text =
    '[a](../contributing/a.md#x), [b](contributing/b.md), [c](spec/README.md), [d](d.md)';
  assert.equal(relink(text), 'a, b, c, [d](d.md)');
  assert.equal(relink('[e](../bench/README.md)'), 'e');
});

test('a page in a folder keeps its links to the pages above it', () => {
  const text = '[a](../tls.md) [b](../../CHANGELOG.md) [c](../../bench/README.md)';
  assert.equal(relink(text, 'objectstore/s3.md'), '[a](../tls.md) [b](../CHANGELOG.md) c');
  const indexes = '[a](README.md) [b](../README.md)';
  assert.equal(relink(indexes, 'objectstore/s3.md'), '[a](index.md) [b](../guide.md)');
});
