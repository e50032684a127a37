/** Puts all pages of the site into one folder, in the places that they have on it. */
import { cpSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { listFiles } from '../../scripts/lib/files.mjs';
import { homePage } from './home.mjs';

/** Pages from the top of the repository that stand beside those of `docs`. */
const TOP_PAGES = ['CHANGELOG.md', 'CONTRIBUTING.md'];

const isPage = (path) => path.endsWith('.md');
const isPicture = (path) => /\.(?:svg|png)$/.test(path);
/** The index of all pages gives way to the home page. */
const indexNameOf = (page) => (page === 'README.md' ? 'guide.md' : 'index.md');
const placeOf = (page) => page.replace(/README\.md$/, indexNameOf(page));

/** A link to a page for contributors. Those are not on the site, so only its label stays. */
const OUTSIDE_LINK = /\[([^\]]*)\]\((?:\.\.\/)*(?:contributing|spec|bench|interop)\/[^)]*\)/g;

/** The text of the page at `place`, with its relative links as they are on the site. */
export function relink(text, place = '') {
  const toDocs = '../'.repeat(place.split('/').length - 1);
  return text
    .replace(OUTSIDE_LINK, '$1')
    .replaceAll('](docs/', '](')
    .replaceAll(`](${toDocs}../`, `](${toDocs}`)
    .replace(/\]\((?!\w+:)([^)#]*)README\.md/g, (_, folder) => {
      const target = posix.join(posix.dirname(place), folder, 'README.md');
      return `](${folder}${indexNameOf(target)}`;
    });
}

/** A link whose text is the name of a page's file has the title of that page, instead. */
export function entitle(text, titles) {
  return text.replace(
    /\[(?:[\w-]+\/)*[\w-]+\.md\](?=\((?:[\w.-]+\/)*([\w-]+\.md)[#)])/g,
    (link, page) => (titles.has(page) ? `[${titles.get(page)}]` : link),
  );
}

const DEPLOYED = /\]\((?:\.\.\/)?deploy\/([\w.]+)\)/g;

/** Puts the files of the folder `deploy` that a page links to behind its text: `read` gives one. */
export function enclose(text, read) {
  const idOf = (name) => `file-${name.replace('.', '-').toLowerCase()}`;
  const names = [...new Set([...text.matchAll(DEPLOYED)].map(([, name]) => name))];
  const files = names.map((name) => {
    const language = /\.(\w+)$/.exec(name)?.[1] ?? name.toLowerCase();
    const fence = `\`\`\`${language === 'service' ? 'ini' : language}`;
    return `\n## ${name} {#${idOf(name)}}\n\n${fence}\n${read(name).trimEnd()}\n\`\`\`\n`;
  });
  return text.replace(DEPLOYED, (_link, name) => `](#${idOf(name)})`) + files.join('');
}

/**
 * Empties `folder` and copies into it what `docs` has, and what else readers want; gives the pages'
 * paths there. Pictures stay beside the pages that show them; what is neither goes into its folder
 * `public`, from where it is served as it is.
 */
export function stagePages(repository, folder) {
  const docs = join(repository, 'docs');
  rmSync(folder, { recursive: true, force: true });
  const copy = (target, wanted) => {
    const filter = (path) => statSync(path).isDirectory() || wanted(path);
    cpSync(docs, target, { recursive: true, filter });
  };
  copy(folder, isPicture);
  copy(join(folder, 'public'), (path) => !isPage(path) && !isPicture(path));
  cpSync(join(repository, 'site', 'icon.svg'), join(folder, 'public', 'icon.svg'));
  const sources = new Map([
    ...listFiles(docs)
      .filter(isPage)
      .map((page) => [placeOf(page), join(docs, page)]),
    ...TOP_PAGES.map((page) => [page, join(repository, page)]),
  ]);
  const texts = [...sources].map(([place, source]) => [place, readFileSync(source, 'utf8')]);
  const titles = new Map(
    texts.map(([place, text]) => [basename(place), /^# (.+)$/m.exec(text)?.[1] ?? place]),
  );
  const deployed = (name) => readFileSync(join(repository, 'deploy', name), 'utf8');
  for (const [place, text] of texts) {
    mkdirSync(dirname(join(folder, place)), { recursive: true });
    writeFileSync(join(folder, place), relink(entitle(enclose(text, deployed), titles), place));
  }
  writeFileSync(
    join(folder, 'index.md'),
    relink(homePage(readFileSync(join(repository, 'README.md'), 'utf8'))),
  );
  return [...sources.keys()];
}
