/** Appender connections and flow control windows, under twelve groups with large entries. */
import { Cluster } from '../compare/cluster.js';
import { keepCpusAwake } from '../compare/keep-awake.js';
import type { PhaseFigures } from '../compare/load-client.js';
import { SYSTEMS } from '../compare/systems.js';
import { requireTmpfs } from '../disk.js';
import { figure, printTable, quotient } from '../store/markdown.js';
import type { SettingsOptions } from './options.js';
import type { SettingsPart } from './part.js';

interface Variant {
  readonly workers: number;
  readonly connections: number;
  readonly window: string;
}

/** No threads first. A connection stays on one thread, so the others have four threads. */
const VARIANTS: readonly Variant[] = [
  { workers: 0, connections: 1, window: '1MB' },
  ...['1MB', '5MB'].flatMap((window) =>
    [1, 2, 4].map((connections) => ({ workers: 4, connections, window })),
  ),
];

function measure(variant: Variant, options: SettingsOptions): Promise<PhaseFigures> {
  const properties = {
    'raft.grpc.server.log.appender.connections': `${variant.connections}`,
    'kontiki.grpc.server.log.appender.connection-policy': 'balanced',
    'raft.grpc.flow.control.window': variant.window,
    'raft.grpc.client.worker-group.size': `${variant.workers}`,
    'raft.grpc.server.worker-group.size': `${variant.workers}`,
  };
  const setup = {
    ...{ groups: 12, parentDirectory: options.tmpfs, largeValues: true },
    tuning: { nodeOptions: [], properties },
    // The warm-up must allocate all pages of the files.
    valueFiles: { rotatedFiles: 1 },
  };
  return Cluster.run(SYSTEMS.kontiki, setup, async (cluster) => {
    const client = await cluster.connect(SYSTEMS.kontiki);
    const figures = await client.load({
      ...{ kind: 'write', inFlight: 8, sizeBytes: 1_000_000 },
      ...{ warmupSeconds: 11 * options.scale, seconds: Math.max(1, 6 * options.scale) },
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
    for (const variant of VARIANTS) {
      const cells = [`${variant.workers}`, `${variant.connections}`, variant.window];
      await failures.attempt(`workers, connections and window: ${cells.join(', ')}`, async () => {
        const figures = await measure(variant, options);
        if (variant === VARIANTS[0]) firstRate = figures.megabytesPerSecond;
        rows.push([
          ...[...cells, figure(figures.megabytesPerSecond)],
          figure(quotient(figures.megabytesPerSecond, firstRate)),
          figure(figures.cpuSecondsPerGigabyte),
          figure(figures.leaderBusiestThreadPercent, '%'),
        ]);
      });
    }
    printTable(
      'Twelve groups with one leader, 1 MB entries, mutual TLS:',
      [
        ...['worker-group size', 'connections', 'window', 'MB/s', 'ratio to the first row'],
        ...['CPU s/GB', "busiest thread's share of leader CPU"],
      ],
      rows,
    );
  },
};
