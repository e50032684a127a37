import type { SystemName } from './system.js';

/** A row of the comparison: one figure of Kontiki as a ratio to a rival's. */
export interface Row {
  readonly name: string;
  readonly scenario: string;
  readonly figure: string;
  readonly title: string;
  readonly unit: string;
  readonly rival: Exclude<SystemName, 'kontiki'>;
  /** Whether more or less of it is better. */
  readonly better: 'more' | 'less';
  /** The ratio to reach, and the one to aim at; rows without them are for information. */
  readonly target?: number;
  readonly aim?: number;
  readonly baseline?: Baseline;
  /** What the rival must keep of another figure for the row to count. */
  readonly keeps?: Kept;
}

/** A share of what a rival reaches elsewhere, as when it has all the memory that it wants. */
export interface Kept {
  readonly figure: string;
  readonly of: { readonly scenario: string; readonly figure: string };
  readonly share: number;
}

/**
 * What a rival reaches on a quiet machine. One that is far from it is not set up as it should be.
 */
export interface Baseline {
  readonly value: number;
  /** What limits it there. */
  readonly floor: keyof RowFloors;
  /** What that floor was then. Results keep it, so that they are judged by it for ever. */
  readonly floorThen: number;
  /**
   * Of a load on a disk: the MB/s at which its CPU a gigabyte fills both processors, and the floor
   * of the transport then. A faster disk cannot take it further.
   */
  readonly ceiling?: { readonly value: number; readonly transportThen: number };
}

export interface RowFloors {
  /** MB/s of 1 MiB messages over bare TLS between two processes. */
  readonly transport: number;
  /** The same with 128 bytes, messages a second. */
  readonly messages: number;
  /** Writes a second: 4 KiB in preallocated space, synced one after the other. */
  readonly fdatasync: number;
  /** MB/s of 200 MB that are written to a new file and synced once. */
  readonly disk: number;
}

/**
 * By the same probes as in each run, so that both can be compared: medians of an hour in which etcd
 * had the speed of its baseline (6,300 to 7,500 writes a second).
 */
const FLOORS_OF_BASELINES: RowFloors = {
  transport: 820,
  messages: 3_200_000,
  fdatasync: 1_000 / 0.19,
  disk: 378,
};

function baselineBy(floor: keyof RowFloors): (value: number) => Baseline {
  return (value) => ({ value, floor, floorThen: FLOORS_OF_BASELINES[floor] });
}

const transport = baselineBy('transport');
const messages = baselineBy('messages');
const fdatasync = baselineBy('fdatasync');

const PROCESSORS = 2;

function disk(megabytesPerSecond: number, cpuSecondsPerGigabyte: number): Baseline {
  const value = (PROCESSORS * 1_000) / cpuSecondsPerGigabyte;
  const ceiling = { value, transportThen: FLOORS_OF_BASELINES.transport };
  return { ...baselineBy('disk')(megabytesPerSecond), ceiling };
}

type Figure = Pick<Row, 'scenario' | 'figure' | 'title' | 'unit' | 'better'>;

function more(scenario: string, figure: string, title: string, unit: string): Figure {
  return { scenario, figure, title, unit, better: 'more' };
}

function less(scenario: string, figure: string, title: string, unit: string): Figure {
  return { scenario, figure, title, unit, better: 'less' };
}

const WRITES = more('small', 'write256.perSecond', 'small writes, 256 in flight', '/s');
const WRITE_CPU = less('small', 'write256.cpuMicrosPerRequest', 'CPU of the servers a write', 'µs');
const LATENCY = less('small', 'write1.p50', 'small writes, 1 in flight: p50', 'ms');
const READS = more('small', 'read256.perSecond', 'linearizable reads, 256 in flight', '/s');
const STORAGE = more('storage', 'write.megabytesPerSecond', 'storage with TLS', 'MB/s');
const STORAGE_CPU = less(
  'storage',
  'write.cpuSecondsPerGigabyte',
  'storage with TLS: CPU of the servers',
  's/GB',
);
const PLAIN = more('storage-plain', 'write.megabytesPerSecond', 'storage without TLS', 'MB/s');
const VALUES = more('values', 'write.megabytesPerSecond', 'values of 1 MiB on disk', 'MB/s');
const MEMORY = less('memory', 'write.memoryMegabytes', 'memory of a server after 70 s', 'MB');
const IDLE = less('idle', 'idle.cpuPercent', '100 idle groups: CPU of the servers', '%');

function against(
  rival: Row['rival'],
  figure: Figure,
  name: string,
  wanted: readonly [target: number, aim: number] | undefined,
  baseline?: Baseline,
): Row {
  return {
    ...{ ...figure, rival, name },
    ...(wanted === undefined ? {} : { target: wanted[0], aim: wanted[1] }),
    ...(baseline === undefined ? {} : { baseline }),
  };
}

const SPEED_WITH_SMALL_HEAP: Kept = {
  figure: 'write.perSecond',
  of: { scenario: 'small-tmpfs', figure: 'write256.perSecond' },
  share: 0.9,
};

/** The figure of small requests where Ratis is measured. */
function inMemory(figure: Figure): Figure {
  return { ...figure, scenario: 'small-tmpfs' };
}

export const ROWS: readonly Row[] = [
  against('ratis', STORAGE, 'storage', [1.3, 1.8], transport(107)),
  against('ratis', STORAGE_CPU, 'storage-cpu', [0.75, 0.55], transport(16.4)),
  against('ratis', PLAIN, 'storage-plain', [1.5, 2.3], transport(115)),
  against('ratis', inMemory(WRITES), 'small', [4, 8], messages(3_400)),
  against('ratis', inMemory(WRITE_CPU), 'small-cpu', [0.25, 0.12], messages(470)),
  against('ratis', inMemory(LATENCY), 'latency', [0.4, 0.15], messages(2.9)),
  against('ratis', inMemory(READS), 'read', [2.5, 5], messages(13_000)),
  { ...against('ratis', MEMORY, 'memory', [0.4, 0.2]), keeps: SPEED_WITH_SMALL_HEAP },
  against('ratis', IDLE, 'idle', [0.3, 0.1], messages(34)),
  against('hashicorp', WRITES, 'small', [0.7, 1.2], messages(35_600)),
  against('hashicorp', LATENCY, 'latency', [1.5, 1], fdatasync(0.34)),
  against('hashicorp', READS, 'read', [0.6, 1], messages(79_700)),
  against('hashicorp', VALUES, 'values', [0.8, 1.05], disk(142, 12.2)),
  against('etcd', WRITES, 'small', [3, 5], messages(6_900)),
  against('etcd', VALUES, 'values', undefined, disk(81, 22.3)),
];

/** Something that Kontiki has to keep by itself. */
export interface Limit {
  readonly name: string;
  readonly scenario: string;
  readonly figure: string;
  readonly title: string;
  readonly unit: string;
  readonly atMost: number;
  /** Another figure of the scenario that belongs to it, and what it is. */
  readonly beside?: { readonly figure: string; readonly title: string };
}

const FAILOVER = { name: 'failover', scenario: 'failover', unit: 'ms' } as const;
const THREADS = { name: 'threads', scenario: 'threads', unit: 'times' } as const;

export const LIMITS: readonly Limit[] = [
  {
    ...FAILOVER,
    figure: 'failover.medianMs',
    title: 'without an answer after kill -9, median',
    atMost: 600,
  },
  {
    ...FAILOVER,
    figure: 'failover.worstMs',
    title: 'without an answer after kill -9, worst',
    atMost: 1_500,
  },
  {
    ...THREADS,
    figure: 'threads.hottest',
    title: 'hottest I/O thread of the leader a GB, 4 connections and 4 threads to one of each',
    atMost: 0.4,
  },
  {
    ...THREADS,
    figure: 'threads.process',
    title: 'CPU of the leader a GB, 4 connections and 4 threads to one of each',
    atMost: 1.25,
    beside: { figure: 'four.mainThreadSecondsPerGigabyte', title: 's/GB of it in the main thread' },
  },
];
