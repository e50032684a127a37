/**
 * Generates the error reference from the comments of the error classes: the first paragraph gives
 * the meaning, and the last one, after "What to do:", the advice.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { listFiles } from './files.mjs';

const SOURCES = 'packages/kontiki/src';
const COMMENT = /(?:\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n)?/;
const HEAD = /^(?:export )?(abstract )?class (\w+) extends (\w+)\b[^{]*/;
const CLASS = new RegExp(`${COMMENT.source}${HEAD.source}\\{([\\s\\S]*?)^\\}`, 'gm');
const ADVICE = /^What to do: /;

const INTRODUCTION = `# Error codes

<!-- Generated from the class comments by \`npm run generate\`; do not edit. -->

Every error that Kontiki throws deliberately is a \`KontikiError\` with a \`code\` that is stable
across versions. Check the code, or the class with \`instanceof\`, never the message.

\`cause\` holds the underlying error, such as a system error. A cause can have its own code.
`;

const OTHER_PACKAGES = `## Object store and console errors

The object store has one class, \`StoreError\`, whose \`reason\` names the cause. Test it with
\`isStoreError(error, 'NoSuchKey')\`. The code is \`KONTIKI_STORE_\` and the reason in upper case,
such as \`KONTIKI_STORE_NO_SUCH_KEY\`. Most reasons, such as \`BucketNotEmpty\`, say what is wrong
with the request. These do not:

- \`Unavailable\`: the cluster did not reply in time, and a write may or may not have taken effect.
  Retry. If it persists, run \`kontiki-objectstore status\`.
- \`ClusterFull\`: the working disks have no space for the data. Add a disk or
  a node, or replace the disks that have failed.
- \`Corrupt\`: stored bytes fail their checksum. Run \`kontiki-objectstore fsck\`, and follow the
  [runbook](objectstore/runbook.md).
- \`UnsupportedFormat\`: this release does not know the data's format. Run the release that wrote
  it, or a newer one.
- \`WrongCluster\`: a node or a disk belongs to another cluster. Correct its address or directory.
- \`Internal\`: the store failed in a way that it does not expect. Report it with the node's log.

S3 clients get Amazon's error codes instead. The console's \`ConsoleError\` has a \`reason\` too.
`;

const GROUP_INTRODUCTION = `\
These errors have their Ratis names and are sent between servers and clients, Kontiki or Ratis. All
extend \`RaftException\`; \`javaClass\` is the name on the wire. Clients retry some of them
automatically, so a program sees those only after the retry policy gives up.
`;

/** An error's source folder determines its section; the last section takes the rest. */
const SECTIONS = [
  {
    title: 'Raft protocol errors',
    introduction: GROUP_INTRODUCTION,
    holds: ({ path }) => path.startsWith('protocol/'),
  },
  { title: 'Storage errors', holds: ({ path }) => /^(storage|runtime)\//.test(path) },
  {
    title: 'Network and TLS errors',
    holds: ({ path }) => /^(rpc|proto)\//.test(path),
  },
  { title: 'Typed state machine errors', holds: ({ path }) => path.startsWith('typed/') },
  { title: 'Recipe errors', holds: ({ path }) => path.startsWith('recipes/') },
  {
    title: 'Test kit errors (`kontiki/testing`)',
    holds: ({ path }) => path.startsWith('testing/'),
  },
  { title: 'Configuration, state machine and other errors', holds: () => true },
];

/** The paragraphs of a comment, each on one line, without references to the specification. */
function paragraphsOf(comment) {
  return comment
    .replace(/^ *\* ?/gm, '')
    .trim()
    .split(/\n\s*\n/)
    .map((text) => text.replace(/\s+/g, ' ').replace(/ \((spec|design): [^)]*\)/g, ''));
}

function documented({ comment = '', ...error }) {
  const [meaning, ...others] = paragraphsOf(comment);
  const advice = others.at(-1) ?? '';
  if (!ADVICE.test(advice) || !meaning.endsWith('.')) {
    throw new Error(
      `${error.path}: the comment of ${error.name} must say what it means, and at its end ` +
        '"What to do: ..."',
    );
  }
  const text = advice.replace(ADVICE, '');
  return { ...error, meaning, advice: `${text[0].toUpperCase()}${text.slice(1)}` };
}

/**
 * Every class in these sources (text by path) that descends from KontikiError and is not abstract.
 * Throws when a comment lacks something, or two classes share a code.
 */
export function errorClasses(sources) {
  const classes = new Map();
  for (const [path, text] of sources) {
    for (const [, comment, abstract, name, base, body] of text.matchAll(CLASS)) {
      const code = /readonly code = '(\w+)'/.exec(body)?.[1];
      classes.set(name, { path, name, base, code, comment, isAbstract: abstract !== undefined });
    }
  }
  const isOurs = (name) =>
    name === 'KontikiError' || (classes.has(name) && isOurs(classes.get(name).base));
  const errors = [...classes.values()].filter(
    ({ name, isAbstract }) => !isAbstract && isOurs(name),
  );
  const owners = new Map();
  for (const { name, code } of errors) {
    if (code === undefined) throw new Error(`${name} has no code`);
    if (owners.has(code)) throw new Error(`${name} and ${owners.get(code)} share ${code}`);
    owners.set(code, name);
  }
  return errors.map(documented);
}

/** Escapes a table cell, and turns the `docs/NAME.md` paths in comments into links. */
function cell(text) {
  return text.replaceAll('|', '\\|').replace(/`docs\/([\w-]+\.md)`/g, '[$1]($1)');
}

function sectionText({ title, introduction }, errors) {
  const rows = errors.map(
    ({ name, code, meaning, advice }) =>
      `| \`${name}\` | \`${code}\` | ${cell(meaning)} | ${cell(advice)} |`,
  );
  return [
    `## ${title}\n`,
    ...(introduction === undefined ? [] : [introduction]),
    '| class | code | meaning | what to do |',
    '|---|---|---|---|',
    ...rows,
    '',
  ].join('\n');
}

/** The page for these errors, in Markdown. */
export function pageOf(errors) {
  const sectionOf = (error) => SECTIONS.find(({ holds }) => holds(error));
  const texts = SECTIONS.map((section) => [
    section,
    errors.filter((error) => sectionOf(error) === section),
  ])
    .filter(([, own]) => own.length > 0)
    .map(([section, own]) => sectionText(section, own));
  return [INTRODUCTION, ...texts].join('\n');
}

/** The page of all errors of the library, with a section on those of the other packages. */
export function errorsPage(root) {
  const folder = join(root, SOURCES);
  const paths = listFiles(folder).filter(
    (path) => path.endsWith('.ts') && !/\.(test|test-support)\.ts$/.test(path),
  );
  const sources = paths.map((path) => [path, readFileSync(join(folder, path), 'utf8')]);
  return `${pageOf(errorClasses(sources))}\n${OTHER_PACKAGES}`;
}
