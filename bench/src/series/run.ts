import { existsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { keepAwake } from '../compare/awake.js';
import { buildRivals } from '../compare/build.js';
import { pinProcessors } from '../compare/pin.js';
import { busyText, untilQuiet } from '../compare/quiet.js';
import { floorsText, resultPath } from '../compare/result.js';
import { keptResults } from '../compare/resume.js';
import { measureRowFloors } from '../compare/row-floors.js';
import type { RowFloors } from '../compare/rows.js';
import type { Figures } from '../compare/scenarios.js';
import { SERVER_ROLES } from '../compare/servers.js';
import type { SystemName } from '../compare/system.js';
import { SYSTEMS } from '../compare/systems.js';
import { type MachineLine, machineLine } from '../machine.js';
import { definition } from '../options.js';
import { driftText } from './drift.js';
import type { Series } from './series.js';

const MEMORY_DIRECTORY = '/dev/shm';
const QUICK_SCALE = 0.1;

export const SERIES_HELP = `
  small, read, storage, cores, mixed, active, recovery, soak and full:
  --system NAME    kontiki, ratis, hashicorp or etcd, where the series is for it
  --quick          a tenth of the time
  --resume         leave out what was measured completely with the same code
  --disk DIR       where data is synced to a disk
  --memory DIR     a file system in memory
  -D KEY=VALUE     a configuration key for the servers, repeatable
`;

export interface Point {
  readonly label: string;
  readonly figures: Figures;
}

/** A series, as it is kept. */
export interface SeriesResult {
  readonly series: string;
  readonly system: string;
  readonly machine: MachineLine;
  readonly scale: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly points: readonly Point[];
  /** Processors that were at work when it began. */
  readonly loadBefore?: number;
  /** See `keepAwake`; absent in old results, which were measured without. */
  readonly isAwake?: boolean;
  /** What the machine could do just before. */
  readonly floors?: RowFloors;
  /** The same just after, when it came to its end. */
  readonly floorsAfter?: RowFloors;
  /** False while it is measured, and for ever when something failed. */
  readonly isComplete: boolean;
}

export const isSeriesResult = (result: object): result is SeriesResult => 'points' in result;

/** Which system the options name; ours without them. */
export function systemOf(args: readonly string[]): SystemName {
  return parseSeriesOptions(args).system.name;
}

function parseSeriesOptions(args: readonly string[]) {
  const { values } = parseArgs({
    args: [...args],
    options: {
      system: { type: 'string', default: 'kontiki' },
      quick: { type: 'boolean', default: false },
      resume: { type: 'boolean', default: false },
      disk: { type: 'string', default: tmpdir() },
      memory: { type: 'string' },
      define: { type: 'string', short: 'D', multiple: true, default: [] },
    },
  });
  const system = SYSTEMS[values.system as SystemName];
  if (system === undefined) throw new Error(`--system ${values.system}: there is no such system`);
  return {
    system,
    resume: values.resume,
    disk: values.disk,
    memory: values.memory ?? (existsSync(MEMORY_DIRECTORY) ? MEMORY_DIRECTORY : tmpdir()),
    scale: values.quick ? QUICK_SCALE : 1,
    properties: Object.fromEntries(values.define.map(definition)),
  };
}

/** Measures a series, prints it point by point, and keeps it in a file. */
export async function runSeries(series: Series, args: readonly string[]): Promise<void> {
  const options = parseSeriesOptions(args);
  const { system, scale, properties } = options;
  if (!series.systems.includes(system.name)) {
    throw new Error(
      `--system ${system.name}: ${series.name} measures ${series.systems.join(', ')}`,
    );
  }
  if (system.name !== 'kontiki') {
    const reason = buildRivals([system.name]).get(system.name);
    if (reason !== undefined) throw new Error(`${system.title}: ${reason}`);
  }
  const points: Point[] = [];
  const machine = machineLine();
  const kept = { series: series.name, system: system.title, machine, scale, properties, points };
  if (options.resume && wasMeasured(kept)) {
    console.log(`${series.name}: it was measured before, and is left out`);
    return;
  }
  const loadBefore = await untilQuiet(scale);
  const path = resultPath(`${series.name}-${system.name}`, machine, scale);
  console.log(`${series.name}: on ${pinProcessors()}`);
  using awake = keepAwake();
  const before = { loadBefore, isAwake: awake.pids.length > 0 };
  const busy = busyText(loadBefore);
  if (busy !== undefined) console.log(`${series.name}: ${busy}`);
  const floors = await measureRowFloors(options.disk);
  console.log(`${series.name}: ${floorsText(floors)}`);
  const save = (end: Pick<SeriesResult, 'isComplete' | 'floorsAfter'>) =>
    writeFileSync(path, `${JSON.stringify({ ...kept, ...before, floors, ...end }, null, 2)}\n`);
  await series.run({
    ...options,
    step: (text) => console.log(`${series.name}: ${text}`),
    add: (label, measured) => {
      const figures = system.name === 'ratis' ? withoutMemory(measured) : measured;
      points.push({ label, figures });
      console.log(`${series.name}: ${lineOf(label, figures)}`);
      // What there is stays when something fails later on.
      save({ isComplete: false });
    },
  });
  const floorsAfter = await measureRowFloors(options.disk);
  console.log(`${series.name}: at the end, ${floorsText(floorsAfter)}`);
  const drift = driftText(floors, floorsAfter);
  if (drift !== undefined) console.log(`${series.name}: ${drift}`);
  save({ isComplete: true, floorsAfter });
  console.log(`${series.name}: kept in ${path}`);
}

/** Java is given its heap from the start, needed or not. */
function withoutMemory(figures: Figures): Figures {
  const { memoryMegabytes: _memory, peakMemoryMegabytes: _peak, ...others } = figures;
  return others;
}

/** Whether there is a complete result of the same code, machine and settings. */
function wasMeasured(wanted: Omit<SeriesResult, 'isComplete'>): boolean {
  const settings = JSON.stringify(wanted.properties);
  return keptResults(isSeriesResult, wanted).some(
    ({ series, system, properties, isComplete }) =>
      isComplete &&
      series === wanted.series &&
      system === wanted.system &&
      JSON.stringify(properties) === settings,
  );
}

const SHOWN: readonly (readonly [name: string, unit: string])[] = [
  ['perSecond', '/s'],
  ['spreadPercent', '% more or less'],
  ['megabytesPerSecond', 'MB/s'],
  ['p50', 'ms p50'],
  ['p99', 'ms p99'],
  ['p999', 'ms p99.9'],
  ['queuedMs', 'ms in the queue of the log'],
  ['syncMs', 'ms a sync'],
  ['flushedMs', 'ms on the own disk'],
  ['committedMs', 'ms at a majority'],
  ['appliedMs', 'ms applied'],
  ['answeredMs', 'ms in the server'],
  ['cpuMicrosPerRequest', 'µs CPU a request'],
  ['cpuSecondsPerGigabyte', 'CPU s/GB'],
  ['peakMemoryMegabytes', 'MB at most'],
  ['medianMs', 'ms median'],
  ['worstMs', 'ms worst'],
  ['readySeconds', 's until it is ready'],
  ['appliedSeconds', 's until all is applied'],
  ['restartedCpuSeconds', 'CPU s of the restarted server'],
  ['restartedPeakMegabytes', 'MB of it at most'],
  ['leaderPeakMegabytes', 'MB of the leader at most'],
];

function lineOf(label: string, figures: Figures): string {
  const shown = SHOWN.flatMap(([name, unit]) => {
    const value = figures[name];
    if (value === undefined) return [];
    return [`${value >= 1_000 ? Math.round(value) : Number(value.toPrecision(3))} ${unit}`];
  });
  return [`${label}: ${shown.join(', ')}`, ...cpuLines(figures)].join('\n  ');
}

/** CPU seconds of each process and of its hottest threads. */
function cpuLines(figures: Figures): string[] {
  const { clientCpuSeconds } = figures;
  if (clientCpuSeconds === undefined) return [];
  const servers = SERVER_ROLES.flatMap((role) => {
    const all = figures[`${role}CpuSeconds`];
    const main = figures[`${role}MainThreadSeconds`];
    const other = figures[`${role}HottestOtherThreadSeconds`];
    if (all === undefined || main === undefined || other === undefined) return [];
    const io = figures[`${role}HottestIoThreadSeconds`] ?? 0;
    const threads = [
      `main thread ${main.toFixed(1)}`,
      ...(io === 0 ? [] : [`hottest for connections ${io.toFixed(1)}`]),
      `hottest but the main one ${other.toFixed(1)}`,
    ];
    return [`${role} ${all.toFixed(1)} (${threads.join(', ')})`];
  });
  return [`CPU s: ${[...servers, `client ${clientCpuSeconds.toFixed(1)}`].join(', ')}`];
}
