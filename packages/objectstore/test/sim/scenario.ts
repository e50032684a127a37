/** What a run consists of. A scenario is JSON, so that it can be shrunk, printed and kept. */

import { mix, SeededRandom } from 'kontiki/internal/simulator';
import type { Redundancy } from '#src/model/redundancy.js';
import { SECTOR_FAULTS } from './faults/bad-sectors.js';
import { CODING_FAULTS } from './faults/coding.js';
import { COPY_FAULTS } from './faults/copy-faults.js';
import { DRIVE_FAULTS, MIRROR_FAULTS } from './faults/drive-faults.js';
import { HOST_FAULTS } from './faults/host-faults.js';
import { FAULTS, FAULTS_WITHOUT_DIRECTORY, START_FAULTS } from './faults/index.js';
import { CHECKED_LINK_FAULTS, LINK_FAULTS } from './faults/link-faults.js';
import { READ_FAULTS } from './faults/read-errors.js';
import { SITE_FAULTS } from './faults/site-faults.js';
import { THREAD_FAULTS } from './faults/thread-faults.js';
import { SERVICE_CHECK_MS } from './invariants/service.js';
import { OPERATIONS } from './workload/operations.js';

export interface PlannedFault {
  readonly name: string;
  readonly atMs: number;
  /** Each fault draws from a generator of its own, so that removing one changes no other. */
  readonly seed: number;
}

/** The clients whose every reply is compared with the model of the namespace. */
export interface Visitors {
  /** At least 2. */
  readonly count: number;
  /** How many errands each does in a wave. */
  readonly perWave: number;
  /** Default: all. */
  readonly errands?: readonly string[] | undefined;
}

export interface Scenario {
  readonly seed: number;
  /** The nodes that form the cluster. */
  readonly founders: number;
  /** The nodes that join it before the clients start. */
  readonly joiners: number;
  /** The disks of each node. With 0, the blocks are in its directory. */
  readonly disks: number;
  /** The nodes have no `--dir`, and keep their metadata on their two or more disks. */
  readonly hasOnlyDisks?: boolean;
  /** The policy that the cluster gets before the clients start. Default: none. */
  readonly redundancy?: Redundancy;
  /** Until this time from the first start, datanodes are told the former level. Default: 0. */
  readonly upgradeAtMs?: number;
  readonly syncWrites: boolean;
  readonly containerBlocks: number;
  readonly pipelinesPerNode: number;
  readonly scrubIntervalMs: number;
  /** How often the members of the OM and the SCM read their whole databases. */
  readonly digestIntervalMs: number;
  /** How often the store backs up its metadata to its disks. Default: never. */
  readonly backupIntervalMs?: number;
  /** Above this many unflushed changes, a database makes its writers wait. Default: its own. */
  readonly maxPendingChanges?: number;
  /** How long repeatable changes wait for a flush in mirrored metadata. Default: a second. */
  readonly checkpointMs?: number;
  /** Databases cache no row, so a prefetch is of no use either. */
  readonly isCold?: boolean;
  /** Each copy of the metadata has a process of its own. */
  readonly hasHosts?: boolean;
  /** The file system has no hard links, so backups are files of rows. */
  readonly lacksLinks?: boolean;
  /** The file system can write and fsync in one call. */
  readonly writesThrough: boolean;
  /** How many of the objects are too large for a pack. */
  readonly largePercent: number;
  /** The longest fsync. */
  readonly syncUs: number;
  /** A careless operator destroys a node's metadata although the cluster cannot spare it. */
  readonly isCareless: boolean;
  /** The threads on which each node serves S3. With any it has a checksum thread. Default: none. */
  readonly gatewayThreads?: number | undefined;
  readonly clients: number;
  readonly operations: readonly string[];
  /** Default: none. */
  readonly visitors?: Visitors | undefined;
  /** How long the clients and the faults go on. */
  readonly durationMs: number;
  /** Timed from the first start of the nodes. */
  readonly startFaults: readonly PlannedFault[];
  /** Timed from the start of the clients. */
  readonly faults: readonly PlannedFault[];
}

export function pick<Item>(random: SeededRandom, items: readonly Item[]): Item {
  return items[random.below(items.length)] as Item;
}

export function pickByWeight<Item extends { readonly weight: number }>(
  random: SeededRandom,
  items: readonly Item[],
): Item {
  let left = random.below(items.reduce((sum, { weight }) => sum + weight, 0));
  for (const item of items) {
    left -= item.weight;
    if (left < 0) return item;
  }
  throw new Error('there is nothing to pick');
}

const SHAPES = [
  { weight: 3, founders: 1, joiners: 0 },
  { weight: 1, founders: 1, joiners: 2 },
  { weight: 9, founders: 3, joiners: 0 },
  { weight: 5, founders: 3, joiners: 1 },
];

function plan(
  random: SeededRandom,
  kinds: readonly { readonly name: string; readonly weight: number }[],
  count: number,
  withinMs: number,
): PlannedFault[] {
  return Array.from({ length: count }, () => ({
    name: pickByWeight(random, kinds).name,
    atMs: random.below(withinMs),
    seed: random.below(1_000_000),
  })).sort((a, b) => a.atMs - b.atMs);
}

/** The scenario of a seed, with this fault before all its others. */
export function withFault(scenario: Scenario, name: string): Scenario {
  const atMs = (scenario.faults[0]?.atMs ?? 0) + 1000;
  const later = scenario.faults.map((fault) => ({ ...fault, atMs: fault.atMs + 1001 }));
  const faults = [{ name, atMs, seed: scenario.seed }, ...later];
  return { ...scenario, faults, durationMs: scenario.durationMs + 1001 };
}

/** A run has only some kinds of fault and operation, so that each gets runs that it dominates. */
export function drawReplicated(seed: number): Scenario {
  const random = new SeededRandom(mix(seed, 0x5703e));
  const { founders, joiners } = pickByWeight(random, SHAPES);
  const durationMs = 4000 + random.below(7000);
  const needCode = [...CODING_FAULTS, ...MIRROR_FAULTS, ...COPY_FAULTS];
  const kinds = random
    .shuffle(FAULTS.filter((one) => !needCode.includes(one)))
    .slice(0, 3 + random.below(12));
  const operations = OPERATIONS.filter(({ weight }) => weight >= 10 || random.chance(60));
  return {
    seed,
    founders,
    joiners,
    disks: pick(random, [0, 1, 1, 2]),
    syncWrites: random.chance(75),
    containerBlocks: pick(random, [4, 10, 30]),
    pipelinesPerNode: pick(random, [1, 1, 2]),
    scrubIntervalMs: pick(random, [4000, 600_000]),
    digestIntervalMs: pick(random, [3000, 600_000]),
    writesThrough: random.chance(70),
    largePercent: pick(random, [2, 2, 2, 20]),
    syncUs: pick(random, [500, 5000, 30_000]),
    isCareless: random.chance(20),
    clients: 2,
    operations: operations.map(({ name }) => name),
    durationMs,
    startFaults: plan(random, START_FAULTS, random.chance(25) ? 1 + random.below(2) : 0, 100),
    faults: plan(random, kinds, 2 + random.below(7), durationMs),
    ...(random.chance(20) && { backupIntervalMs: 3000 }),
    ...(random.chance(20) && { maxPendingChanges: pick(random, [4, 30]) }),
    ...(seed % 11 < 5 && { checkpointMs: 12_000 }),
    isCold: seed % 3 === 2,
    lacksLinks: seed % 7 === 3,
  };
}

const CODED_SHAPES: readonly (Partial<Scenario> & { readonly weight: number })[] = [
  { weight: 6, founders: 3, joiners: 0, redundancy: 'rs-2-1' },
  { weight: 4, founders: 3, joiners: 1, redundancy: 'rs-2-1' },
  { weight: 2, founders: 3, joiners: 1, redundancy: 'rs-3-1' },
  { weight: 1, founders: 3, joiners: 1, redundancy: 'rs-2-2' },
  { weight: 2, founders: 3, joiners: 0, disks: 2, redundancy: 'rs-3-2' },
  { weight: 1, founders: 3, joiners: 0, redundancy: 'mirror-2' },
  { weight: 4, founders: 1, joiners: 0, disks: 3, redundancy: 'rs-2-1' },
  { weight: 3, founders: 1, joiners: 0, disks: 2, redundancy: 'mirror-2' },
  { weight: 3, founders: 1, joiners: 0, disks: 4, redundancy: 'rs-3-1' },
  { weight: 3, founders: 1, joiners: 0, disks: 4, redundancy: 'rs-2-2' },
];

/** The machine of the guide to one machine, with the default policy for its drives. */
const MACHINE_SHAPES: typeof CODED_SHAPES = (
  [
    [4, 'mirror-2'],
    [3, 'rs-2-1'],
    [5, 'rs-2-2'],
    [1, 'rs-3-2'],
    [1, 'rs-3-3'],
    [1, 'rs-4-3'],
    [2, 'rs-4-4'],
  ] as const
).map(([weight, redundancy], n) => ({ weight, founders: 1, joiners: 0, disks: n + 2, redundancy }));

/** The scenario of a seed with erasure coding, whose policy may change among its other faults. */
function drawCoded(seed: number, shapes = CODED_SHAPES, onlyDisksPercent = 40): Scenario {
  const base = drawReplicated(seed);
  const random = new SeededRandom(mix(seed, 0xc0ded));
  const { weight: _, ...shape } = pickByWeight(random, shapes);
  const changes = plan(random, CODING_FAULTS, random.below(4), base.durationMs);
  const count = shape.founders === 1 ? 1 + random.below(3) : 0;
  const kinds = [...DRIVE_FAULTS, ...MIRROR_FAULTS, ...COPY_FAULTS];
  const ofDrives = plan(random, kinds, count, base.durationMs);
  const faults = [...base.faults, ...changes, ...ofDrives].sort((a, b) => a.atMs - b.atMs);
  const upgrade = seed % 7 === 3 && { upgradeAtMs: 3000 };
  const coded = { ...base, ...shape, ...upgrade, largePercent: pick(random, [2, 10, 20]), faults };
  return (shape.disks ?? 0) >= 2 && random.chance(onlyDisksPercent) ? withOnlyDisks(coded) : coded;
}

/** The same scenario without `--dir`. Other faults take the place of those that need one. */
function withOnlyDisks(base: Scenario): Scenario {
  const random = new SeededRandom(mix(base.seed, 0xd15c));
  const faults = base.faults.map((fault) =>
    FAULTS_WITHOUT_DIRECTORY.some(({ name }) => name === fault.name)
      ? fault
      : { ...fault, name: pickByWeight(random, FAULTS_WITHOUT_DIRECTORY).name },
  );
  const isAlone = base.founders === 1;
  const loss = { name: 'drive lost in the first start', atMs: 0, seed: base.seed };
  return {
    ...base,
    hasOnlyDisks: true,
    // A node of a cluster keeps two copies, and its third disk has only a stamp.
    disks: isAlone ? base.disks : 3,
    startFaults: isAlone && random.chance(50) ? [loss] : base.startFaults,
    faults,
  };
}

/** Every third seed has erasure coding. */
export function drawFaulty(seed: number): Scenario {
  return seed % 3 === 0 ? drawCoded(seed) : drawReplicated(seed);
}

/** These destroy nothing, so that the store must come through them with every reply right. */
const TOLERATED = /^(crash( everywhere)?|restart|pause|(one-way )?partition|connection reset)$/;

/** Many visitors and no other clients, in the cluster of another scenario. Half have no fault. */
export function crowded(base: Scenario): Scenario {
  const random = new SeededRandom(mix(base.seed, 0xc20d));
  const durationMs = 7000;
  const kinds = FAULTS.filter(({ name }) => TOLERATED.test(name));
  // A failed request proves nothing, so the first half of each run is calm.
  const faults = plan(random, kinds, pick(random, [0, 0, 1, 2]), durationMs / 2).map((fault) => ({
    ...fault,
    atMs: fault.atMs + durationMs / 2,
  }));
  // One node serves a request in far less CPU time, and has all the logic of the namespace.
  const isAlone = base.seed % 2 === 1 && base.redundancy === undefined;
  return {
    ...base,
    ...(isAlone && { founders: 1, joiners: 0 }),
    containerBlocks: pick(random, [100, 300]),
    scrubIntervalMs: 600_000,
    ...(base.maxPendingChanges && { maxPendingChanges: 200 }),
    syncUs: pick(random, [500, 5000]),
    largePercent: 3,
    isCareless: false,
    clients: 0,
    operations: [],
    visitors: { count: 24, perWave: 5 },
    durationMs,
    startFaults: [],
    faults,
  };
}

/** A few visitors beside the other clients, so that the model also sees every kind of fault. */
export function visited(base: Scenario): Scenario {
  return { ...base, visitors: { count: 3, perWave: 1 } };
}

/** One seed in so many is crowded. */
const CROWDED_EVERY = 5;

/** Its nodes serve S3 on threads, which die and hang among its other faults. */
export function threaded(base: Scenario): Scenario {
  const random = new SeededRandom(mix(base.seed, 0x7ead));
  // A crowded run without a fault stays calm.
  const count = base.faults.length === 0 ? 0 : 2 + random.below(3);
  const ofThreads = plan(random, THREAD_FAULTS, count, base.durationMs);
  const faults = [...base.faults, ...ofThreads].sort((a, b) => a.atMs - b.atMs);
  return { ...base, gatewayThreads: 2, faults };
}

/** Its nodes have hosts if they have several drives. Those fail in half of the runs. */
export function hosted(base: Scenario): Scenario {
  const random = new SeededRandom(mix(base.seed, 0x4057));
  const count = base.clients > 0 && base.disks > 1 ? pick(random, [0, 0, 1, 3]) : 0;
  const ofHosts = plan(random, HOST_FAULTS, count, base.durationMs);
  const faults = [...base.faults, ...ofHosts].sort((a, b) => a.atMs - b.atMs);
  return { ...base, hasHosts: true, faults };
}

/** In one run of eight, the block files cannot be read for a while. */
function withReadErrors(base: Scenario): Scenario {
  const random = new SeededRandom(mix(base.seed, 0xe10));
  const count = Number(base.clients > 0 && random.below(8) === 0);
  const ofReads = plan(random, READ_FAULTS, count, base.durationMs);
  return { ...base, faults: [...base.faults, ...ofReads].sort((a, b) => a.atMs - b.atMs) };
}

/** In one run of six, the store keeps a copy at another site from its first seconds on. */
function copied(base: Scenario): Scenario {
  const random = new SeededRandom(mix(base.seed, 0x517e));
  const count = Number(base.clients > 0 && random.below(6) === 0);
  const ofSite = plan(random, SITE_FAULTS, count, 1000);
  return { ...base, faults: [...base.faults, ...ofSite].sort((a, b) => a.atMs - b.atMs) };
}

/** Sectors go bad in the metadata of a third of the single nodes. */
function worn(base: Scenario): Scenario {
  const random = new SeededRandom(mix(base.seed, 0x5ec7));
  if (base.founders + base.joiners > 1 || base.clients === 0 || !random.chance(33)) return base;
  const faults = [...base.faults, ...plan(random, SECTOR_FAULTS, 1, base.durationMs)];
  return { ...base, faults: faults.sort((a, b) => a.atMs - b.atMs) };
}

/**
 * A node fails in part among the other faults in a third of the clusters. In a sixth, that happens
 * alone before them, and the other nodes must serve.
 */
function withFaultyLinks(base: Scenario): Scenario {
  const random = new SeededRandom(mix(base.seed, 0x11c5));
  const kind = base.founders < 3 || base.clients === 0 ? -1 : random.below(6);
  if (kind === 0) {
    const later = base.faults.map((one) => ({ ...one, atMs: one.atMs + SERVICE_CHECK_MS }));
    const faults = [...plan(random, CHECKED_LINK_FAULTS, 1, 1000), ...later];
    return { ...base, faults, durationMs: base.durationMs + SERVICE_CHECK_MS };
  }
  const ofLinks = plan(random, LINK_FAULTS, Number(kind === 1 || kind === 2), base.durationMs);
  return { ...base, faults: [...base.faults, ...ofLinks].sort((a, b) => a.atMs - b.atMs) };
}

/** What the flags of the command ask of every seed. */
export interface Kind {
  readonly coded?: true;
  readonly crowded?: true;
  readonly fault?: string;
}

/** A third of all seeds are one machine with several drives, and half have gateway threads. */
export function drawScenario(seed: number, kind: Kind = {}): Scenario {
  const { coded, fault } = kind;
  const isMachine = seed % 3 === 2;
  const draw = coded ? drawCoded : drawFaulty;
  const base = isMachine ? drawCoded(seed, MACHINE_SHAPES, 75) : draw(seed);
  const isCrowded = kind.crowded ?? (!coded && !fault && seed % CROWDED_EVERY === 0);
  const busy = isCrowded ? crowded(base) : visited(fault ? withFault(base, fault) : base);
  const whole = hosted(seed % 4 >= 2 ? threaded(busy) : busy);
  return withFaultyLinks(copied(worn(withReadErrors(whole))));
}

/** The crowded runs that search for mutants. Most need neither a code nor several nodes. */
export function drawCrowded(number: number): Scenario {
  const seed = number * CROWDED_EVERY;
  const base = crowded(seed % 2 === 0 ? drawFaulty(seed) : drawReplicated(seed));
  return seed % 7 === 6 ? threaded(base) : base;
}
