import type { Random } from '../../common/runtime.js';
import type { EngineConfig } from '../config.js';

/**
 * The defaults of the specification (spec: consensus 9), with this project's own where they differ.
 */
export const TEST_CONFIG: EngineConfig = {
  rpcTimeoutMinMs: 150,
  heartbeatSlackMs: 0,
  rpcTimeoutMaxMs: 300,
  firstElectionTimeoutMinMs: 150,
  firstElectionTimeoutMaxMs: 300,
  rpcRequestTimeoutMs: 3000,
  rpcSlownessTimeoutMs: 60_000,
  stepDownWaitTimeMs: 10_000,
  preVote: true,
  noLeaderTimeoutMs: 60_000,
  sleepDeviationThresholdMs: 300,
  logMetadataEnabled: true,
  composeEnabled: false,
  outstandingAppendsMax: 8,
  appenderWaitTimeMinMs: 0,
  appenderRetryPauses: [
    [1, 10],
    [1000, 20],
    [5000, 1000],
  ],
  followerGapRatioMax: -1,
  writeElementLimit: 4096,
  readTimeoutMs: 10_000,
  leaderLeaseEnabled: false,
  leaderLeaseTimeoutRatio: 0.9,
  readHeartbeatCheckEnabled: true,
  stagingTimeoutMs: 900,
  stallTimeoutMs: 20_000,
  stagingLoadTimeoutMs: 300_000,
  stagingCatchupGap: 1000,
  memberMajorityAdd: false,
};

/** Always draws the same point of a range, so that a script controls when a timer fires. */
export class FixedRandom implements Random {
  /** 0 draws the least value of a range, just below 1 the greatest. */
  point = 0;

  nextUint32(): number {
    return Math.floor(this.point * 0xffff_ffff);
  }

  bytes(count: number): Uint8Array {
    return new Uint8Array(count);
  }
}
