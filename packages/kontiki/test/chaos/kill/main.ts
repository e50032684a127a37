/**
 * Kills servers of a group again and again while clients write, and checks that nothing which was
 * acknowledged is lost, and nothing applied twice.
 * `npm run test:kill -- --help` tells the options.
 *
 * Each run has three server processes with mutual TLS and log segments of 1 MB. `--keep` leaves the
 * files of a run that failed; `--plain` goes without TLS. The seed of a run chooses servers and
 * moments; the n-th run has the seed N + n.
 */
import { writeFileSync } from 'node:fs';
import { anySeed, print, runCommand, seedOption, testCommand, wholeNumber } from '../../command.js';
import { type KillProgress, type KillReport, runKills } from './kill-run.js';

interface LoopOptions {
  readonly runs: number;
  readonly seconds: number;
  readonly kills: number;
  readonly writes: number;
  readonly seed?: number;
  readonly json?: string;
  readonly plain?: true;
  readonly keep?: true;
}

const command = testCommand(
  'test:kill',
  'Kills servers of a group again and again while clients write.',
)
  .addOption(wholeNumber('--runs <count>', 'one after the other', { min: 1, otherwise: 20 }))
  .addOption(wholeNumber('--seconds <count>', 'of each run', { min: 1, otherwise: 60 }))
  .addOption(wholeNumber('--kills <count>', 'in each run', { min: 1, otherwise: 6 }))
  .addOption(
    wholeNumber('--writes <count>', 'at least, in each run', { min: 1, otherwise: 50_000 }),
  )
  .addOption(seedOption())
  .option('--json <file>', 'writes what was found as JSON, too')
  .option('--plain', 'goes without TLS')
  .option('--keep', 'leaves the files of a run that failed');

function showProgress(name: string): (progress: KillProgress) => void {
  if (!process.stdout.isTTY) return () => undefined;
  return ({ acknowledged, elapsedMs, kills }) => {
    const seconds = (elapsedMs / 1_000).toFixed(0);
    const text = `${name}: ${seconds} s, ${acknowledged} writes, ${kills.length} kills`;
    process.stdout.write(`\r${text}\x1b[K`);
  };
}

function summaryOf(name: string, report: KillReport): string {
  const { ordered, unordered } = report.acknowledged;
  const leaders = report.kills.filter(({ role }) => role === 'leader').length;
  return [
    `${name}: ${report.passed ? 'passed' : 'FAILED'}`,
    `${ordered + unordered} writes (${ordered} ordered, ${unordered} unordered)`,
    `in ${(report.writingMs / 1_000).toFixed(1)} s`,
    `${report.kills.length} kills (${leaders} of leaders)`,
    `${report.lost} lost`,
    `${report.appliedTwice} applied twice`,
    `${report.outOfOrder} out of order`,
    report.equal ? 'all equal' : 'NOT EQUAL',
    `longest pause ${report.longestPauseMs} ms`,
  ].join(', ');
}

async function main(): Promise<boolean> {
  const options = { seed: anySeed(), ...command.parse().opts<LoopOptions>() };
  const reports: KillReport[] = [];
  for (let i = 0; i < options.runs; i++) {
    const seed = options.seed + i;
    const name = `run ${i + 1} of ${options.runs}, seed ${seed}`;
    const report = await runKills({
      seed,
      seconds: options.seconds,
      kills: options.kills,
      writes: options.writes,
      tls: options.plain !== true,
      keepFiles: options.keep === true,
      onProgress: showProgress(name),
    });
    reports.push(report);
    print(`${process.stdout.isTTY ? '\r\x1b[K' : ''}${summaryOf(name, report)}`);
    for (const finding of report.findings) print(`  ${finding}`);
    if (report.directory !== undefined) print(`  files: ${report.directory}`);
    if (options.json !== undefined) {
      const { node } = process.versions;
      writeFileSync(options.json, `${JSON.stringify({ node, options, reports }, null, 2)}\n`);
    }
  }
  const failed = reports.filter(({ passed }) => !passed).length;
  print(failed === 0 ? `all ${reports.length} runs passed` : `${failed} runs FAILED`);
  return failed === 0;
}

// Ending through `exit` takes the servers along.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
runCommand('test:kill', main);
