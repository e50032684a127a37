/** The shell blocks of the manual, and the runner of pages. The long tests follow the pages. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { createProgram } from '../../packages/objectstore/dist/cli/program.js';
import { listFiles, REPOSITORY } from '../../scripts/lib/files.mjs';
import { syntaxProblems, usageProblems } from './lib/page-commands.mjs';
import { portMover } from './lib/page-ports.mjs';
import { stepsIn, textOf } from './lib/page-steps.mjs';
import { followTexts } from './lib/shell-page.mjs';

const skip = process.platform === 'win32' && 'Windows has no bash';

const pages = ['../README.md', ...listFiles(join(REPOSITORY, 'docs'))]
  .filter((path) => path.endsWith('.md'))
  .map((page) => ({ page, steps: stepsIn(textOf(page)) }));
const program = createProgram();

const block = (language, text) => `\`\`\`${language}\n${text}\n\`\`\``;
const sh = (text) => block('sh', text);
const follow = (t, ...parts) => followTexts(t, [['page.md', `${parts.join('\n')}\n`]]);

/** Whether code has the page's path, or makes it of its folder and its bare name. */
const names = (code, page) =>
  code.includes(`'${page}'`) ||
  (code.includes(`${dirname(page)}/\${`) && code.includes(`'${basename(page, '.md')}'`));

test('every shell block is run by a test, or is marked with what it needs', () => {
  const followers = listFiles(REPOSITORY, 'test')
    .filter((path) => path.endsWith('.test.mjs') && !import.meta.url.endsWith(path))
    .map((path) => readFileSync(join(REPOSITORY, path), 'utf8'))
    .filter((code) => code.includes('/shell-page.mjs'));
  const problems = pages.flatMap(({ page, steps }) => {
    const isFollowed = followers.some((code) => names(code, page));
    return steps.flatMap(({ kind, needs, line }) => {
      if (kind === 'other-shell') return `${page}:${line}: call this block sh`;
      if (kind !== 'commands' || needs !== undefined || isFollowed) return [];
      return `${page}:${line}: give the page to followPage in a test, or mark what this needs`;
    });
  });
  assert.deepEqual(problems, []);
});

test('a block that no test can run is valid shell, with commands and flags that exist', {
  skip,
}, () => {
  const problems = pages.flatMap(({ page, steps }) =>
    steps
      .filter(({ needs }) => needs !== undefined)
      .flatMap(({ text, line }) =>
        [...syntaxProblems(text), ...usageProblems(text, program)].map(
          (problem) => `${page}:${line}: ${problem}`,
        ),
      ),
  );
  assert.deepEqual(problems, []);
});

test('a wrong command, flag or number of arguments is found, wherever the command stands', () => {
  const problemsOf = (text) => usageProblems(text, program).map((one) => one.split(' ').at(-1));
  const wrong = {
    'kontiki-objectstore stauts': 'stauts',
    'A=1 npx kontiki-objectstore start --dir a \\\n  --dsik b &': '--dsik',
    'ssh host2 kontiki-objectstore key lsit': 'lsit',
    'docker run --rm kontiki-objectstore server /data --adress :9000': '--adress',
    'kubectl exec store-0 -- kontiki-objectstore fcsk': 'fcsk',
    'true && echo $(kontiki-objectstore status now)': 'now',
    'kontiki-objectstore mb': '<bucket>',
    'kontiki-objectstore status --node': 'value',
  };
  for (const [text, word] of Object.entries(wrong)) assert.deepEqual(problemsOf(text), [word]);
  const right = [
    'docker build --tag kontiki-objectstore .',
    'journalctl -u kontiki-objectstore -f',
    "kontiki-objectstore put 'a b.jpg' photos/ --node=a:1 2>&1 | head -1  # --nothing",
  ];
  assert.deepEqual(right.flatMap(problemsOf), []);
  assert.equal(syntaxProblems('for a in b; do echo').length, 1);
});

test('ports move in ranges, and other numbers stay', async () => {
  const move = await portMover('start --port 7010 --size 6000');
  const [first, seventh, node, s3] = move('7010 7017 9854 9878').split(' ').map(Number);
  assert.ok(first >= 12_000 && node >= 12_000);
  assert.deepEqual([seventh - first, s3 - node], [7, 24]);
  assert.equal(move('6000 -9000 17010 1.7010'), '6000 -9000 17010 1.7010');
});

test('a page fails at the line of a command that fails, or of output that differs', {
  skip,
}, async (t) => {
  await assert.rejects(follow(t, sh('true'), sh('false\ntrue')), /page\.md:4: a command has/);
  const wrong = follow(t, sh('echo a   b; echo c'), block('text', 'a …\nd'));
  await assert.rejects(wrong, /page\.md:4: not printed:\nd\n/);
  await assert.rejects(follow(t, '<!-- status: 1 -->', sh('true')), /the status is 0/);
  await assert.rejects(follow(t, block('bash', 'true')), /mark commands as `sh`/);
  const dead = ['<!-- terminal: a -->', sh('echo oh; exit 3'), '<!-- repeat -->', sh('false')];
  await assert.rejects(follow(t, ...dead), /terminal "a" has failed.*oh/s);
});

test(
  'terminals, files, repetitions and marked blocks are followed as a reader would',
  { skip },
  (t) =>
    // It passes by not throwing: the page checks itself.
    follow(
      t,
      '<!-- file: server.cjs -->',
      block(
        'js',
        "process.on('SIGINT', () => require('fs').writeFileSync('ended', '') ?? process.exit());",
      ),
      '<!-- run: echo "console.log(\'ready\'); setInterval(() => {}, 1000)" >> server.cjs -->',
      '<!-- terminal: server -->',
      sh('node server.cjs'),
      sh('test ! -e ended; cat; mkdir -p /mnt/page; test -d mnt/page'),
      '<!-- output: server -->',
      block('text', 'ready'),
      '<!-- stop: server -->',
      '<!-- status: 1 -->',
      sh('test ! -e ended'),
      '<!-- needs: docker -->',
      sh('false'),
      block('text', 'never printed'),
      '<!-- repeat -->',
      sh('echo >> tries; wc -l < tries'),
      block('text', '2'),
    ),
);
