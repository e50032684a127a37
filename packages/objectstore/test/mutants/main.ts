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
  readonly by?: 'seeds' | 'tests';
  readonly half?: '1' | '2';
  readonly list?: true;
  readonly shrink?: true;
}

/** Up to this many mutants of one occasion, a seed's run without a mutant may not be needed. */
const FEW_MUTANTS = 2;

const passed = passedList();
/** Each has found a fault of the store or of the simulator, so it fails the command. */
const failingSeeds: string[] = [];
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
  .addOption(
    new Option('--by <judge>', 'runs the mutants of one judge').choices(['seeds', 'tests']),
  )
  .addOption(new Option('--half <number>', 'runs one half, beside the other').choices(['1', '2']))
  .option('--shrink', 'prints the shortest timeline found for each mutant')
  .option('--list', 'prints the titles')
  // 1 is for a mutant that survives.
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));

type Program = Awaited<ReturnType<typeof loadProgram>>;

/** A mutant that no seed has found yet. */
interface Sought {
  /** The number of the mutant's switch in the program. */
  readonly number: number;
  readonly title: string;
  /** How many runs the mutant has survived. */
  survived: number;
}

/**
 * Gives one seed to the mutants of one occasion, and returns those that it finds. A seed that also
 * fails without a mutant counts for none. The run without a mutant shows which mutants the seed
 * reaches, so it comes first if there are many. Otherwise it runs only to confirm a violation.
 */
async function trySeed(
  { runScenario, shrinkScenario }: Program,
  seed: number,
  occasion: Occasion | undefined,
  candidates: readonly Sought[],
  { shrink }: Options,
): Promise<Sought[]> {
  const scenario = scenarioFor(seed, occasion);
  const fault = occasion?.faults.at(-1);
  const name = `seed ${seed}${fault === undefined ? '' : ` with "${fault}"`}`;
  let control = candidates.length > FEW_MUTANTS ? await runScenario(scenario) : undefined;
  const found: Sought[] = [];
  for (const mutant of candidates) {
    if (control?.violation !== undefined) break;
    if (control?.reached.has(mutant.number) === false) continue;
    const { violation, reached } = await runScenario(scenario, mutant.number);
    if (reached.has(mutant.number)) mutant.survived++;
    if (violation === undefined) continue;
    control ??= await runScenario(scenario);
    if (control.violation !== undefined || !countsFor(mutant.title, violation)) continue;
    found.push(mutant);
    passed.add(mutant.title);
    print(`found by ${name}: ${mutant.title}`);
    print(`  ${violation.invariant}: ${violation.message.split('\n')[0]}`);
    if (!shrink) continue;
    const { result } = await shrinkScenario(scenario, mutant.number);
    print(`${describeTimeline(result)}\n${describeVerdict(result)}`);
  }
  if (control?.violation !== undefined) {
    print(`${name} fails without a mutant: ${control.violation.message}`);
    failingSeeds.push(name);
  }
  return found;
}

/** All occasions get a seed before any gets the next, so that a survivor delays no other mutant. */
async function search(mutants: readonly Mutant[], options: Options): Promise<boolean> {
  Error.stackTraceLimit = 0;
  const program = await loadProgram(mutants);
  const occasions = mutants.map(occasionOf);
  let alive = mutants.map(({ title }, number): Sought => ({ number, title, survived: 0 }));
  for (let seed = options.from; seed < options.from + options.seeds; seed++) {
    for (const occasion of new Set(occasions)) {
      const own = alive.filter(({ number }) => occasions[number] === occasion);
      const candidates = own.filter(({ survived }) => survived < options.runs);
      const found = await trySeed(program, seed, occasion, candidates, options);
      alive = alive.filter((mutant) => !found.includes(mutant));
    }
  }
  for (const { title, survived } of alive) {
    print(`${survived === 0 ? 'never reached' : `survived ${survived}`}: ${title}`);
  }
  print(`${mutants.length - alive.length} of ${mutants.length} found by the simulator`);
  if (failingSeeds.length > 0) print(`failed without a mutant: ${failingSeeds.join(', ')}`);
  return alive.length === 0 && failingSeeds.length === 0;
}

/** The tests that have passed without a mutant. Several mutants may name the same one. */
const soundTests = new Set<string>();

/** The test that an exception names must pass without its mutant, and fail with it. */
async function checkException(mutant: Mutant, { reason, test }: Exception): Promise<boolean> {
  if (test !== undefined && !soundTests.has(`${test}`) && !(await passes(test))) {
    print(`${test[0]} fails without a mutant: ${mutant.title}`);
    return false;
  }
  soundTests.add(`${test}`);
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
    .filter((one) => options.by === undefined || exceptions.has(one) === (options.by === 'tests'))
    .filter((one) => options.half === undefined || halfOf(one) === options.half);
  if (mutants.length === 0) throw new Error('no mutant has such a title; --list prints them');
  if (options.list) {
    for (const { title } of mutants) print(title);
    return true;
  }
  const left = mutants.filter(({ title }) => !passed.has(title));
  const simulated = left.filter((mutant) => !exceptions.has(mutant));
  let isComplete = true;
  for (const mutant of left) {
    const exception = exceptions.get(mutant);
    if (exception !== undefined && !(await checkException(mutant, exception))) isComplete = false;
  }
  if (simulated.length > 0 && !(await search(simulated, options))) isComplete = false;
  return isComplete;
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  process.stderr.write(`mutants: ${messageOf(error)}\n`);
  process.exitCode = 2;
}
