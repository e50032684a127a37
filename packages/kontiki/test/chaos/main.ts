/**
 * Servers under real faults: kills, frozen processes, failing and full disks, slow, one-way and
 * lost connections, while clients read and write and a checker judges what they saw: `npm run chaos
 * -- --help`.
 */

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
import { checkUsage } from './usage.js';

const command = testCommand(
  'chaos',
  'Disturbs a group of server processes on real disks, and judges what its clients saw.',
)
  .addOption(minutes(1))
  .addOption(wholeNumber('--members <count>', 'servers', { min: 3, otherwise: 3 }))
  .addOption(seedOption());

function describe({ answered, failed, faults, findings, states, unknown }: ChaosPart): string {
  const total = [...faults.values()].reduce((sum, count) => sum + count, 0);
  const servers = [...states].map(([id, state]) => {
    const heapMb = (state.heapBytes / 2 ** 20).toFixed(1);
    return `${id} ${heapMb} MB, ${state.fileDescriptors} files`;
  });
  return [
    `${answered} calls answered, ${unknown} of unknown outcome, ${failed} reads refused`,
    `${total} faults so far`,
    servers.join('; '),
    findings.length === 0 ? 'linearizable' : 'FAILED',
  ].join(' | ');
}

async function main(): Promise<boolean> {
  const options = command.parse().opts<{ minutes: number; members: number; seed?: number }>();
  const parts: ChaosPart[] = [];
  const { seed = anySeed() } = options;
  print(`seed ${seed}`);
  const passed = await runChaos({
    ...options,
    seed,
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
  print(passed && complaints.length === 0 ? 'passed' : 'FAILED');
  return passed && complaints.length === 0;
}

// Ending through `exit` takes the servers along.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
runCommand('chaos', main);
