/** The command `npm run mutants -- --store`. */
import { Command, InvalidArgumentError } from 'commander';
import { messageOf } from '#src/model/errors.js';
import { fixMutants } from './fixes.js';
import { mechanicalMutants } from './mechanical.js';
import type { Mutant } from './mutant.js';
import { loadProgram } from './program.js';

interface Options {
  readonly seeds: number;
  readonly from: number;
  readonly list?: true;
}

const print = (text: string): void => void process.stdout.write(`${text}\n`);

function wholeNumber(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number.');
}

const command = new Command('npm run mutants -- --store')
  .description('Plants bugs in the object store, and counts the seeds needed to find each.')
  .argument('[text...]', 'runs only the mutants whose titles contain one of these')
  .option('--seeds <count>', 'how many seeds a mutant may survive', wholeNumber, 200)
  .option('--from <seed>', 'the first seed', wholeNumber, 1)
  .option('--list', 'prints the titles');

/**
 * Each seed first runs without a mutant. That shows which mutants it reaches, and a seed that fails
 * even so counts for none.
 */
async function search(mutants: readonly Mutant[], { seeds, from }: Options): Promise<boolean> {
  Error.stackTraceLimit = 0;
  const { runSeed } = await loadProgram(mutants);
  /** How many seeds each remaining mutant has survived. */
  const alive = new Map(mutants.map((_, number) => [number, 0]));
  for (let seed = from; seed < from + seeds && alive.size > 0; seed++) {
    const control = await runSeed(seed);
    if (control.violation !== undefined) print(`seed ${seed} fails without a mutant`);
    for (const [number, survived] of control.violation === undefined ? alive : []) {
      if (!control.reached.has(number)) continue;
      const { violation } = await runSeed(seed, number);
      alive.set(number, survived + 1);
      if (violation === undefined) continue;
      alive.delete(number);
      print(`found by seed ${seed} (${violation.invariant}): ${mutants[number]?.title}`);
    }
  }
  for (const [number, survived] of alive) {
    print(
      `${survived === 0 ? 'never reached' : `survived ${survived}`}: ${mutants[number]?.title}`,
    );
  }
  print(`${mutants.length - alive.size} of ${mutants.length} found`);
  return alive.size === 0;
}

async function main(): Promise<boolean> {
  const options = command.parse().opts<Options>();
  const { args } = command;
  const mutants = [...mechanicalMutants(), ...fixMutants()].filter(
    ({ title }) => args.length === 0 || args.some((text) => title.includes(text)),
  );
  if (mutants.length === 0) throw new Error('no mutant has such a title; --list prints them');
  if (options.list !== true) return await search(mutants, options);
  for (const { title } of mutants) print(title);
  return true;
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  process.stderr.write(`mutants: ${messageOf(error)}\n`);
  process.exitCode = 2;
}
