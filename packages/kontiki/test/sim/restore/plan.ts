import { SeededRandom } from '#src/common/seeded-random.js';
import type { RaftOptions } from '#src/config/registry.js';

/** What a seed decides about a restore before it runs. */
export interface RestorePlan {
  readonly servers: number;
  /** How many members get their old copies back: a minority, a majority, or all. */
  readonly restored: number;
  readonly options: RaftOptions;
  readonly fetchesSnapshots: boolean;
  /** Milliseconds of writes: before the copies, after them, and before the others return. */
  readonly writeMs: readonly [number, number, number];
  /** Leaders that are killed in each of those phases, so that either side has the higher term. */
  readonly leaderKills: readonly [number, number, number];
  /** How long one member campaigns alone before each phase, which without pre-vote skips terms. */
  readonly aloneMs: readonly [number, number, number];
  /** The members that keep their disks are killed, and may forget what was committed. */
  readonly endsByKill: boolean;
  /** The members that keep their disks campaign alone before they meet the others. */
  readonly campaignsAlone: boolean;
  /** The restored members elect a leader, which meets the others before it commits anything. */
  readonly meetsUncommitted: boolean;
  readonly networkDelayUs: number;
  readonly lostPerMille: number;
}

const SHORT_LOG = {
  'raft.server.log.segment.size.max': '1KB',
  'raft.server.log.purge.gap': 1,
  'raft.server.log.purge.upto.snapshot.index': true,
  'raft.server.snapshot.auto.trigger.enabled': true,
  'raft.server.snapshot.auto.trigger.threshold': 8,
} as const;

export function drawRestorePlan(seed: number): RestorePlan {
  const random = new SeededRandom(seed);
  const pick = (values: readonly number[]): number => random.pick(values) ?? 0;
  const servers = pick([3, 3, 3, 5]);
  const majority = (servers + 1) / 2;
  const ms = () => pick([0, 100, 400, 1_500]);
  const kills = () => pick([0, 0, 1, 3]);
  // A term that both histories have used gives the fork away at once. In these runs the restored
  // members skip all terms of the others, so that only the committed entries can show it.
  const skipsTerms = random.chance(40);
  const anyCount = pick([majority, majority, majority, majority, servers - 1, 1, servers]);
  return {
    servers,
    restored: skipsTerms ? majority : anyCount,
    options: {
      'raft.server.rpc.timeout.min': 150,
      'raft.server.rpc.timeout.max': 300,
      'raft.server.leaderelection.leader.step-down.wait-time': 600,
      'raft.server.log.preallocated.size': '0',
      'raft.server.leaderelection.pre-vote': !skipsTerms && random.chance(50),
      'raft.server.log.log-metadata.enabled': random.chance(skipsTerms ? 25 : 60),
      'raft.server.log.appender.buffer.element-limit': pick([1, 3, 0]),
      ...(random.chance(skipsTerms ? 25 : 60) && SHORT_LOG),
    },
    fetchesSnapshots: random.chance(30),
    writeMs: [ms(), ms() + (skipsTerms ? 100 : 0), ms()],
    leaderKills: [kills(), kills(), kills()],
    aloneMs: skipsTerms ? [0, 0, 6_000] : [0, pick([0, 3_000]), pick([0, 0, 1_000, 6_000])],
    endsByKill: random.chance(skipsTerms ? 15 : 45),
    campaignsAlone: random.chance(40),
    meetsUncommitted: random.chance(skipsTerms ? 50 : 15),
    networkDelayUs: pick([100, 1_000, 10_000]),
    lostPerMille: pick([0, 2, 20]),
  };
}
