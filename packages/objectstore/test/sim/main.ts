/** The command `npm run sim -- --store`. */
import { existsSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '#src/model/errors.js';
import { readCorpus, readScenario } from './corpus.js';
import { FAULTS, PART_FAULTS } from './faults/index.js';
import { drawScenario, type Kind, type Scenario } from './scenario.js';
import type { Order } from './seed-process.js';
import { shrink } from './shrink.js';
import { simulate } from './simulate.js';
import { describeTimeline, describeVerdict } from './timeline.js';
import { Totals } from './totals.js';
import { runAll } from './workers.js';

interface Options extends Kind {
  readonly seeds: number;
  readonly from?: number;
  readonly minutes?: number;
  readonly workers: number;
  readonly corpus?: true;
  readonly smallPages?: true;
  readonly seed?: number;
  readonly scenario?: string;
  readonly shrink?: true;
  readonly save?: string;
  readonly log?: true;
}

const ONE_RUN = ['seed', 'scenario'];
const print = (text: string): void => void process.stdout.write(`${text}\n`);

function number(flags: string, description: string, least: number): Option {
  return new Option(flags, description).argParser((text) => {
    if (/^\d+$/.test(text) && Number(text) >= least && Number(text) < 2 ** 32) return Number(text);
    throw new InvalidArgumentError(`It must be a whole number from ${least}, and below 2^32.`);
  });
}

const command = new Command('npm run sim -- --store')
  .description('Runs whole clusters of the object store in virtual time, with faults.')
  .addOption(number('--seeds <count>', 'how many runs', 1).default(200).conflicts(ONE_RUN))
  .addOption(number('--from <seed>', 'the first seed; 1, or with --minutes a new one', 0))
  .addOption(
    number('--minutes <count>', 'runs seeds for this long', 1).conflicts(['seeds', ...ONE_RUN]),
  )
  .addOption(number('--workers <count>', 'how many processes', 1).default(availableParallelism()))
  .addOption(new Option('--corpus', 'runs the scenarios that have found a bug').conflicts(ONE_RUN))
  .addOption(number('--seed <number>', 'runs one seed, and prints its timeline', 0))
  .addOption(new Option('--scenario <file>', 'the same for a saved scenario').conflicts('seed'))
  .addOption(
    new Option('--fault <name>', 'begins the faults of every seed with this one')
      .choices([...FAULTS, ...PART_FAULTS].map(({ name }) => name))
      .conflicts(['corpus', 'scenario']),
  )
  .addOption(
    new Option('--coded', 'gives every seed erasure coding').conflicts(['corpus', 'scenario']),
  )
  .addOption(
    new Option('--crowded', 'gives every seed thousands of requests, and few faults').conflicts([
      'corpus',
      'scenario',
      'fault',
    ]),
  )
  .addOption(
    new Option('--small-pages', 'makes the pages and batches of the store tiny').conflicts(
      'corpus',
    ),
  )
  .option('--shrink', 'looks for the smallest scenario that fails in the same way')
  .option('--save <file>', 'writes the scenario, after shrinking it')
  .option('--log', 'adds every request and log line to the timeline')
  // 1 is for a run that fails.
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));

async function replay(given: Scenario, options: Options): Promise<boolean> {
  let scenario = given;
  let result = await simulate(scenario);
  if (options.shrink && result.violation !== undefined) {
    scenario = await shrink(scenario, result.violation.invariant);
    result = await simulate(scenario);
  }
  print(describeTimeline(result, options.log));
  print(JSON.stringify(scenario));
  if (options.save !== undefined)
    writeFileSync(options.save, `${JSON.stringify(scenario, undefined, 2)}\n`);
  const { violation, events, hash } = result;
  print(`${events} events, hash ${hash.toString(16)}`);
  print(describeVerdict(result));
  return violation === undefined;
}

function* seedsOf(options: Options): Generator<Order> {
  const { seeds, from, minutes } = options;
  const first = from ?? (minutes === undefined ? 1 : 1_000_000 + (Date.now() % 1_000_000_000));
  const endMs = performance.now() + (minutes ?? 0) * 60_000;
  print(`seeds from ${first}`);
  for (
    let seed = first;
    minutes === undefined ? seed < first + seeds : performance.now() < endMs;
    seed++
  ) {
    yield (options.fault ?? options.coded ?? options.crowded) ? drawScenario(seed, options) : seed;
  }
}

async function campaign(options: Options): Promise<boolean> {
  const corpus = options.corpus ? readCorpus() : undefined;
  const nameOf = (order: Order): string => {
    const pages = options.smallPages ? ' --small-pages' : '';
    if (typeof order === 'number') return `--seed ${order}${pages}`;
    const fault = options.fault ? ` --fault '${options.fault}'` : '';
    const kind = `${options.coded ? ' --coded' : ''}${options.crowded ? ' --crowded' : ''}`;
    const flags = `${kind}${fault}${pages}`;
    if (corpus === undefined) return `--seed ${order.seed}${flags}`;
    const [name] = [...corpus].find(([, scenario]) => scenario === order) ?? [];
    return `--scenario packages/objectstore/test/sim/testdata/${name}`;
  };
  const totals = new Totals();
  await runAll(corpus?.values() ?? seedsOf(options), options.workers, (report, order) => {
    totals.add(report);
    const { violation } = report;
    if (violation) print(`${nameOf(order)} fails: ${violation.invariant}: ${violation.message}`);
  });
  print(totals.describe());
  if (totals.failed.length > 0) print('To see why: npm run sim -- --store --seed SEED --shrink');
  return totals.failed.length === 0;
}

function runHere(options: Options): Promise<boolean> {
  if (options.save !== undefined && !existsSync(dirname(options.save))) {
    throw new Error(`--save: the folder ${dirname(options.save)} does not exist. Create it first`);
  }
  if (options.scenario !== undefined) return replay(readScenario(options.scenario), options);
  if (options.seed !== undefined) return replay(drawScenario(options.seed, options), options);
  if (options.shrink || options.save !== undefined || options.log) {
    throw new Error('--shrink, --save and --log need --seed or --scenario');
  }
  return campaign(options);
}

async function main(): Promise<number> {
  const options = command.parse().opts<Options>();
  if (options.smallPages && process.env['KONTIKI_SMALL_PAGES'] === undefined) {
    const { runWithSmallPages } = await import('./small-pages.js');
    return await runWithSmallPages(process.argv.slice(2));
  }
  return (await runHere(options)) ? 0 : 1;
}

try {
  process.exitCode = await main();
} catch (error) {
  process.stderr.write(`sim: ${messageOf(error)}\n`);
  process.exitCode = 2;
}
