/**
 * A coverage-guided fuzzer for parsers and readers: `npm run fuzz -- --help`.
 *
 * If no targets are given, all get an equal share of the time. A finding is printed with its shrunk
 * input, and ends the run of its target.
 */
import { inspect } from 'node:util';
import { anySeed, minutes, print, runCommand, seedOption, testCommand } from '../command.js';
import { Coverage } from '../coverage.test-support.js';
import { type Finding, fuzz, shrink } from './fuzzer.test-support.js';
import type { FuzzTarget } from './target.test-support.js';
import { TARGETS } from './targets/index.test-support.js';

const command = testCommand('fuzz', 'Feeds parsers and readers with hostile input.')
  .argument('[target...]', 'some of them')
  .addOption(minutes(1))
  .addOption(seedOption())
  .addHelpText('after', `\nTargets:\n${TARGETS.map(({ name }) => `  ${name}`).join('\n')}`);

function chosenTargets(names: readonly string[]): readonly FuzzTarget[] {
  const unknown = names.find((name) => !TARGETS.some((target) => target.name === name));
  if (unknown !== undefined) throw new Error(`there is no target ${unknown}; --help names all`);
  return names.length === 0 ? TARGETS : TARGETS.filter(({ name }) => names.includes(name));
}

async function printFinding(target: FuzzTarget, finding: Finding): Promise<void> {
  const small = await shrink(target, finding.input);
  const error = await Promise.resolve()
    .then(() => target.run(small.slice()))
    .then(() => finding.error)
    .catch((thrown: unknown) => thrown);
  print(`  input ${Buffer.from(small).toString('hex')}`);
  print(`  as text ${JSON.stringify(Buffer.from(small).toString('latin1'))}`);
  print(inspect(error).replace(/^/gm, '  '));
}

async function main(): Promise<boolean> {
  const options = command.parse().opts<{ minutes: number; seed?: number }>();
  const { seed = anySeed() } = options;
  const targets = chosenTargets(command.args);
  const shareMs = (options.minutes * 60_000) / targets.length;
  let findings = 0;
  for (const target of targets) {
    const coverage = new Coverage((url) => url.includes('/dist/') && !url.includes('.test-'));
    const startMs = performance.now();
    const report = await fuzz(target, {
      seed,
      coverage,
      isEnough: () => performance.now() - startMs > shareMs,
    });
    coverage.close();
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const kept = report.corpus.length - target.seeds.length;
    const outcome = report.finding === undefined ? 'nothing found' : 'FOUND';
    print(
      `${target.name}: ${outcome}, ${report.runs} inputs in ${seconds} s, ` +
        `${kept} reached new code, ${coverage.functions} functions`,
    );
    if (report.finding === undefined) continue;
    findings++;
    await printFinding(target, report.finding);
  }
  print(`seed ${seed}: ${findings} of ${targets.length} targets failed`);
  return findings === 0;
}

runCommand('fuzz', main);
