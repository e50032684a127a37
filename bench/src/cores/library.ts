/** The library beside Ratis, and what its settings for threads and connections do. */
import { buildSystem } from '../compare/build.js';
import { SYSTEMS } from '../compare/systems.js';
import { requireTmpfs } from '../disk.js';
import type { SettingsOptions } from '../settings/options.js';
import type { SettingsPart } from '../settings/part.js';
import { figure, printTable, quotient } from '../store/markdown.js';
import { measureVariant, type Variant } from './library-model.js';
import { busiestText, percent } from './report.js';

function byHand(threads: number, connections: number): Variant {
  return {
    title: `Kontiki, worker groups: ${threads}, connections: ${connections}`,
    system: 'kontiki',
    properties: {
      'raft.grpc.server.worker-group.size': `${threads}`,
      'raft.grpc.client.worker-group.size': `${threads}`,
      'raft.grpc.server.log.appender.connections': `${connections}`,
      'raft.grpc.flow.control.window': '5MB',
    },
  };
}

function withMachine(title: string, valueFiles: Variant['valueFiles']): Variant {
  return { title: `Kontiki, default settings, ${title}`, system: 'kontiki', valueFiles };
}

/** Ratis' client drives every row, so Ratis is built also with `--alone`. */
export function prepareLibrary({ tmpfs }: SettingsOptions): void {
  requireTmpfs(tmpfs, '--tmpfs');
  const problem = buildSystem('ratis');
  if (problem !== undefined) throw new Error(problem);
}

function partOf(help: string, variantsOf: (options: SettingsOptions) => Variant[]): SettingsPart {
  return {
    help,
    prepare: prepareLibrary,
    async run(options, failures) {
      const rows: string[][] = [];
      let firstRate: number | undefined;
      for (const [at, variant] of variantsOf(options).entries()) {
        await failures.attempt(variant.title, async () => {
          const {
            megabytesPerSecond: rate,
            machines,
            idle,
          } = await measureVariant(variant, options);
          if (at === 0) firstRate = rate;
          rows.push([
            ...[variant.title, figure(rate), figure(quotient(rate, firstRate))],
            ...[busiestText(machines[0]), busiestText(machines[1]), percent(idle)],
          ]);
        });
      }
      printTable(
        'Twelve groups with one leader, 1 MB entries, mutual TLS; ten cores and twice five:',
        [
          ...['servers', 'MB/s', 'ratio to the first row'],
          ...["leader's busiest threads", "a follower's", 'real cores idle'],
        ],
        rows,
      );
    },
  };
}

export const library = partOf('the library at its defaults, beside Ratis', ({ hasOthers }) => [
  ...(hasOthers ? [{ title: SYSTEMS.ratis.title(), system: 'ratis' } as const] : []),
  { title: 'Kontiki, default settings', system: 'kontiki' },
  withMachine('checksums on threads', { verifiesOnThreads: true }),
  withMachine('data not borrowed', { borrowsData: false }),
  byHand(4, 4),
]);

export const connections = partOf('worker groups and connections that are set by hand', () => [
  byHand(0, 1),
  ...[1, 2, 4].map((count) => byHand(4, count)),
]);
