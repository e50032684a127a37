import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitepress';
import { REPOSITORY } from '../../scripts/lib/files.mjs';
import { anchorOf } from '../../scripts/lib/store-reference/markdown.mjs';
import { sidebarsOf } from '../lib/navigation.mjs';

const SITE = join(REPOSITORY, 'site');
const PAGES = join(SITE, 'build-pages');

/** Their tables need the room of the outline. */
const WIDE_PAGES = ['errors.md', 'metrics.md', 'objectstore/metrics.md'];

const ENTRY_POINTS = ['', 'sqlite', 'recipes', 'testing', 'inspect', 'examples', 'opentelemetry'];
const api = {
  text: 'API',
  items: ENTRY_POINTS.map((name) => {
    const path = join('kontiki', name);
    return { text: path, link: `/api/${path}/` };
  }),
};
const hasApi = existsSync(join(PAGES, 'api'));

export default defineConfig({
  title: 'Kontiki',
  description: 'An S3 object store and Raft consensus for Node.js',
  lang: 'en',
  head: [['link', { rel: 'icon', type: 'image/svg+xml', href: '/icon.svg' }]],
  srcDir: PAGES,
  outDir: join(SITE, 'dist'),
  cacheDir: join(SITE, 'build-cache'),
  // Dead links are looked for in the built pages, with the parts of pages that they name.
  ignoreDeadLinks: true,
  // The pages are also read on GitHub, so a heading has the same anchor in both places.
  markdown: { anchor: { slugify: anchorOf } },
  transformPageData: ({ relativePath, frontmatter }) => {
    if (WIDE_PAGES.includes(relativePath)) frontmatter.aside = false;
  },
  themeConfig: {
    logo: '/icon.svg',
    nav: [
      { text: 'Object store', link: '/objectstore/', activeMatch: '^/objectstore/' },
      { text: 'Raft library', link: '/guide' },
      { text: 'Commands', link: '/commands' },
      ...(hasApi ? [{ text: 'API', link: '/api/kontiki/', activeMatch: '^/api/' }] : []),
    ],
    sidebar: { ...sidebarsOf(PAGES), '/api/': [api] },
    outline: [2, 3],
    search: { provider: 'local' },
  },
  // The index of the search is one large file, which is loaded when somebody searches.
  vite: {
    build: { target: 'es2022', chunkSizeWarningLimit: 4096 },
  },
});
