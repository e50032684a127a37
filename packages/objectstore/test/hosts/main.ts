/** Runs a store on the bed of hosts: `npm run bench -- network --help`. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { Argument, Option } from 'commander';
import {
  anySeed,
  minutes,
  print,
  runCommand,
  seedOption,
  testCommand,
  wholeNumber,
} from '../chaos/shared.js';
import { HostBed } from './bed.js';
import { chaos } from './chaos.js';
import { pace, roundTrips } from './costs.js';
import { FAULT_NAMES, type FaultName, MAIN_FAULT_NAMES, recover } from './faults.js';
import type { LoadResult } from './load.js';
import { inNamespaces } from './namespaces.js';
import { outage } from './outages.js';
import { exchangeAddresses, rollingUpdate } from './pods.js';
import { BedStore } from './store.js';

interface Options {
  readonly faults?: readonly FaultName[];
  readonly seconds: number;
  readonly nodes: number;
  readonly minutes: number;
  readonly seed?: number;
  readonly from?: string;
  readonly flags?: string;
  readonly log?: string;
}

const LOG_END_LINES = 60;

function report(name: string, { requests, longestMs, failures }: LoadResult): readonly string[] {
  const longest = `the longest took ${(longestMs / 1000).toFixed(1)} s`;
  print(`${name.padEnd(24)}${longest}; ${failures.length} of ${requests} requests failed`);
  return failures;
}

/** Each resolves to what went wrong. */
const PARTS = {
  async outages(store, { faults = MAIN_FAULT_NAMES, seconds }) {
    const failures: string[] = [];
    for (const name of faults)
      failures.push(...report(name, await outage(store, name, seconds * 1000)));
    return failures;
  },
  async 'round-trips'(store) {
    for await (const [name, leader, follower] of roundTrips(store)) {
      const counts = `${leader.toFixed(1)} at the leader, ${follower.toFixed(1)} at a follower`;
      print(`${name.padEnd(24)}round trips: ${counts}`);
    }
    return [];
  },
  async pace(store) {
    const { slow, dead } = await pace(store);
    for (const method of ['PUT', 'GET'] as const) {
      const [slowMs, deadMs] = [slow[method], dead[method]];
      const times = `${slowMs | 0} ms with a slow node, ${deadMs | 0} ms with a dead one`;
      const ratio = (deadMs / slowMs).toFixed(2);
      print(`${`${method} of 2 MiB`.padEnd(24)}${times}: ${ratio} of that rate`);
    }
    await recover(store);
    return [];
  },
  update: async (store) => report('rolling update', await rollingUpdate(store)),
  exchange: async (store) => report('exchanged addresses', await exchangeAddresses(store)),
  chaos(store, { faults = FAULT_NAMES, seed = anySeed(), minutes: length }) {
    print(`seed ${seed}`);
    const onEvent = (line: string): void => {
      print(line);
      store.options.onLog(line);
    };
    return chaos(store, { faults, seed, durationMs: length * 60_000, onEvent });
  },
} satisfies Record<string, (store: BedStore, options: Options) => Promise<readonly string[]>>;

type Part = keyof typeof PARTS;

const command = testCommand('bench -- network', 'Runs an object store on a network with faults.')
  .addArgument(
    new Argument('[parts...]', 'what to run')
      .choices(Object.keys(PARTS))
      .default(['round-trips', 'pace', 'outages']),
  )
  .addOption(
    new Option('--faults <name...>', 'of outages and chaos: only these').choices(FAULT_NAMES),
  )
  .addOption(wholeNumber('--seconds <number>', 'of each outage', { otherwise: 15 }))
  .addOption(wholeNumber('--nodes <number>', 'up to 7', { min: 3, otherwise: 3 }))
  .addOption(minutes(3))
  .addOption(seedOption())
  .option('--from <program>', 'the nodes begin with this command of another release')
  .option('--flags <words>', 'further flags of each node')
  .option('--log <file>', "writes the faults, the slow requests and the nodes' logs there");

async function main(options: Options, parts: readonly Part[]): Promise<boolean> {
  const logEnd: string[] = [];
  if (options.log !== undefined) writeFileSync(options.log, '');
  const onLog = (text: string): void => {
    const line = `${process.uptime().toFixed(1)} ${text}`;
    if (logEnd.push(line) > LOG_END_LINES) logEnd.shift();
    if (options.log !== undefined) appendFileSync(options.log, `${line}\n`);
  };
  const failures: string[] = [];
  try {
    const flags = options.flags?.split(' ') ?? [];
    // The multipart uploads of the workload have small parts.
    if (parts.includes('chaos')) flags.push('--set=om.minPartBytes=0');
    const nodes = { size: options.nodes, program: options.from, flags };
    const store = await BedStore.start(await HostBed.start(), { ...nodes, onLog });
    for (const part of parts) failures.push(...(await PARTS[part](store, options)));
  } catch (error) {
    failures.push(`${error}`);
  }
  if (failures.length > 0)
    print(['The end of the logs:', ...logEnd, 'FAILED:', ...failures].join('\n'));
  return failures.length === 0;
}

process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true';
command.parse();
runCommand('network', () => inNamespaces(() => main(command.opts(), command.processedArgs[0])));
