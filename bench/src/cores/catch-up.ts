/** The threads of servers at their defaults while a restarted follower catches up, and later. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../compare/cluster.js';
import type { System } from '../compare/system.js';
import { SYSTEMS } from '../compare/systems.js';
import { type Footprint, footprintOf } from '../footprint.js';
import type { SettingsOptions } from '../settings/options.js';
import type { SettingsPart } from '../settings/part.js';
import { figure, printTable } from '../store/markdown.js';
import { prepareLibrary } from './library.js';
import { machinesOf, onManyCores, slowDown } from './library-model.js';

/** The last server, which is restarted. The first one leads. */
const FOLLOWER = 2;
const MISSED_ENTRIES = 300;
const CALM_SECONDS = 140;

/** The cells of the leader and the follower, each before, after the catch-up, and later. */
function measure(system: System, { tmpfs, scale }: SettingsOptions): Promise<string[]> {
  const setup = {
    ...{ groups: 1, parentDirectory: tmpfs, largeValues: true, measuresMemory: true },
    tuning: { nodeOptions: [], properties: {}, hasDefaultWindow: true },
  };
  return Cluster.run(onManyCores(system), setup, async (cluster) => {
    const client = await cluster.connect(SYSTEMS.kontiki);
    const read = (): Footprint[] => [0, FOLLOWER].map((at) => footprintOf(cluster.serverPids[at]));
    await client.write(100, 8, 1_000);
    const readings = [read()];
    const miss = () => client.write(Math.ceil(MISSED_ENTRIES * scale), 1, 1_000_000);
    await cluster.restart(FOLLOWER, miss);
    {
      using _slow = slowDown(machinesOf(cluster));
      await client.check();
    }
    readings.push(read());
    await sleep(1_000 * CALM_SECONDS * scale);
    readings.push(read());
    return [0, 1].flatMap((at) => [
      readings.map((one) => one[at]?.threads).join(' → '),
      readings.map((one) => figure(one[at]?.megabytes)).join(' → '),
    ]);
  });
}

export const catchUp: SettingsPart = {
  help: 'threads and memory around the catch-up of a follower, at the defaults, beside Ratis',
  prepare: prepareLibrary,
  async run(options, failures) {
    const rows: string[][] = [];
    for (const system of [SYSTEMS.kontiki, ...(options.hasOthers ? [SYSTEMS.ratis] : [])]) {
      await failures.attempt(system.title(), async () => {
        rows.push([system.title(), ...(await measure(system, options))]);
      });
    }
    printTable(
      `Before → after a catch-up → ${CALM_SECONDS * options.scale} s later:`,
      ['servers', "leader's threads", "leader's MB", "follower's threads", "follower's MB"],
      rows,
    );
  },
};
