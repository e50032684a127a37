/**
 * Applies one mutant at a time and counts the seeds that the simulators need to find it:
 * `npm run mutants -- --help`.
 *
 * Mutants of the consensus engine run in the simulator of engines first, then all run in the
 * simulator of whole servers. Prints a table with the median number of seeds over disjoint ranges
 * and the invariants that failed. Fails when a mutant survives in half of the ranges.
 */
import { passedList } from '../../../../scripts/lib/passed-list.mjs';
import { print, runCommand, testCommand, wholeNumber } from '../command.js';
import { ENGINE_MUTANTS } from './engine-mutants.js';
import type { Mutant } from './mutant.js';
import { RESTORE_MUTANTS } from './restore-mutants.js';
import { type Catch, Control, findMutant, Simulator } from './search.js';
import type { Level } from './seeds-process.js';
import { MUTANTS, mutantNamed } from './table.js';

/** Between the first seeds of two ranges. */
const RANGE = 1_000_000;

interface Options {
  readonly ranges: number;
  readonly seeds: Readonly<Record<'engines' | 'servers', number>>;
  readonly verbose: boolean;
}

const command = testCommand(
  'mutants',
  'Applies known bugs to the library, and counts the seeds that the simulators need to find ' +
    'each. --store does so for the object store.',
)
  .argument('[title...]', 'the mutants to run; all of them take hours')
  .addOption(wholeNumber('--ranges <count>', 'of seeds, for the median', { min: 1, otherwise: 5 }))
  .addOption(wholeNumber('--engines <count>', 'seeds with engines alone', { otherwise: 1000 }))
  .addOption(wholeNumber('--servers <count>', 'seeds with whole servers', { otherwise: 2000 }))
  .option('--verbose', 'prints what each was found by')
  .addHelpText('after', `\nMutants:\n${MUTANTS.map(({ title }) => `  ${title}`).join('\n')}`);

const scaleOf = (level: Level) => (level === 'engines' ? 'engines' : 'servers');

function median(catches: readonly (Catch | undefined)[]): number {
  const needed = catches.map((one) => one?.seeds ?? Number.POSITIVE_INFINITY);
  return needed.sort((a, b) => a - b)[needed.length >> 1] ?? Number.POSITIVE_INFINITY;
}

async function searchAt(
  level: Level,
  mutant: Mutant,
  control: Control,
  { ranges, seeds }: Options,
): Promise<(Catch | undefined)[]> {
  const mutated = new Simulator(mutant.title);
  const catches: (Catch | undefined)[] = [];
  for (let range = 0; range < ranges; range++) {
    const from = 1 + range * RANGE;
    catches.push(
      await findMutant(mutated, control, { level, from, to: from + seeds[scaleOf(level)] }),
    );
  }
  mutated.close();
  return catches;
}

/** One row of the table. True: it was found. */
async function search(mutant: Mutant, control: Control, options: Options): Promise<boolean> {
  const row = (...cells: string[]) =>
    print(`| ${[mutant.title, mutant.consequence, ...cells].join(' | ')} |`);
  const levels: Level[] = RESTORE_MUTANTS.includes(mutant) ? ['restores'] : ['engines', 'servers'];
  for (const level of mutant.story ? [mutant.story] : levels) {
    if (
      options.seeds[scaleOf(level)] === 0 ||
      (level === 'engines' && !ENGINE_MUTANTS.includes(mutant))
    )
      continue;
    const catches = await searchAt(level, mutant, control, options);
    const seeds = median(catches);
    if (!Number.isFinite(seeds)) continue;
    const invariants = new Set(catches.flatMap((one) => one?.failed.invariant ?? []));
    row(level, String(seeds), [...invariants].join(', '));
    if (options.verbose) {
      for (const one of catches) if (one) print(`  ${one.failed.seed}: ${one.failed.message}`);
    }
    return true;
  }
  row('', 'not found', '');
  return false;
}

async function main(): Promise<boolean> {
  const {
    ranges,
    engines,
    servers,
    verbose = false,
  } = command.parse().opts<{
    ranges: number;
    engines: number;
    servers: number;
    verbose?: true;
  }>();
  if (engines + servers === 0) throw new Error('--engines 0 --servers 0: nothing would run');
  const options = { ranges, seeds: { engines, servers }, verbose };
  const passed = passedList();
  const named = command.args.length === 0 ? MUTANTS : command.args.map(mutantNamed);
  const chosen = named.filter(({ title }) => !passed.has(title));
  print('| mutant | leads to | found in | seeds | by |');
  print('|---|---|---|---|---|');
  const control = new Control();
  let found = 0;
  for (const mutant of chosen) {
    if (!(await search(mutant, control, options))) continue;
    passed.add(mutant.title);
    found++;
  }
  control.close();
  print(`\n${found} of ${chosen.length} found`);
  return found === chosen.length;
}

runCommand('mutants', main);
