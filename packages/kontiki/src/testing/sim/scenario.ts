import { InvalidArgumentError } from '../../common/errors.js';
import { mix, SeededRandom } from '../../common/seeded-random.js';
import { RaftProperties } from '../../config/raft-properties.js';
import type { RaftOptions } from '../../config/registry.js';
import { CLIENT_WAYS, type ClientHabits, type ClientWay } from './clients/sim-client.js';
import type { DiskSpeed } from './disk/sim-disk.js';
import { FAULTS, type PlannedFault } from './faults/index.js';
import { MISTAKES } from './faults/mistakes.js';
import { MOVE_FAULTS } from './faults/move-faults.js';
import { NETWORK_FAULTS } from './faults/network-faults.js';
import { TIMED_FAULTS } from './faults/timed-faults.js';
import type { ClockFault } from './time/sim-process.js';

/** Plain data that, together with the code, fully determines a simulation. */
export interface Scenario {
  readonly seed: number;
  /** The number of initial members. */
  readonly servers: number;
  /** The number of extra servers that wait to be added. */
  readonly spares?: number;
  readonly clients: number;
  readonly habits: ClientHabits;
  /** Server settings. */
  readonly options: RaftOptions;
  /** The clock error of each server. Default: accurate clocks. */
  readonly clocks?: readonly ClockFault[];
  readonly networkDelayUs: readonly [number, number];
  /** The number of messages per 1,000 that arrive only after a retransmission. Default: 0. */
  readonly lostPerMille?: number;
  readonly diskSpeed: DiskSpeed;
  /** Whether the state machine also stores writes as state machine data. */
  readonly hasDataBesideLog?: boolean;
  /** Whether state machines fetch snapshots themselves when the leader notifies them. */
  readonly fetchesSnapshots?: boolean;
  /** Clients send half of their writes as data streams. No seed draws it. */
  readonly dataStreams?: boolean;
  readonly faults: readonly PlannedFault[];
  /** The number of events after which all faults end and the group must recover. */
  readonly events: number;
  /** How long to run without requests afterwards, to check that servers are idle. Default: 0. */
  readonly idleMs?: number;
}

/** Throws InvalidArgumentError if a scenario, such as a hand-written one, is invalid. */
export function checkScenario(scenario: Scenario): void {
  const { seed, servers, clients, events, faults, options } = scenario ?? {};
  for (const [name, value, least] of [
    ['seed', seed, 0],
    ['servers', servers, 1],
    ['clients', clients, 1],
    ['events', events, 1],
  ] as const) {
    if (Number.isSafeInteger(value) && value >= least) continue;
    throw new InvalidArgumentError(`${name} is ${value}, not a whole number of at least ${least}`);
  }
  const fault = faults.find(({ kind }) => !Object.hasOwn(FAULTS, kind));
  if (fault !== undefined) throw new InvalidArgumentError(`there is no fault ${fault.kind}`);
  const [unknown] = RaftProperties.from(options).unknownKeys();
  if (unknown !== undefined) throw new InvalidArgumentError(`there is no setting ${unknown.key}`);
}

/** The time span for which faults are planned; most runs end sooner. */
const PLANNED_MS = 120_000;

/** Longer than any request timeout, so anything still waiting afterwards has leaked. */
const IDLE_MS = 15_000;

/** The number of fault kinds in runs that use only a few. */
const FEW_KINDS = 4;
/** The approximate number of faults active at once. */
const AT_ONCE = 3;
/** The latest time of the first fault, since a run with busy clients may end within a second. */
const SOON_MS = 200;
/** Bursts of faults: the gap after the previous fault, and the duration, in milliseconds. */
const BURST_MS = 20;

/** Faults that some runs have in addition to the others, one at a time. */
interface FaultSeries {
  readonly names: readonly string[];
  /** The share of runs that have the series. */
  readonly percent: number;
  /** The maximum duration of a fault. */
  readonly forMs: number;
  /** The maximum time before the first fault, and between two faults. */
  readonly gapMs: number;
}

/** The position of a series seeds its random generator, so new ones go at the end. */
const SERIES: readonly FaultSeries[] = [
  { names: Object.keys(MISTAKES), percent: 30, forMs: 1_500, gapMs: 1_500 },
  // A timed fault spends most of its duration waiting, and so needs hardly a gap.
  { names: Object.keys(TIMED_FAULTS), percent: 15, forMs: 1_000, gapMs: 100 },
  { names: Object.keys(MOVE_FAULTS), percent: 15, forMs: 1, gapMs: 200 },
];

/** Reads served from the current state, which may include unacknowledged writes. */
const SEES_UNACKNOWLEDGED: readonly ClientWay[] = ['stale', 'nonLinearizable'];

/** Limits from which each run draws a subset. */
const LIMITS: readonly (readonly [string, readonly (string | number | boolean)[]])[] = [
  ['raft.server.log.segment.size.max', ['4KB', '16KB', '1MB']],
  ['raft.server.log.preallocated.size', ['0', '4KB']],
  ['raft.server.log.segment.cache.num.max', [2, 6]],
  ['raft.server.log.purge.gap', [1, 64]],
  ['raft.server.snapshot.auto.trigger.threshold', [8, 40, 200]],
  ['raft.server.snapshot.retention.file.num', [1, 2]],
  ['raft.server.log.purge.upto.snapshot.index', [true, false]],
  ['raft.server.log.appender.buffer.element-limit', [1, 3, 0]],
  ['raft.grpc.server.leader.outstanding.appends.max', [1, 2, 8, 128]],
  ['raft.server.log.append-entries.compose.enabled', [true, false]],
  ['raft.server.read.leader.lease.enabled', [true]],
  ['raft.server.read.read-index.type', ['COMMIT_INDEX', 'APPLIED_INDEX', 'REPLIED_INDEX']],
  ['raft.server.write.element-limit', [2, 16, 4096]],
  ['raft.grpc.server.heartbeat.channel', [true, false]],
  // A lease as long as the leader stickiness that it relies on leaves no margin to hide a bug.
  ['raft.server.read.leader.lease.timeout.ratio', [1]],
];

/** Rarely changed settings, of which each run draws only a few. */
const RARE_LIMITS: typeof LIMITS = [
  ['raft.server.leaderelection.pre-vote', [false]],
  ['raft.server.leaderelection.member.majority-add', [true]],
  ['raft.server.log.async-flush.enabled', [true]],
  ['raft.server.log.log-metadata.enabled', [false]],
  ['raft.server.log.queue.element-limit', [1, 4]],
  ['raft.server.log.segment.cache.size.max', ['1KB']],
  ['raft.server.log.purge.preservation.log.num', [10]],
  ['raft.server.log.appender.wait-time.min', [5]],
  ['raft.server.log.statemachine.data.sync', [false]],
  ['raft.server.log.statemachine.data.caching.enabled', [true]],
  ['raft.server.log.appender.snapshot.chunk.size.max', ['32']],
  ['raft.server.notification.no-leader.timeout', [500]],
  ['raft.server.snapshot.trigger-when-stop.enabled', [false]],
  ['raft.server.staging.timeout', [400]],
  ['raft.server.staging.catchup.gap', [1]],
  ['raft.server.storage.free-space.min', ['1MB']],
  ['raft.server.write.follower.gap.ratio.max', [0.5]],
  ['raft.server.log.force.sync.num', [1]],
  ['raft.server.read.timeout', [2_000]],
  ['raft.server.rpc.request.timeout', [400]],
  ['raft.server.rpc.slowness.timeout', [500]],
  ['raft.server.watch.timeout', [2_000]],
];

/** Client settings: the minimum number of permits, and others that are rarely changed. */
const CLIENT_LIMITS: typeof LIMITS = [
  ['raft.client.async.outstanding-requests.max', [2, 3]],
  ['raft.client.async.experimental.send-dummy-request', [false]],
  ['raft.client.rpc.request.timeout', [500]],
];

/** Includes each limit with a probability of `percent` percent. */
function drawLimits(random: SeededRandom, limits: typeof LIMITS, percent: number) {
  const drawn: Record<string, string | number | boolean> = {};
  for (const [key, values] of limits) {
    const value = random.pick(values);
    if (random.chance(percent) && value !== undefined) drawn[key] = value;
  }
  return drawn;
}

/** A short retry cache expiry is safe only with clients that time out long before it. */
const SHORT_TIMEOUT_MS = 300;
const SHORT_RETRY_CACHE = { 'raft.server.retrycache.expirytime': '2s' };

/** Purges the log early, so that followers that were down need a snapshot. */
const SHORT_LOG = {
  'raft.server.log.segment.size.max': '4KB',
  'raft.server.log.purge.gap': 1,
  'raft.server.log.purge.upto.snapshot.index': true,
  'raft.server.snapshot.auto.trigger.enabled': true,
  'raft.server.snapshot.auto.trigger.threshold': 8,
} as const;

/**
 * Draws the scenario of a seed: a random subset of all faults, limits and client behaviours. Throws
 * InvalidArgumentError if the seed is not an integer.
 */
export function drawScenario(seed: number, events = 5_000): Scenario {
  if (!Number.isSafeInteger(seed)) throw new InvalidArgumentError(`${seed} is no seed`);
  const random = new SeededRandom(seed);
  const servers = random.pick([3, 3, 3, 5]) ?? 3;
  const drawn = random.shuffle(CLIENT_WAYS).slice(0, 1 + random.below(CLIENT_WAYS.length));
  const options: Record<string, string | number | boolean> = {
    'raft.server.rpc.timeout.min': 150,
    // An isolated leader either steps down soon, or stays while the others elect a successor.
    'raft.server.rpc.timeout.max': random.pick([200, 300, 600]) ?? 300,
    'raft.server.leaderelection.leader.step-down.wait-time': 600,
    'raft.server.snapshot.auto.trigger.enabled': random.chance(70),
  };
  Object.assign(options, drawLimits(random, LIMITS, 50), drawLimits(random, RARE_LIMITS, 10));
  if (random.chance(30)) Object.assign(options, SHORT_LOG);
  const spares = random.pick([0, 0, 1, 2]) ?? 0;
  // With this setting, linearizable reads miss applied but unacknowledged writes that other reads
  // see.
  const isHiding = options['raft.server.read.read-index.type'] === 'REPLIED_INDEX';
  const ways = isHiding ? drawn.filter((way) => !SEES_UNACKNOWLEDGED.includes(way)) : drawn;
  if (ways.length === 0) ways.push('ordered');
  const patienceMs = random.pick([undefined, undefined, SHORT_TIMEOUT_MS, 2_000]);
  const syncUs = random.pick([100, 1_000, 10_000]) ?? 100;
  const delayUs = random.pick([100, 1_000, 10_000]) ?? 100;
  const scenario: Scenario = {
    seed,
    servers,
    spares,
    clocks: Array.from({ length: servers + spares }, () => drawClock(random)),
    clients: 1 + random.below(4),
    habits: {
      pauseMs: random.pick([20, 100, 400]) ?? 100,
      depth: 1 + random.below(3),
      ways,
      options: drawLimits(random, CLIENT_LIMITS, 15),
      ...(patienceMs !== undefined && { patienceMs }),
    },
    options,
    networkDelayUs: [50, 50 + delayUs],
    lostPerMille: random.pick([0, 2, 20]) ?? 0,
    diskSpeed: { accessUs: [5, 50], syncUs: [50, syncUs] },
    faults: drawFaults(random, servers + spares),
    // Otherwise a crash leaves records without their data, which a leader cannot send.
    hasDataBesideLog:
      random.chance(20) && options['raft.server.log.statemachine.data.sync'] !== false,
    fetchesSnapshots: random.chance(15),
    idleMs: random.chance(10) ? IDLE_MS : 0,
    events,
  };
  const isShort =
    patienceMs === SHORT_TIMEOUT_MS && hasBoundedDelays(scenario) && random.chance(50);
  const added = SERIES.flatMap((series, i) => drawSeries(series, mix(seed, 1 + i), servers));
  return {
    ...scenario,
    options: isShort ? { ...options, ...SHORT_RETRY_CACHE } : options,
    faults: [...scenario.faults, ...added].sort((a, b) => a.atMs - b.atMs),
  };
}

/** Uses a separate random generator, so that the rest of a seed's scenario is unaffected. */
function drawSeries(series: FaultSeries, seed: number, servers: number): PlannedFault[] {
  const { names, percent, gapMs } = series;
  const random = new SeededRandom(seed);
  if (!random.chance(percent)) return [];
  const kinds = random.shuffle(names).slice(0, 1 + random.below(names.length));
  const faults: PlannedFault[] = [];
  for (let atMs = random.below(gapMs); atMs < PLANNED_MS; ) {
    const forMs = 1 + random.below(series.forMs);
    const target = random.chance(25) ? 'leader' : random.below(servers);
    const kind = random.pick(kinds) ?? 'kill';
    faults.push({ atMs, kind, target, forMs, choice: random.nextUint32() });
    atMs += forMs + 1 + random.below(gapMs);
  }
  return faults;
}

/** Whether no message can be so late that its request has expired from the retry cache. */
function hasBoundedDelays({ lostPerMille, faults }: Scenario): boolean {
  const isLate = ({ kind }: PlannedFault) =>
    kind === 'freeze' || Object.hasOwn(NETWORK_FAULTS, kind);
  return lostPerMille === 0 && !faults.some(isLate);
}

/** Draws a drift within the tolerance of real crystals, and an arbitrary offset. */
function drawClock(random: SeededRandom): ClockFault {
  return { offsetUs: random.below(1_000_000_000), driftPpm: random.below(400) - 200 };
}

function drawFaults(random: SeededRandom, servers: number): PlannedFault[] {
  const ofSeries = SERIES.flatMap((series) => series.names);
  const names = Object.keys(FAULTS).filter((name) => !ofSeries.includes(name));
  // With few kinds, each fault occurs often and at many points of the same run.
  const most = random.pick([FEW_KINDS, names.length]) ?? names.length;
  const kinds = random.shuffle(names).slice(0, 1 + random.below(most));
  const gapMs = random.pick([100, 300, 600, 1_000]) ?? 300;
  // With too many concurrent faults a group makes no progress, and so exposes no bugs.
  const lastsMs = Math.min(random.pick([100, 600, 2_000]) ?? 600, AT_ONCE * gapMs);
  const burstPercent = random.pick([0, 40, 70]) ?? 0;
  const faults: PlannedFault[] = [];
  let target: PlannedFault['target'] = 'leader';
  for (let atMs = random.below(gapMs); atMs < PLANNED_MS; ) {
    const isBurst = random.chance(burstPercent);
    // Hits a server that has just come back again, before it has recovered.
    const isSame = isBurst && random.chance(50);
    if (!isSame) target = random.chance(50) ? 'leader' : random.below(servers);
    faults.push({
      atMs: faults.length === 0 ? Math.min(atMs, SOON_MS) : atMs,
      kind: random.pick(kinds) ?? 'kill',
      target,
      forMs: 1 + random.below(isBurst && random.chance(50) ? BURST_MS : lastsMs),
      choice: random.nextUint32(),
    });
    atMs += 1 + random.below(isBurst ? BURST_MS : 2 * gapMs);
  }
  return faults;
}
