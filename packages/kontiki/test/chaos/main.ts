/**
 * Runs servers under real faults: kills, frozen processes, failing and full disks, and slow,
 * one-way and lost connections. Clients read and write meanwhile, and their history is checked:
 * `npm run chaos -- --help`. `npm run test:kill` runs the profile `kill`.
 */
import { writeFileSync } from 'node:fs';
import { Option } from 'commander';
import {
  anySeed,
  minutes,
  print,
  runCommand,
  seedOption,
  testCommand,
  wholeNumber,
} from '../command.js';
import { type ChaosPart, runChaos } from './chaos-run.js';
import { PROFILES } from './profiles.js';
import { checkUsage } from './usage.js';

interface Options {
  readonly profile: keyof typeof PROFILES;
  readonly minutes: number;
  readonly seconds?: number;
  readonly members: number;
  readonly runs: number;
  readonly kills: number;
  readonly writes: number;
  readonly seed?: number;
  readonly json?: string;
  readonly plain?: true;
  readonly requireLossyDisk?: true;
}

const command = testCommand(
  'chaos',
  'Injects faults into a group of server processes on real disks, and checks the client history.',
)
  .addOption(
    new Option('--profile <name>', 'all faults, moving threads, or kills under heavy writes')
      .choices(Object.keys(PROFILES))
      .default('all'),
  )
  .addOption(minutes(1))
  .addOption(wholeNumber('--seconds <count>', 'instead of --minutes', { min: 1 }))
  .addOption(wholeNumber('--members <count>', 'servers', { min: 3, otherwise: 3 }))
  .addOption(wholeNumber('--runs <count>', 'each with the next seed', { min: 1, otherwise: 1 }))
  .addOption(wholeNumber('--kills <count>', 'server faults of a run, at least', { otherwise: 0 }))
  .addOption(wholeNumber('--writes <count>', 'records of a run, at least', { otherwise: 0 }))
  .addOption(seedOption())
  .option('--json <file>', 'writes the results as JSON, too')
  .option('--plain', 'goes without TLS')
  .option('--require-lossy-disk', 'fails if a disk that loses unsynced writes is unavailable')
  .option('--keep', 'has no effect: the files of a run that failed always stay');

function describe(part: ChaosPart): string {
  const { answered, failed, faults, findings, records, states, unknown } = part;
  const total = [...faults.values()].reduce((sum, count) => sum + count, 0);
  const servers = [...states].map(([id, state]) => {
    const heapMb = (state.heapBytes / 2 ** 20).toFixed(1);
    return `${id} ${heapMb} MB, ${state.fileDescriptors} files`;
  });
  return [
    `${answered} calls answered, ${unknown} of unknown outcome, ${failed} reads refused`,
    `${records} records acknowledged`,
    `${total} faults so far`,
    servers.join('; '),
    findings.length === 0 ? 'linearizable, applied exactly once' : 'FAILED',
  ].join(' | ');
}

async function runOnce(options: Options, seed: number) {
  const parts: ChaosPart[] = [];
  print(`seed ${seed}`);
  const isCorrect = await runChaos({
    profile: PROFILES[options.profile],
    minutes: options.seconds === undefined ? options.minutes : options.seconds / 60,
    members: options.members,
    seed,
    tls: options.plain !== true,
    atLeast: { serverFaults: options.kills, writes: options.writes },
    requiresLossyDisk: options.requireLossyDisk === true,
    onSkipped: (what, why) => print(`without ${what}: ${why}`),
    onPart: (part) => {
      parts.push(part);
      print(`part ${parts.length}: ${describe(part)}`);
      for (const finding of part.findings) print(`  ${finding}`);
      if (part.findings.length > 0) print(`  files: ${part.directory}`);
    },
  });
  for (const [fault, count] of parts.at(-1)?.faults ?? []) print(`  ${fault}: ${count}`);
  const complaints = checkUsage(parts.map(({ states }) => states));
  for (const complaint of complaints) print(`  ${complaint}`);
  return { seed, passed: isCorrect && complaints.length === 0, complaints, parts };
}

const withMaps = (_key: string, value: unknown): unknown =>
  value instanceof Map ? Object.fromEntries(value) : value;

async function main(): Promise<boolean> {
  const options = command.parse().opts<Options>();
  const { seed = anySeed(), runs, json } = options;
  const reports = [];
  for (let i = 0; i < runs; i++) {
    reports.push(await runOnce(options, seed + i));
    if (json === undefined) continue;
    const { node } = process.versions;
    writeFileSync(json, `${JSON.stringify({ node, options, reports }, withMaps, 2)}\n`);
  }
  const failed = reports.filter(({ passed }) => !passed).length;
  print(failed === 0 ? 'passed' : `${failed} of ${runs} runs FAILED`);
  return failed === 0;
}

// Exiting through `exit` also kills the servers.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
runCommand('chaos', main);
