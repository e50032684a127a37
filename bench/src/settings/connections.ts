/** Appender connections and flow control windows, under twelve groups with large entries. */
import { Cluster } from '../compare/cluster.js';
import { keepCpusAwake } from '../compare/keep-awake.js';
import type { PhaseFigures } from '../compare/load-client.js';
import { SYSTEMS } from '../compare/systems.js';
import { requireTmpfs } from '../disk.js';
import { figure, printTable, quotient } from '../store/markdown.js';
import type { SettingsOptions } from './options.js';
import type { SettingsPart } from './part.js';

const CONNECTIONS = [1, 2, 4];
const WINDOWS = ['1MB', '5MB'];
/** Enough for every connection to a follower to have a thread that is not the main thread. */
const WORKERS = '4';

function measure(count: number, window: string, options: SettingsOptions): Promise<PhaseFigures> {
  const properties = {
    'raft.grpc.server.log.appender.connections': `${count}`,
    'kontiki.grpc.server.log.appender.connection-policy': 'balanced',
    'raft.grpc.flow.control.window': window,
    'raft.grpc.client.worker-group.size': WORKERS,
    'raft.grpc.server.worker-group.size': WORKERS,
  };
  const tuning = { nodeOptions: [], properties, fullJit: false };
  const setup = { groups: 12, parentDirectory: options.tmpfs, largeValues: true, tuning };
  return Cluster.run(SYSTEMS.kontiki, setup, async (cluster) => {
    const client = await cluster.connect(SYSTEMS.kontiki);
    const figures = await client.load({
      ...{ kind: 'write', inFlight: 8, sizeBytes: 1_000_000 },
      ...{ warmupSeconds: 12 * options.scale, seconds: Math.max(1, 5 * options.scale) },
    });
    await client.check();
    return figures;
  });
}

export const connections: SettingsPart = {
  help: 'twelve groups with TLS at 1, 2 and 4 connections, and windows of 1 and 5 MB',
  prepare: ({ tmpfs }) => requireTmpfs(tmpfs, '--tmpfs'),
  async run(options, failures) {
    using _awake = keepCpusAwake();
    const rows: string[][] = [];
    let firstRate: number | undefined;
    for (const window of WINDOWS) {
      for (const count of CONNECTIONS) {
        await failures.attempt(`connections: ${count}, window ${window}`, async () => {
          const figures = await measure(count, window, options);
          firstRate ??= figures.megabytesPerSecond;
          rows.push([
            ...[`${count}`, window, figure(figures.megabytesPerSecond)],
            figure(quotient(figures.megabytesPerSecond, firstRate)),
            figure(figures.cpuSecondsPerGigabyte),
            figure(figures.leaderBusiestThreadPercent, '%'),
          ]);
        });
      }
    }
    printTable(
      `Twelve groups with one leader, 1 MB entries, mutual TLS, worker groups of ${WORKERS}:`,
      [
        ...['connections', 'window', 'MB/s', 'ratio to the first row', 'CPU s/GB'],
        "busiest thread's share of leader CPU",
      ],
      rows,
    );
  },
};
