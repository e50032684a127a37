/** Threads and memory of a leader before and after a restarted follower has caught up. */
import { setTimeout as sleep } from 'node:timers/promises';
import { buildSystem } from '../compare/build.js';
import { Cluster } from '../compare/cluster.js';
import type { System } from '../compare/system.js';
import { SYSTEMS } from '../compare/systems.js';
import { requireDisk } from '../disk.js';
import { type Footprint, footprintOf } from '../footprint.js';
import { figure, printTable } from '../store/markdown.js';
import type { SettingsOptions } from './options.js';
import type { SettingsPart } from './part.js';

const SIZES = [0, 2, 8];
/** The last server, which is restarted. The first one leads. */
const FOLLOWER = 2;
/** The same work for both systems: writes of 1 MB, before the outage and again during it. */
const WRITES = 150;
/** A server's memory follows its load with a delay. */
const SETTLE_MS = 500;

/** The cells of the leader and the follower, each before and after. */
function measure(system: System, size: number, options: SettingsOptions): Promise<string[]> {
  const properties = {
    'raft.grpc.server.worker-group.size': `${size}`,
    'raft.grpc.client.worker-group.size': `${size}`,
  };
  const setup = {
    ...{ groups: 1, parentDirectory: options.disk, largeValues: true, measuresMemory: true },
    ...{ properties, tuning: { nodeOptions: [], properties: {} } },
  };
  return Cluster.run(system, setup, async (cluster) => {
    const client = await cluster.connect(SYSTEMS.kontiki);
    const write = () => client.write(Math.ceil(WRITES * options.scale), 8, 1_000_000);
    const settled = async (): Promise<Footprint[]> => {
      await client.check();
      await sleep(SETTLE_MS);
      return [0, FOLLOWER].map((server) => footprintOf(cluster.serverPids[server]));
    };
    await write();
    const before = await settled();
    await cluster.restart(FOLLOWER, write);
    const after = await settled();
    return [0, 1].flatMap((at) => [
      `${before[at]?.threads} → ${after[at]?.threads}`,
      `${figure(before[at]?.megabytes)} → ${figure(after[at]?.megabytes)}`,
    ]);
  });
}

export const workers: SettingsPart = {
  help: 'threads and memory around the catch-up of a follower, by worker-group size, beside Ratis',
  prepare({ disk, hasOthers }) {
    requireDisk(disk, '--disk');
    const problem = hasOthers ? buildSystem('ratis') : undefined;
    if (problem !== undefined) throw new Error(`${problem}; run with --alone`);
  },
  async run(options, failures) {
    const rows: string[][] = [];
    for (const system of [SYSTEMS.kontiki, ...(options.hasOthers ? [SYSTEMS.ratis] : [])]) {
      for (const size of SIZES) {
        await failures.attempt(`workers: ${system.name}, size ${size}`, async () => {
          rows.push([system.title(), `${size}`, ...(await measure(system, size, options))]);
        });
      }
    }
    const count = Math.ceil(WRITES * options.scale);
    printTable(
      `Before a follower is killed → after it has caught up with ${count} entries of 1 MB:`,
      [
        ...['servers', 'worker-group size', "leader's threads", "leader's MB"],
        ...["follower's threads", "follower's MB"],
      ],
      rows,
    );
  },
};
