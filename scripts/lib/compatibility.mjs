import { readFileSync } from 'node:fs';
import { basename } from 'node:path';

const HEAD = `# Results of the tests against Apache Ratis

The results of \`npm run test:interop\`, which tests Kontiki against running servers and clients of
Ratis 3.3.0 (\`java\`) and 3.2.1 (\`java-3.2.1\`), and against the examples of Ratis 3.1.3. Each
column is one tested combination of implementations and settings. Other combinations and releases of
Ratis are not tested, nor are the cells that say so. See also the
[differences from Ratis](../docs/divergence.md).

\`npm run test:interop -- --write\` generates this page. A full run fails if its results differ.
`;

/** The section title of each test file, in page order. */
const TITLES = new Map([
  ['client-server', 'Clients and servers'],
  ['same-answers', 'Identical replies to a Ratis client'],
  ['lost-answers', 'Retries after a lost reply'],
  ['exceptions', 'Exceptions'],
  ['access', 'Authorization'],
  ['client-exchanges', 'Messages between clients and servers'],
  ['server-exchanges', 'Messages between servers'],
  ['mixed-group', 'Mixed groups'],
  ['data-streams', 'Data streams'],
  ['moving-threads', 'I/O threads that start and end'],
  ['netty-rpc', 'Netty RPC'],
  ['five-members', 'Mixed groups of five'],
  ['mixed-changes', 'Membership changes in mixed groups'],
  ['many-groups', 'Two hundred mixed groups'],
  ['one-directory', 'Storage format'],
  ['examples', 'Example programs'],
  ['java-shell', 'The shell, compared with that of Ratis'],
]);

/** The test files that the page covers, without their extensions. */
export const TOPICS = [...TITLES.keys()];

/** Tests of the test tools, which say nothing about Ratis. */
const OWN_TOOLS = new Set(['recording-proxy', 'counter-history', 'porcupine']);

/** `mixed-group` for `mixed-group.one-java.test.js`: the part before the first dot. */
function topicOf({ file }) {
  return basename(file).split('.')[0];
}

/** The suites that the reporter wrote. */
export function readSuites(path) {
  return readFileSync(path, 'utf8')
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}

function cell(test) {
  if (test === undefined || test.skipped) {
    return 'not tested';
  }
  return test.passed ? 'yes' : '**no**';
}

function escaped(text) {
  return text.replaceAll('|', '\\|').replaceAll('<', '&lt;');
}

/** One table: a row for each test, a column for each suite. */
function table(suites) {
  const rows = [...new Set(suites.flatMap(({ tests }) => tests.map(({ name }) => name)))];
  const columns = suites.map(({ name }) => escaped(name));
  return [
    `| | ${columns.join(' | ')} |`,
    `|---|${columns.map(() => '---|').join('')}`,
    ...rows.map((row) => {
      const cells = suites.map(({ tests }) => cell(tests.find(({ name }) => name === row)));
      return `| ${escaped(row)} | ${cells.join(' | ')} |`;
    }),
  ].join('\n');
}

/** The page for these suites; suites without a test in common get tables of their own. */
export function compatibilityPage(suites) {
  const unknown = suites.map(topicOf).filter((one) => !TITLES.has(one) && !OWN_TOOLS.has(one));
  if (unknown.length > 0) {
    throw new Error(`the page has no title for ${unknown.join(', ')}`);
  }
  const parts = [HEAD];
  for (const [topic, title] of TITLES) {
    const own = suites.filter((suite) => topicOf(suite) === topic);
    const groups = [];
    for (const suite of own) {
      const names = new Set(suite.tests.map(({ name }) => name));
      const group = groups.find(([first]) => first.tests.some(({ name }) => names.has(name)));
      if (group === undefined) {
        groups.push([suite]);
      } else {
        group.push(suite);
      }
    }
    if (groups.length === 0) {
      throw new Error(`nothing was shown of ${topic}: ${title}`);
    }
    parts.push(`## ${title}`, ...groups.map(table));
  }
  return `${parts.join('\n\n').replace(/\n\n\n/g, '\n\n')}\n`;
}
