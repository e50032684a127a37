/** The command `npm run mutants -- --store`. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '#src/model/errors.js';
import { passedList } from '../../../../scripts/lib/passed-list.mjs';
import { describeTimeline, describeVerdict } from '../sim/timeline.js';
import { type Exception, exceptionsAmong } from './exceptions.js';
import { fixMutants } from './fixes.js';
import { countsFor } from './guarantees.js';
import { mechanicalMutants } from './mechanical.js';
import type { Mutant } from './mutant.js';
import type { Occasion } from './occasions/occasion.js';
import { occasionOf, scenarioFor } from './occasions.js';
import { loadProgram, passes } from './program.js';

interface Options {
  readonly seeds: number;
  readonly runs: number;
  readonly from: number;
  readonly exceptions: boolean;
  readonly half?: '1' | '2';
  readonly list?: true;
  readonly shrink?: true;
}

const passed = passedList();
const print = (text: string): void => void process.stdout.write(`${text}\n`);

function wholeNumber(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number.');
}

const command = new Command('npm run mutants -- --store')
  .description('Plants bugs in the object store, and counts the seeds needed to find each.')
  .argument('[text...]', 'runs only the mutants whose titles contain one of these')
  .option('--seeds <count>', 'how many seeds a mutant may survive', wholeNumber, 200)
  .option('--runs <count>', 'gives a mutant up after so many runs with it', wholeNumber, 200)
  .option('--from <seed>', 'the first seed', wholeNumber, 1)
  .option('--no-exceptions', 'searches by seeds also for the mutants that a named test finds')
  .addOption(new Option('--half <number>', 'runs one half, beside the other').choices(['1', '2']))
  .option('--shrink', 'prints the shortest timeline found for each mutant')
  .option('--list', 'prints the titles')
  // 1 is for a mutant that survives.
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));

type Program = Awaited<ReturnType<typeof loadProgram>>;

/**
 * Searches for the mutants of one occasion, which are given by their numbers in the program, and
 * returns how many it has found. Each seed first runs without a mutant. That shows which mutants it
 * reaches, and a seed that fails even so counts for none.
 */
async function searchOn(
  { runScenario, shrinkScenario }: Program,
  occasion: Occasion | undefined,
  titles: ReadonlyMap<number, string>,
  { seeds, runs, from, shrink }: Options,
): Promise<number> {
  /** How many runs each remaining mutant has survived. */
  const alive = new Map([...titles.keys()].map((number) => [number, 0]));
  for (let seed = from; seed < from + seeds; seed++) {
    const candidates = [...alive].filter(([, survived]) => survived < runs);
    if (candidates.length === 0) break;
    const scenario = scenarioFor(seed, occasion);
    const fault = occasion?.faults.at(-1);
    const name = `seed ${seed}${fault === undefined ? '' : ` with "${fault}"`}`;
    const control = await runScenario(scenario);
    if (control.violation !== undefined)
      print(`${name} fails without a mutant: ${control.violation.message}`);
    for (const [number, survived] of control.violation === undefined ? candidates : []) {
      if (!control.reached.has(number)) continue;
      const { violation } = await runScenario(scenario, number);
      alive.set(number, survived + 1);
      if (violation === undefined || !countsFor(titles.get(number) ?? '', violation)) continue;
      alive.delete(number);
      passed.add(titles.get(number));
      print(`found by ${name}: ${titles.get(number)}`);
      print(`  ${violation.invariant}: ${violation.message.split('\n')[0]}`);
      if (!shrink) continue;
      const { result } = await shrinkScenario(scenario, number);
      print(`${describeTimeline(result)}\n${describeVerdict(result)}`);
    }
  }
  for (const [number, survived] of alive) {
    print(`${survived === 0 ? 'never reached' : `survived ${survived}`}: ${titles.get(number)}`);
  }
  return titles.size - alive.size;
}

async function search(mutants: readonly Mutant[], options: Options): Promise<boolean> {
  Error.stackTraceLimit = 0;
  const program = await loadProgram(mutants);
  let found = 0;
  for (const occasion of new Set(mutants.map(occasionOf))) {
    const own = [...mutants.entries()].filter(([, mutant]) => occasionOf(mutant) === occasion);
    const titles = new Map(own.map(([number, { title }]) => [number, title]));
    found += await searchOn(program, occasion, titles, options);
  }
  print(`${found} of ${mutants.length} found by the simulator`);
  return found === mutants.length;
}

/** The test that an exception names must pass without its mutant, and fail with it. */
async function checkException(mutant: Mutant, { reason, test }: Exception): Promise<boolean> {
  if (test !== undefined && !(await passes(test))) {
    print(`${test[0]} fails without a mutant: ${mutant.title}`);
    return false;
  }
  const isFound = test !== undefined && !(await passes(test, mutant));
  const verdict = test ? `${isFound ? 'found' : 'NOT FOUND'} by ${test[0]}` : 'changes nothing';
  print(`${verdict}: ${mutant.title}\n  ${reason}`);
  if (isFound) passed.add(mutant.title);
  return isFound || test === undefined;
}

async function main(): Promise<boolean> {
  const options = command.parse().opts<Options>();
  const { args } = command;
  const all = [...mechanicalMutants(), ...fixMutants()];
  const exceptions = options.exceptions ? exceptionsAmong(all) : new Map<Mutant, Exception>();
  // The mutants of one occasion stay together, because they share the runs without a mutant.
  const groupOf = (one: Mutant) => (exceptions.has(one) ? one : occasionOf(one));
  const groups = [...new Set(all.map(groupOf))];
  const halfOf = (one: Mutant): string => `${1 + (groups.indexOf(groupOf(one)) % 2)}`;
  const mutants = all
    .filter(({ title }) => args.length === 0 || args.some((text) => title.includes(text)))
    .filter((one) => options.half === undefined || halfOf(one) === options.half);
  if (mutants.length === 0) throw new Error('no mutant has such a title; --list prints them');
  if (options.list) {
    for (const { title } of mutants) print(title);
    return true;
  }
  const left = mutants.filter(({ title }) => !passed.has(title));
  const simulated = left.filter((mutant) => !exceptions.has(mutant));
  let isComplete = simulated.length === 0 || (await search(simulated, options));
  for (const mutant of left) {
    const exception = exceptions.get(mutant);
    if (exception !== undefined && !(await checkException(mutant, exception))) isComplete = false;
  }
  return isComplete;
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  process.stderr.write(`mutants: ${messageOf(error)}\n`);
  process.exitCode = 2;
}
