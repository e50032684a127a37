/** The library beside Ratis, and what its settings for threads and connections do. */
import { buildSystem } from '../compare/build.js';
import { SYSTEMS } from '../compare/systems.js';
import { requireTmpfs } from '../disk.js';
import type { SettingsOptions } from '../settings/options.js';
import type { SettingsPart } from '../settings/part.js';
import { figure, printTable, quotient } from '../store/markdown.js';
import type { ModelFigures, Variant } from './library-model.js';
import { busiestText, percent } from './report.js';
import { measureAlone, type WarmCluster, withWarmVariant } from './warm-variant.js';

export const DEFAULTS: Variant = { title: 'Kontiki, default settings', system: 'kontiki' };

export function byHand(threads: number, connections: number): Variant {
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

interface Row {
  readonly title: string;
  readonly own: ModelFigures;
  /** Ratis, directly after this row. */
  readonly ratis?: ModelFigures | undefined;
}

function cellsOf({ title, own, ratis }: Row, first: Row): string[] {
  const [rate, base] = [own.megabytesPerSecond, (ratis ?? first.own).megabytesPerSecond];
  return [
    ...[title, figure(rate), figure(base), figure(quotient(rate, base))],
    ...[busiestText(own.machines[0]), busiestText(own.machines[1]), percent(own.idle)],
  ];
}

/**
 * With `hasRatis`, one cluster of Ratis stays warm, and is measured directly after each variant,
 * because the speed of the real machine varies by the minute. A variant itself gets no pause, since
 * Kontiki's servers are slower for some seconds after one.
 */
function partOf(help: string, hasRatis: boolean, variants: readonly Variant[]): SettingsPart {
  return {
    help,
    prepare: prepareLibrary,
    async run(options, failures) {
      const rows: Row[] = [];
      const measureAll = async (ratis?: WarmCluster): Promise<void> => {
        for (const variant of variants) {
          const { title } = variant;
          await failures.attempt(title, async () => {
            const own = await withWarmVariant(variant, options, (warmed) =>
              measureAlone(warmed, options),
            );
            rows.push({ title, own, ratis: ratis && (await measureAlone(ratis, options)) });
          });
        }
      };
      const title = SYSTEMS.ratis.title();
      if (hasRatis && options.hasOthers) {
        const ratis: Variant = { title, system: 'ratis' };
        await failures.attempt(title, () => withWarmVariant(ratis, options, measureAll));
      } else await measureAll();
      const ratis = rows[0]?.ratis;
      if (ratis !== undefined) rows.unshift({ title, own: ratis });
      printTable(
        'Twelve groups with one leader, 1 MB entries, mutual TLS; ten cores and twice five:',
        [
          ...['servers', 'MB/s', ratis === undefined ? 'the first row' : 'Ratis directly after'],
          ...['ratio', "leader's busiest threads", "a follower's", 'real cores idle'],
        ],
        rows.map((row) => cellsOf(row, rows[0] as Row)),
      );
    },
  };
}

export const library = partOf('the library at its defaults, beside Ratis', true, [
  DEFAULTS,
  withMachine('checksums on threads', { verifiesOnThreads: true }),
  withMachine('data not borrowed', { borrowsData: false }),
  byHand(4, 4),
]);

export const connections = partOf('worker groups and connections that are set by hand', false, [
  byHand(0, 1),
  ...[1, 2, 4].map((count) => byHand(4, count)),
]);
