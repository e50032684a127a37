/**
 * Searches for seeds that reach new code in the consensus engine or the storage, and saves them for
 * `npm run sim -- --corpus`.
 *
 * The saved seeds run first, newest first. Those that no longer reach new code are dropped.
 *
 * Code is recognized by the path of its module, so the library must not be loaded from its bundle.
 * `npm run sim:corpus` imports `mutants/preload.js` for that.
 */
import { writeFileSync } from 'node:fs';
import { drawScenario } from '#src/testing/sim/scenario.js';
import { simulate } from '#src/testing/sim/simulate.js';
import { print, runCommand, testCommand, wholeNumber } from '../command.js';
import { Coverage } from '../coverage.test-support.js';
import { type Corpus, readCorpus } from './corpus.js';
import { seedsFrom } from './seed-worker.js';

/** The source file, not the built copy next to this program. */
const FILE = new URL('../../test/sim/testdata/corpus.json', import.meta.url);

const command = testCommand(
  'sim:corpus',
  'Looks for seeds that reach code which no other one does.',
)
  .addOption(wholeNumber('--from <seed>', 'the first that is tried', { otherwise: 1 }))
  .addOption(wholeNumber('--seeds <count>', 'how many are tried', { min: 1, otherwise: 500 }));

async function grow({ steps, seeds }: Corpus, more: Iterable<number>): Promise<Corpus> {
  const coverage = new Coverage((url) => /\/dist\/(core|storage)\//.test(url));
  const kept: number[] = [];
  for (const seed of new Set([...[...seeds].reverse(), ...more])) {
    const { failure } = await simulate(drawScenario(seed, steps));
    if (failure !== undefined) throw new Error(`seed ${seed}: ${failure.message}`);
    const isNew = coverage.take(true);
    if (coverage.functions === 0) {
      throw new Error('no coverage was measured in the bundled library; use npm run sim:corpus');
    }
    if (!isNew) continue;
    kept.push(seed);
    print(`${seed} reaches more: ${coverage.functions} functions`);
  }
  return { steps, seeds: kept };
}

async function main(): Promise<boolean> {
  const { from, seeds } = command.parse().opts<{ from: number; seeds: number }>();
  const end = from + seeds;
  const corpus = await grow(
    readCorpus(),
    seedsFrom(from, (seed) => seed < end),
  );
  writeFileSync(FILE, `${JSON.stringify(corpus)}\n`);
  print(`${corpus.seeds.length} seeds are kept`);
  return true;
}

runCommand('sim:corpus', main);
