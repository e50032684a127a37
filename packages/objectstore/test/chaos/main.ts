/**
 * Runs three nodes under real faults, while clients read and write through every gateway and
 * through the client library: `npm run chaos:objectstore -- --help`.
 */

import { appendFileSync, writeFileSync } from 'node:fs';
import { Option } from 'commander';
import type { Redundancy } from 'kontiki-objectstore';
import { ChaosRun } from './chaos-run.js';
import { FAULTS, type FaultName } from './faults.js';
import { anySeed, minutes, print, runCommand, seedOption, testCommand } from './shared.js';

interface Options {
  readonly minutes: number;
  readonly seed?: number;
  readonly faults?: readonly FaultName[];
  readonly set?: readonly string[];
  readonly redundancy?: Redundancy;
  readonly threads?: string;
  readonly log?: string;
  readonly requireLossyDisk?: true;
}

const NAMES = Object.keys(FAULTS) as FaultName[];
const LOG_END_LINES = 40;

const command = testCommand(
  'chaos:objectstore',
  'Injects faults into an object store of three processes, and checks what its clients see.',
)
  .addOption(minutes(1))
  .addOption(seedOption())
  .addOption(new Option('--faults <name...>', 'only these').choices(NAMES))
  .option('--set <name=value...>', 'settings of the nodes, such as datanode.syncWrites=false')
  .option('--redundancy <policy>', 'the policy of the cluster, such as rs-2-1')
  .addOption(
    new Option(
      '--threads <count>',
      'gives each node gateway threads, and kills them at random',
    ).choices(['1', '2', '3', '4']),
  )
  .option('--log <file>', "writes the faults and the nodes' whole logs there")
  .option('--require-lossy-disk', 'fails if a disk that loses unsynced writes is unavailable');

async function main(): Promise<boolean> {
  const options = command.parse().opts<Options>();
  const { seed = anySeed(), log } = options;
  const events: string[] = [];
  const logEnds: string[][] = [[], [], []];
  if (log !== undefined) writeFileSync(log, '');
  const keep = (line: string): void => void (log && appendFileSync(log, `${line}\n`));
  print(`seed ${seed}`);
  const run = new ChaosRun({
    seed,
    durationMs: options.minutes * 60_000,
    faults: options.faults ?? NAMES,
    settings: options.set ?? [],
    redundancy: options.redundancy,
    threads: options.threads === undefined ? undefined : Number(options.threads),
    requiresLossyDisk: options.requireLossyDisk === true,
    onEvent(text) {
      const line = `${new Date().toISOString()} ${text}`;
      events.push(line);
      print(line);
      keep(line);
    },
    onWaiting: (text) => keep(`${new Date().toISOString()} ${text}`),
    onLog(node, line) {
      if ((logEnds[node]?.push(line) ?? 0) > LOG_END_LINES) logEnds[node]?.shift();
      keep(`node${node + 1} ${line}`);
    },
  });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => void run.close().finally(() => process.exit(130)));
  }
  const findings = await run.run();
  if (findings.length > 0) {
    for (const [node, lines] of logEnds.entries()) {
      print([`\nThe end of the log of node ${node + 1}:`, ...lines].join('\n  '));
    }
    print(['\nWhat happened:', ...events].join('\n  '));
    print([`\nFAILED with --seed ${seed}:`, ...findings].join('\n  '));
  } else {
    print('passed');
  }
  await run.close();
  return findings.length === 0;
}

process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true';
runCommand('chaos:objectstore', main);
