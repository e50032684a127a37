/**
 * Generates pages, and parts of pages, from the settings registry, the metric definitions, the
 * error classes and the lock file.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { accessTable } from './access-table.mjs';
import { dependenciesPage } from './dependencies.mjs';
import { errorsPage } from './errors-page.mjs';
import { storePages } from './store-reference/pages.mjs';
import { STORE_SOURCES } from './store-reference/sources.mjs';

const SOURCE = 'packages/kontiki/src/config/markdown.ts';
const METRICS_SOURCE = 'packages/kontiki/src/metrics/markdown.ts';
const PAGE = 'docs/configuration.md';
const METRICS_PAGE = 'docs/metrics.md';
const ERRORS_PAGE = 'docs/errors.md';
const ACCESS_PAGE = 'docs/objectstore/access-rules.md';
const ACCESS_BLOCK = /(<!-- generated: actions and keys -->\n)[\s\S]*?(<!-- end of generated -->)/;
const LICENCES = 'contributing/dependencies.md';
const PAGE_WITH_TABLE = 'docs/divergence.md';
const BLOCK = /(<!-- generated: keys without effect -->\n)[\s\S]*?(<!-- end of generated -->)/;

/** Loads a module that writes Markdown, without a build. */
async function loadMarkdown(root, source) {
  const result = await build({
    entryPoints: [join(root, source)],
    bundle: true,
    format: 'esm',
    platform: 'neutral',
    write: false,
    logLevel: 'silent',
  });
  const code = Buffer.from(result.outputFiles[0].contents).toString('base64');
  return import(`data:text/javascript;base64,${code}`);
}

async function accessPage(root) {
  const text = readFileSync(join(root, ACCESS_PAGE), 'utf8');
  if (!ACCESS_BLOCK.test(text)) {
    throw new Error(`${ACCESS_PAGE} has lost the marks around its generated table`);
  }
  const modules = await Promise.all(
    ['operations', 'actions', 'condition-keys'].map((name) =>
      loadMarkdown(root, `${STORE_SOURCES}/model/access/${name}.ts`),
    ),
  );
  const table = accessTable(...modules);
  return text.replace(ACCESS_BLOCK, (_all, start, end) => `${start}\n${table}\n${end}`);
}

/** The expected content of each page, by path. */
async function expectedPages(root) {
  const { configurationPage, unusedKeysTable } = await loadMarkdown(root, SOURCE);
  const pages = new Map([
    [PAGE, configurationPage()],
    [ERRORS_PAGE, errorsPage(root)],
  ]);
  const text = readFileSync(join(root, PAGE_WITH_TABLE), 'utf8');
  if (!BLOCK.test(text)) {
    throw new Error(`${PAGE_WITH_TABLE} has lost the marks around its generated table`);
  }
  // Uses a function, because a replacement string would interpret any "$" in the table.
  pages.set(
    PAGE_WITH_TABLE,
    text.replace(BLOCK, (_all, start, end) => `${start}\n${unusedKeysTable()}\n${end}`),
  );
  if (existsSync(join(root, METRICS_SOURCE))) {
    const { metricsPage } = await loadMarkdown(root, METRICS_SOURCE);
    pages.set(METRICS_PAGE, metricsPage());
  }
  if (existsSync(join(root, STORE_SOURCES))) {
    for (const [path, page] of await storePages(root)) pages.set(path, page);
    pages.set(ACCESS_PAGE, await accessPage(root));
  }
  if (existsSync(join(root, 'package-lock.json'))) pages.set(LICENCES, dependenciesPage(root));
  return pages;
}

/**
 * Compares the pages with their sources and, unless checking only, rewrites those that differ.
 * Returns the problems and the number of pages (0 in a tree without a settings registry).
 */
export async function generateReference(root, { check }) {
  const problems = [];
  if (!existsSync(join(root, SOURCE))) {
    return { problems, count: 0 };
  }
  const pages = await expectedPages(root);
  for (const [path, text] of pages) {
    const file = join(root, path);
    if (existsSync(file) && readFileSync(file, 'utf8') === text) {
      continue;
    }
    problems.push(`${path}: out of step with what it is generated from`);
    if (!check) {
      writeFileSync(file, text);
    }
  }
  return { problems, count: pages.size };
}
