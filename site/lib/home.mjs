/** The home page of the site, made of the README: what is claimed there is claimed here. */

const INTRODUCTION = /^# Kontiki\n\n([\s\S]+?)\n\n/;
const CLAIM = /^- \*\*(.+?)\.\*\* ((?:.+\n(?: {2}.+\n)*))/gm;
const KINSHIP = /^- (The library shares .+)$/m;
const EXAMPLES = /^## S3 in a minute\n[\s\S]+?^## Raft in a minute\n[\s\S]+?(?=^## )/m;

const ACTIONS = [
  { theme: 'brand', text: 'Object store', link: '/objectstore/' },
  { theme: 'alt', text: 'Raft tutorial', link: '/tutorial' },
  { theme: 'alt', text: 'Raft in your browser', link: '/cluster' },
];

const PLAIN = [
  [/\s*\n\s*/g, ' '],
  [/&/g, '&amp;'],
  [/</g, '&lt;'],
  [/`([^`]+)`/g, '<code>$1</code>'],
  [/\[([^\]]+)\]\((?:docs\/)?([\w/-]+)\.md(#[\w-]+)?\)/g, '<a href="./$2.html$3">$1</a>'],
  [/\[([^\]]+)\]\((https:[^)]+)\)/g, '<a href="$2">$1</a>'],
];

/** A paragraph of Markdown as the HTML that the fields of a home page take. */
const paragraph = (text) =>
  PLAIN.reduce((result, [from, to]) => result.replace(from, to), text.trim());

/** The text of the page; throws when the README has lost a part that it is made of. */
export function homePage(readme) {
  const introduction = INTRODUCTION.exec(readme)?.[1];
  const examples = EXAMPLES.exec(readme)?.[0];
  const features = [...readme.matchAll(CLAIM)].map(([, title, details]) => ({
    title,
    details: paragraph(details),
  }));
  const kinship = KINSHIP.exec(readme)?.[1];
  if (!introduction || !examples || !kinship || features.length === 0) {
    throw new Error('README.md lacks its introduction, claims or examples');
  }
  const [text, tagline] = introduction.split(', in TypeScript: ');
  const front = {
    layout: 'home',
    hero: {
      name: 'Kontiki',
      text: text.trim(),
      tagline: paragraph(tagline).replace(/^./, (first) => first.toUpperCase()),
      actions: ACTIONS,
    },
    features: [...features, { title: 'Compatible', details: paragraph(kinship) }],
  };
  // JSON is YAML, too.
  return `---\n${JSON.stringify(front, undefined, 2)}\n---\n\n${examples}`;
}
