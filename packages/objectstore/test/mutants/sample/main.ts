/** The command `npm run mutants:sample`. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Command, InvalidArgumentError } from 'commander';
import { MutatedCopy, type TestFile } from './mutated-copy.js';

interface Options {
  readonly minutes: number;
  readonly seconds: number;
  readonly seed: number;
  readonly tests: readonly string[];
  readonly again?: string;
}

const print = (text: string): void => void process.stdout.write(`${text}\n`);

function wholeNumber(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number.');
}

const command = new Command('npm run mutants:sample --')
  .description('Runs the tests of the object store on a random sample of small changes to it.')
  .argument('<path...>', 'the folders or files below src to change, such as om/state')
  .option('--minutes <count>', 'how long to draw mutants', wholeNumber, 10)
  .option('--seconds <count>', 'the seconds of tests that a mutant may survive', wholeNumber, 10)
  .option('--seed <seed>', 'decides the order of the mutants', wholeNumber, 1)
  .option('--tests <path...>', 'runs only the test files whose paths contain one of these', [''])
  .option('--again <file>', 'draws only the survivors in this output of an earlier run');

const costMs = ({ cpuMs, idleMs }: TestFile): number => cpuMs + idleMs;

/** The test files that pass without a mutant, fastest first. */
async function measureTests(copy: MutatedCopy, { tests }: Options): Promise<TestFile[]> {
  const files: TestFile[] = [];
  for (const path of copy.tests.filter((one) => tests.some((part) => one.includes(part)))) {
    const file = await copy.measure(path);
    if (typeof file === 'string') {
      print(`left out ${path}, which fails without a mutant: ${file}`);
      continue;
    }
    print(`${path} reaches ${file.reached.size} mutants in ${Math.round(costMs(file))} ms`);
    files.push(file);
  }
  return files.sort((a, b) => costMs(a) - costMs(b));
}

/** The mutants in random order. An edit of one source leaves the order of the others alone. */
function draw(titles: readonly string[], { seed, again }: Options): [number, string][] {
  const earlier = again === undefined ? undefined : readFileSync(again, 'utf8');
  return [...titles.entries()]
    .filter(([, title]) => earlier?.includes(`survived ${title} (`) ?? true)
    .map((mutant) => ({
      mutant,
      rank: createHash('sha1')
        .update(seed + mutant[1])
        .digest(),
    }))
    .sort((a, b) => a.rank.compare(b.rank))
    .map(({ mutant }) => mutant);
}

/** Runs the test files in turn, until one fails or the mutant has had its time. */
async function judge(
  copy: MutatedCopy,
  mutant: number,
  files: readonly TestFile[],
  { seconds }: Options,
): Promise<{ isCaught: boolean; reason: string }> {
  let spentMs = 0;
  for (const [count, file] of files.entries()) {
    if (spentMs > seconds * 1000) {
      return { isCaught: false, reason: `${count} of ${files.length} files pass` };
    }
    const failure = await copy.failureOf(file, mutant);
    if (failure !== undefined) return { isCaught: true, reason: `${file.path}: ${failure}` };
    spentMs += costMs(file);
  }
  const reason = files.length === 0 ? 'no test reaches it' : `all ${files.length} files pass`;
  return { isCaught: false, reason };
}

async function sample(copy: MutatedCopy, paths: string[], options: Options): Promise<void> {
  const files = await measureTests(copy, options);
  const endMs = performance.now() + options.minutes * 60_000;
  const sampled: string[] = [];
  const caught: string[] = [];
  for (const [mutant, title] of draw(copy.titles, options)) {
    if (performance.now() > endMs) break;
    const reaching = files.filter(({ reached }) => reached.has(mutant));
    // The tests of a mutant's own part of the store are the most likely to catch it.
    const isNear = ({ path }: TestFile): boolean => path.split('/')[0] === title.split('/')[0];
    reaching.sort((a, b) => Number(isNear(b)) - Number(isNear(a)));
    const { isCaught, reason } = await judge(copy, mutant, reaching, options);
    print(`${isCaught ? 'caught' : 'survived'} ${title} (${reason})`);
    sampled.push(title);
    if (isCaught) caught.push(title);
  }
  for (const path of paths) {
    const count = (titles: string[]): number => titles.filter((one) => one.startsWith(path)).length;
    print(`${path}: ${count(caught)} of ${count(sampled)} caught; ${count(copy.titles)} exist`);
  }
}

const copy = new MutatedCopy(command.parse().args);
try {
  if (copy.titles.length === 0) throw new Error('no source below src has such a path');
  await sample(copy, command.args, command.opts<Options>());
} finally {
  copy.remove();
}
