/**
 * Builds the documentation as a static site into `site/dist`: the pages of `docs`, the references
 * of the command and of the API, and a full-text search over all. Needs a build of the packages.
 * Fails on dead links, and on pages that no index names.
 *
 *   node site/build.mjs [--without-api]     --without-api is for a quick look at a changed page
 */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Application } from 'typedoc';
import { build } from 'vitepress';
import { listFiles, REPOSITORY, report } from '../scripts/lib/files.mjs';
import { commandsPage } from './lib/commands.mjs';
import { deadLinks } from './lib/links.mjs';
import { pagesWithoutPlace, sidebarsOf } from './lib/navigation.mjs';
import { stagePages } from './lib/stage.mjs';

const SITE = join(REPOSITORY, 'site');
const PAGES = join(SITE, 'build-pages');
const TARGET = join(SITE, 'dist');

/** Writes the reference of the API as pages, from the declarations and their comments. */
async function describeApi() {
  const options = join(SITE, 'typedoc.json');
  const application = await Application.bootstrapWithPlugins({ options });
  const project = await application.convert();
  if (project === undefined) throw new Error('TypeDoc could not read the sources');
  await application.generateOutputs(project);
  if (application.logger.hasErrors()) throw new Error('TypeDoc found errors');
}

const started = performance.now();
const pages = stagePages(REPOSITORY, PAGES);
writeFileSync(join(PAGES, 'commands.md'), await commandsPage());
if (!process.argv.includes('--without-api')) await describeApi();
rmSync(TARGET, { recursive: true, force: true });
await build(SITE);

const sidebar = Object.values(sidebarsOf(PAGES)).flat();
const files = listFiles(TARGET).filter((path) => path.endsWith('.html'));
const problems = [
  ...pagesWithoutPlace(sidebar, pages).map((page) => `${page}: no index names it`),
  ...deadLinks(TARGET, files).map((link) => `dead link in ${link}`),
];
const seconds = ((performance.now() - started) / 1000).toFixed(1);
report('docs', problems, `${files.length} pages in site/dist, ${seconds} s`);
