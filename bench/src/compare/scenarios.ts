import { setTimeout as sleep } from 'node:timers/promises';
import { measureKills } from '../recovery/kills.js';
import { connectionKeys, workerKeys } from '../series/threads.js';
import { ComparedCluster } from './cluster.js';
import type { Phase, PhaseFigures } from './load-client.js';
import type { ClusterSetup, System, SystemName } from './system.js';

/** Where data goes, and how long is measured. */
export interface Conditions {
  readonly disk: string;
  /** A file system in memory. */
  readonly memory: string;
  /** 1 for a whole run; less takes less time and warms up less. */
  readonly scale: number;
}

/** Figures of one system by name, such as `write256.perSecond`. */
export type Figures = Readonly<Record<string, number>>;

/** What is measured of one system after the other, with fresh servers each time. */
export interface Scenario {
  readonly name: string;
  /** TLS, disk, values: what the figures were measured under. */
  readonly conditions: string;
  readonly systems: readonly SystemName[];
  /** Where more rounds would show nothing new. */
  readonly roundsMax?: number;
  /** About how long a turn takes, for a run that is short of time. */
  readonly estimateSeconds: Readonly<Partial<Record<SystemName, number>>>;
  readonly measure: (system: System, conditions: Conditions) => Promise<Figures>;
}

const MEGABYTE = 1_000_000;
const MEBIBYTE = 1 << 20;

/**
 * About the smallest heap with which a Ratis server keeps its speed under small writes: 384 MB do,
 * and with 256 it falls to a fifth after 200,000 writes. A whole run checks that it was enough.
 */
const RATIS_SMALL_HEAP_MEGABYTES = 320;

/** Names the figures of a phase. */
function named(phase: string, figures: PhaseFigures): Figures {
  return Object.fromEntries(
    Object.entries(figures).map(([key, value]) => [`${phase}.${key}`, value]),
  );
}

function scaled(phase: Phase, scale: number): Phase {
  return {
    ...phase,
    leastWarmup: Math.round(phase.leastWarmup * scale),
    warmupSeconds: phase.warmupSeconds * scale,
    seconds: Math.max(1, phase.seconds * scale),
  };
}

const SMALL = { sizeBytes: 128, leastWarmup: 0 } as const;

/** Of small values; Ratis reaches less than half as much on a disk, and is measured without. */
function small(name: string, onDisk: boolean, systems: readonly SystemName[]): Scenario {
  return {
    name,
    conditions: `mutual TLS, ${onDisk ? 'disk' : 'tmpfs'}, 128 bytes`,
    systems,
    estimateSeconds: { kontiki: 35, ratis: 100, hashicorp: 30, etcd: 35 },
    measure: async (system, { disk, memory, scale }) => {
      await using cluster = await ComparedCluster.start(system, {
        tls: true,
        groups: 1,
        parentDirectory: onDisk ? disk : memory,
      });
      const client = await cluster.connect();
      const load = (phase: Phase) => client.load(scaled(phase, scale));
      const leastWarmup = system.warmupWrites;
      const many = { ...SMALL, inFlight: 256, warmupSeconds: 3 } as const;
      const write256 = await load({ ...many, kind: 'write', leastWarmup, seconds: 8 });
      const one = { ...SMALL, kind: 'write', inFlight: 1 } as const;
      const write1 = await load({ ...one, warmupSeconds: 1.5, seconds: 5 });
      const read256 = await load({ ...many, kind: 'read', leastWarmup, seconds: 6 });
      await client.check();
      return {
        ...named('write256', write256),
        ...named('write1', write1),
        ...named('read256', read256),
      };
    },
  };
}

/** Twelve groups led by one server, in memory; returns what their load has shown. */
async function loadStorage(
  system: System,
  { memory, scale }: Conditions,
  setup: Pick<ClusterSetup, 'tls' | 'properties'>,
): Promise<PhaseFigures> {
  await using cluster = await ComparedCluster.start(system, {
    ...{ ...setup, groups: 12, parentDirectory: memory, largeValues: true },
  });
  const client = await cluster.connect();
  const write = await client.load(
    scaled(
      {
        ...{ kind: 'write', inFlight: 8, sizeBytes: MEGABYTE },
        ...{ leastWarmup: 3_000, warmupSeconds: 3, seconds: 12 },
      },
      scale,
    ),
  );
  await client.check();
  return write;
}

function storage(name: string, tls: boolean): Scenario {
  return {
    name,
    conditions:
      `${tls ? 'mutual TLS' : 'no TLS'}, tmpfs, 12 groups, ` +
      '1 MB as state machine data, 8 in flight a group',
    systems: ['kontiki', 'ratis'],
    estimateSeconds: { kontiki: 50, ratis: 75 },
    measure: async (system, conditions) =>
      named('write', await loadStorage(system, conditions, { tls })),
  };
}

/** What spreading the leader's connections over threads does to the hottest one. */
const threads: Scenario = {
  name: 'threads',
  conditions:
    'mutual TLS, tmpfs, 12 groups balanced over the connections, ' +
    '1 MB as state machine data, 8 in flight a group',
  systems: ['kontiki'],
  estimateSeconds: { kontiki: 100 },
  measure: async (system, conditions) => {
    const measure = async (count: number) => {
      const properties = { ...connectionKeys(count, 'balanced'), ...workerKeys(count) };
      const figures = await loadStorage(system, conditions, { tls: true, properties });
      const gigabytes = (figures.count * MEGABYTE) / 1e9;
      return {
        hottest: figures.leaderHottestIoThreadSeconds / gigabytes,
        process: figures.leaderCpuSeconds / gigabytes,
        main: figures.leaderMainThreadSeconds / gigabytes,
      };
    };
    const one = await measure(1);
    const four = await measure(4);
    return {
      'threads.hottest': four.hottest / one.hottest,
      'threads.process': four.process / one.process,
      'one.hottestSecondsPerGigabyte': one.hottest,
      'one.mainThreadSecondsPerGigabyte': one.main,
      'four.hottestSecondsPerGigabyte': four.hottest,
      'four.mainThreadSecondsPerGigabyte': four.main,
    };
  },
};

/** Its own cluster, as clients of other systems do not write through kills. */
const failover: Scenario = {
  name: 'failover',
  conditions: 'mutual TLS, disk, 1 in flight, 30 kills at the default time-outs',
  systems: ['kontiki'],
  roundsMax: 1,
  estimateSeconds: { kontiki: 120 },
  measure: async (_system, { disk, scale }) => {
    const { medianMs, worstMs } = await measureKills({ disk, scale, properties: {} });
    return { 'failover.medianMs': medianMs, 'failover.worstMs': worstMs };
  },
};

const values: Scenario = {
  name: 'values',
  conditions: 'mutual TLS, disk, 1 MiB, 8 in flight, all values kept',
  systems: ['kontiki', 'hashicorp', 'etcd'],
  estimateSeconds: { kontiki: 25, hashicorp: 25, etcd: 30 },
  measure: async (system, { disk, scale }) => {
    await using cluster = await ComparedCluster.start(system, {
      tls: true,
      groups: 1,
      parentDirectory: disk,
      largeValues: true,
    });
    const phase: Phase = {
      kind: 'write',
      inFlight: 8,
      sizeBytes: MEBIBYTE,
      leastWarmup: 300,
      warmupSeconds: 3,
      seconds: 8,
    };
    const client = await cluster.connect();
    const write = await client.load(scaled(phase, scale));
    await client.check();
    return named('write', write);
  },
};

const memory: Scenario = {
  name: 'memory',
  conditions:
    'mutual TLS, tmpfs, 128 bytes, 256 in flight, 70 s; ' +
    `Java with a heap of ${RATIS_SMALL_HEAP_MEGABYTES} MB`,
  systems: ['kontiki', 'ratis'],
  estimateSeconds: { kontiki: 85, ratis: 160 },
  measure: async (system, { memory: tmpfs, scale }) => {
    await using cluster = await ComparedCluster.start(system, {
      tls: true,
      groups: 1,
      parentDirectory: tmpfs,
      javaHeapMegabytes: RATIS_SMALL_HEAP_MEGABYTES,
    });
    const { warmupWrites: leastWarmup } = system;
    const load = { ...SMALL, kind: 'write', inFlight: 256, leastWarmup } as const;
    const client = await cluster.connect();
    const write = await client.load(scaled({ ...load, warmupSeconds: 60, seconds: 10 }, scale));
    await client.check();
    return named('write', write);
  },
};

const IDLE_SETTLE_SECONDS = 10;
const IDLE_SECONDS = 15;

const idle: Scenario = {
  name: 'idle',
  conditions: 'mutual TLS, disk, 100 groups, time-outs of 5 to 6 s',
  systems: ['kontiki', 'ratis'],
  roundsMax: 1, // until Java leads a hundred groups takes over a minute
  estimateSeconds: { kontiki: 50, ratis: 120 },
  measure: async (system, { disk, scale }) => {
    await using cluster = await ComparedCluster.start(system, {
      tls: true,
      groups: 100,
      parentDirectory: disk,
    });
    // The client has all groups led by one server, and is not needed any more.
    const client = await cluster.connect();
    await client.leave();
    await sleep(IDLE_SETTLE_SECONDS * 1_000 * scale);
    const measured = cluster.usage.measure();
    const start = performance.now();
    await sleep(IDLE_SECONDS * 1_000 * scale);
    const { serverCpuSeconds, memoryMegabytes } = measured();
    const seconds = (performance.now() - start) / 1_000;
    return {
      'idle.cpuPercent': (serverCpuSeconds * 100) / seconds,
      'idle.memoryMegabytes': memoryMegabytes,
    };
  },
};

export const SCENARIOS: readonly Scenario[] = [
  small('small', true, ['kontiki', 'hashicorp', 'etcd']),
  small('small-tmpfs', false, ['kontiki', 'ratis']),
  storage('storage', true),
  storage('storage-plain', false),
  values,
  idle,
  memory,
  failover,
  threads,
];
