import { Cluster } from './cluster.js';
import { measureFailovers } from './failover.js';
import type { Phase, PhaseFigures } from './load-client.js';
import type { ClusterSetup, ComparedName, System, Tuning } from './system.js';
import { SYSTEMS } from './systems.js';

/** Where and for how long to measure. */
export interface Environment {
  readonly disk: string;
  readonly tmpfs: string;
  /** Multiplies all durations. */
  readonly scale: number;
  readonly tuning: Tuning;
}

/** Figures by name, such as `write256.perSecond`. */
export type Figures = Readonly<Record<string, number>>;

/** A load that is run on fresh servers of each system in turn. */
export interface Workload {
  readonly description: string;
  /** The system whose client drives Kontiki too. It has to be built first. */
  readonly needs?: ComparedName;
  /** Kontiki runs as `kontiki server`, not embedded, and ignores the tuning options. */
  readonly usesCommand?: boolean;
  readonly measure: (system: System, environment: Environment) => Promise<Figures>;
}

const MEGABYTE = 1_000_000;
const FAILOVERS = 9;

const SMALL_WRITES = { kind: 'write', inFlight: 256, sizeBytes: 128 } as const;
const LARGE_WRITES = { kind: 'write', inFlight: 8, sizeBytes: MEGABYTE } as const;

function scaled(phase: Phase, scale: number): Phase {
  const seconds = Math.max(1, phase.seconds * scale);
  return { ...phase, warmupSeconds: phase.warmupSeconds * scale, seconds };
}

/** Runs phases one after the other on fresh servers, then checks what the servers hold. */
function runPhases(
  { servers, client }: { readonly servers: System; readonly client: System },
  setup: ClusterSetup,
  scale: number,
  phases: Readonly<Record<string, Phase>>,
): Promise<Figures> {
  return Cluster.run(servers, setup, async (cluster) => {
    const loader = await cluster.connect(client);
    const figures: Record<string, number> = {};
    for (const [name, phase] of Object.entries(phases)) {
      const measured = await loader.load(scaled(phase, scale));
      for (const [key, value] of Object.entries(measured)) figures[`${name}.${key}`] = value;
    }
    await loader.check();
    return figures;
  });
}

function twelveGroups({ tmpfs, tuning }: Environment): ClusterSetup {
  return { groups: 12, parentDirectory: tmpfs, largeValues: true, tuning };
}

const large: Workload = {
  description:
    '12 groups with one leader, 1 MB entries as state machine data, 8 in flight per group, ' +
    "tmpfs, Ratis' Java client for both systems; Kontiki's state machine borrows the data",
  needs: 'ratis',
  measure: (system, environment) => measureLarge(system, environment, true),
};

const largeKept: Workload = {
  description: 'as `large`, with a state machine that does not borrow the data',
  needs: 'ratis',
  measure: (system, environment) => measureLarge(system, environment, false),
};

function measureLarge(system: System, environment: Environment, borrowsData: boolean) {
  const setup = { ...twelveGroups(environment), valueFiles: { borrowsData } };
  // Long enough to fill the files in rotation, whose first write allocates their pages, and for the
  // JVMs to compile the path of an entry: more than 3,000 entries each.
  const warmupSeconds = system.name === 'ratis' ? 80 : 42;
  return runPhases({ servers: system, client: SYSTEMS.ratis }, setup, environment.scale, {
    write: { ...LARGE_WRITES, warmupSeconds, seconds: 12 },
  });
}

const small: Workload = {
  description: 'one group, 128-byte values, 256 in flight or a single one, disk',
  measure: (system, { disk, scale, tuning }) => {
    const setup = { groups: 1, parentDirectory: disk, largeValues: false, tuning };
    // Go is compiled ahead of time. Kontiki's memory is read at the end of `write256`, when its
    // retry cache is full.
    const isKontiki = system.name === 'kontiki';
    return runPhases({ servers: system, client: system }, setup, scale, {
      first: { ...SMALL_WRITES, warmupSeconds: 0, seconds: 10 },
      write256: { ...SMALL_WRITES, warmupSeconds: isKontiki ? 52 : 1, seconds: 8 },
      write1: { ...SMALL_WRITES, inFlight: 1, warmupSeconds: isKontiki ? 15 : 1, seconds: 4 },
      read256: { ...SMALL_WRITES, kind: 'read', warmupSeconds: isKontiki ? 3 : 1, seconds: 3 },
    });
  },
};

const largeDisk: Workload = {
  description: 'one group, 1 MiB values, 8 in flight, disk, all values kept',
  measure: (system, { disk, scale, tuning }) => {
    const setup = { groups: 1, parentDirectory: disk, largeValues: true, tuning };
    return runPhases({ servers: system, client: system }, setup, scale, {
      write: { ...LARGE_WRITES, sizeBytes: 1 << 20, warmupSeconds: 3, seconds: 5 },
    });
  },
};

const mixed: Workload = {
  description:
    '16 writes of 128 bytes in flight in one group, first alone, then beside 4 writes of 1 MB ' +
    'in flight in each of 11 other groups, tmpfs',
  measure: (system, environment) =>
    Cluster.run(system, twelveGroups(environment), async (cluster) => {
      const [smallClient, largeClient] = await Promise.all([
        cluster.connect(system, 0, 1),
        cluster.connect(system, 1),
      ]);
      const { scale } = environment;
      const few = scaled({ ...SMALL_WRITES, inFlight: 16, warmupSeconds: 4, seconds: 4 }, scale);
      const alone = await smallClient.load(few);
      // The large writes start before the small ones and end after them.
      const bulk = { ...LARGE_WRITES, inFlight: 4, warmupSeconds: 4 * scale };
      let onWarm = (): void => undefined;
      const warm = new Promise<void>((resolve) => {
        onWarm = resolve;
      });
      const [beside, background]: [PhaseFigures, PhaseFigures] = await Promise.all([
        warm.then(() => smallClient.load({ ...few, warmupSeconds: 1 })),
        largeClient.load({ ...bulk, seconds: few.seconds + 2 }, onWarm),
      ]);
      await Promise.all([smallClient.check(), largeClient.check()]);
      return {
        'alone.p50Ms': alone.p50Ms,
        'beside.p50Ms': beside.p50Ms,
        'large.megabytesPerSecond': background.megabytesPerSecond,
        slowdown: beside.p50Ms / alone.p50Ms,
      };
    }),
};

const failover: Workload = {
  description: `one write in flight, disk, default election timeouts, ${FAILOVERS} leaders killed`,
  usesCommand: true,
  measure: async (_system, { disk, scale }) => {
    const outages = await measureFailovers(disk, Math.ceil(FAILOVERS * scale));
    outages.sort((a, b) => a - b);
    return { medianMs: outages[outages.length >> 1] ?? 0, worstMs: Math.max(...outages) };
  },
};

export const WORKLOADS = {
  large,
  'large-kept': largeKept,
  small,
  'large-disk': largeDisk,
  mixed,
  failover,
} as const;

export type WorkloadName = keyof typeof WORKLOADS;
