/**
 * Runs the simulator over many seeds and reports the results: `npm run sim -- --help`. Replay a
 * failed seed with `--seed`. `--shrink` prints the smallest scenario that fails in the same way;
 * save it to a file and run it with `--scenario`. The corpus is a small set of seeds with high
 * coverage; `npm run sim:corpus` searches for them.
 */

import { availableParallelism } from 'node:os';
import { Option } from 'commander';
import { drawScenario } from '#src/testing/sim/scenario.js';
import { minutes, print, runCommand, testCommand, wholeNumber } from '../command.js';
import { runCampaign } from './campaign.js';
import { readCorpus } from './corpus.js';
import { replay } from './replay.js';
import { runRestores } from './restore/restore.js';
import { readScenario } from './scenario-file.js';
import { seedsFrom } from './seed-worker.js';
import { runSeeds } from './seeds.js';
import { runStories } from './stories/stories.js';

interface SimOptions {
  readonly seeds: number;
  readonly from: number;
  readonly steps: number;
  readonly workers: number;
  readonly minutes: number;
  readonly seed?: number;
  readonly scenario?: string;
  readonly corpus?: true;
  readonly campaign?: string;
  readonly streams?: true;
  readonly restores?: true;
  readonly stories?: true;
  readonly shrink?: true;
  readonly timeline?: true;
  readonly html?: string;
}

const ONE_RUN = ['seed', 'scenario'];
const MANY_RUNS = ['seeds', 'from', 'corpus', 'campaign', 'workers'];

const command = testCommand(
  'sim',
  'Runs whole groups in virtual time, with faults, and reports failures. ' +
    '--store runs the object store.',
)
  .addOption(wholeNumber('--seeds <count>', 'how many runs', { min: 1, otherwise: 500 }))
  .addOption(wholeNumber('--from <seed>', 'the first seed', { otherwise: 1 }))
  .addOption(
    wholeNumber('--steps <count>', 'events of a run before its faults end', {
      min: 1,
      otherwise: 5000,
    }),
  )
  .addOption(
    wholeNumber('--workers <count>', 'number of worker processes', {
      min: 1,
      otherwise: availableParallelism(),
    }),
  )
  .addOption(new Option('--corpus', 'runs the saved high-coverage seeds'))
  .addOption(
    new Option(
      '--campaign <file>',
      'runs new seeds for some time; the file keeps the totals, by commit, or KONTIKI_VERSION',
    ).conflicts(['seeds', 'corpus']),
  )
  .addOption(minutes(10))
  .addOption(
    wholeNumber('--seed <number>', 'runs one seed and describes the run').conflicts(MANY_RUNS),
  )
  .addOption(
    new Option('--scenario <file>', 'runs a printed scenario').conflicts(['seed', ...MANY_RUNS]),
  )
  .addOption(
    new Option('--streams', 'sends half of the writes as data streams').conflicts([
      'scenario',
      'corpus',
      'campaign',
    ]),
  )
  .addOption(
    new Option(
      '--restores',
      'restores members from old copies, so that two histories meet',
    ).conflicts([...ONE_RUN, 'corpus', 'campaign', 'streams']),
  )
  .addOption(
    new Option(
      '--stories',
      'runs slow transfers, databases, upgrades, digests and stalls',
    ).conflicts([...ONE_RUN, 'corpus', 'campaign', 'streams', 'restores']),
  )
  .addOption(new Option('--shrink', 'looks for the smallest scenario that fails in the same way'))
  .addOption(new Option('--timeline', 'prints the last events'))
  .addOption(new Option('--html <file>', 'writes an HTML diagram of the run'));

async function main(): Promise<boolean> {
  const options = command.parse().opts<SimOptions>();
  const { steps, workers, from, seed, campaign } = options;
  const { shrink = false, timeline = false, html } = options;
  const replayOptions = { shrink, timeline, html, print };
  if (options.scenario !== undefined) {
    return replay({ scenario: readScenario(options.scenario), ...replayOptions });
  }
  const streams = options.streams && { dataStreams: true };
  if (seed !== undefined) {
    return replay({ scenario: { ...drawScenario(seed, steps), ...streams }, ...replayOptions });
  }
  if (shrink || timeline || html !== undefined) {
    throw new Error(`--shrink, --timeline and --html need one of --${ONE_RUN.join(' and --')}`);
  }
  if (campaign !== undefined) {
    const isTold = command.getOptionValueSource('from') === 'cli';
    const first = isTold ? from : undefined;
    return runCampaign({ path: campaign, ...options, from: first, print });
  }
  if (options.corpus) return runSeeds({ ...readCorpus(), workers, print });
  const end = from + options.seeds;
  const seeds = seedsFrom(from, (one) => one < end);
  if (options.stories) return runStories(seeds, print);
  if (options.restores) return runRestores(seeds, print);
  return runSeeds({
    seeds,
    steps,
    workers,
    print,
    ...streams,
  });
}

runCommand('sim', main);
