/**
 * The side bars, from the tables of `docs/README.md` and of the store's book. What stands in an
 * index stands beside each of its pages.
 */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

const SECTION = /^## (.+)$/;
const ROW = /^\| \[([^\]]+)\]\(([^)]+)\.md\)/;

/** Sections of the index in `folder` with their links, in the form that VitePress wants. */
export function sidebarOf(index, folder = '/') {
  const sections = [];
  for (const line of index.split('\n')) {
    const title = SECTION.exec(line)?.[1];
    if (title !== undefined) sections.push({ text: title, items: [] });
    const [, text, page] = ROW.exec(line) ?? [];
    if (page !== undefined) {
      sections.at(-1).items.push({ text, link: posix.join(folder, page).replace(/\/index$/, '/') });
    }
  }
  return sections;
}

/** The side bars of the staged pages, by the folder that each is for. The store comes first. */
export function sidebarsOf(staged) {
  const read = (page) => readFileSync(join(staged, page), 'utf8');
  return {
    '/objectstore/': sidebarOf(read('objectstore/index.md'), '/objectstore/'),
    '/': sidebarOf(read('guide.md')),
  };
}

/** Pages, by their paths on the site, that no section leads to. */
export function pagesWithoutPlace(sidebar, pages) {
  const linked = new Set(sidebar.flatMap(({ items }) => items.map(({ link }) => link)));
  return pages
    .map((page) => `/${page.replace(/\.md$/, '').replace(/(^|\/)index$/, '$1')}`)
    .filter((link) => link !== '/guide' && !linked.has(link));
}
