import { assert } from '../common/errors.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { RaftPeer } from '../protocol/peer.js';
import type { PendingChange } from './change.js';
import type { Progress } from './progress.js';
import { combineQuorumIndices, type QuorumIndices, quorumIndices } from './quorum.js';
import { ReadQueue } from './read-queue.js';
import { StallDetector } from './stall-detector.js';

/** Value that a voter contributes to a level; `record` undefined stands for the leader itself. */
export type VoterValue = (record: Progress | undefined, own: number) => number;

type VoterRecords = (Progress | undefined)[];

/** Everything a leader has for one term of office. */
export class LeaderState {
  readonly term: number;
  readonly startedMs: number;
  /** Index of the start-up entry (spec: L-1). */
  readonly startIndex: number;
  ready = false;
  readonly reads = new ReadQueue();
  readonly records = new Map<RaftPeerId, Progress>();
  /** The next look at majority, time-outs and slowness (spec: H-5). */
  tickAtMs: number;
  /** When a metadata entry has to be appended at the latest. */
  metadataDueMs = Number.POSITIVE_INFINITY;
  metadataCommitIndex = -1;
  /** When followers that were not told of the commit index get a heartbeat for it. */
  pushAtMs = Number.POSITIVE_INFINITY;
  /** When a leader that is no voter any more leaves its office (spec: consensus 4.4, H-27). */
  leaveAtMs = Number.POSITIVE_INFINITY;
  /** Somebody else was asked to campaign then. */
  isHandedOver = false;
  /** Somebody was asked to campaign: no lease for the rest of this office. */
  hasSentTimeoutNow = false;
  change: PendingChange | undefined;
  /** Length and end of the last stall of this process that was noticed. */
  stallMs = 0;
  stallEndMs = Number.NEGATIVE_INFINITY;
  /** The own disk, as commits wait for it. */
  readonly flushes: StallDetector;
  wakeWanted = false;
  /** Records of the voters, as the commit rule walks them. */
  #cur: VoterRecords = [];
  #old: VoterRecords | undefined;
  readonly #selfId: RaftPeerId;
  readonly #scratch: number[] = [];
  readonly #oldLevels: QuorumIndices = { min: -1, majority: -1, max: -1 };

  constructor(options: {
    selfId: RaftPeerId;
    term: number;
    startIndex: number;
    startedMs: number;
    tickAtMs: number;
  }) {
    this.#selfId = options.selfId;
    this.term = options.term;
    this.startIndex = options.startIndex;
    this.startedMs = options.startedMs;
    this.tickAtMs = options.tickAtMs;
    this.flushes = new StallDetector(options.startedMs);
  }

  /** The follower's record, while its appender is still the one of this number (spec: H-18). */
  recordOf(peerId: RaftPeerId, epoch: number): Progress | undefined {
    const record = this.records.get(peerId);
    return record?.epoch === epoch ? record : undefined;
  }

  /** Must follow each change of the configuration or of the records (RATIS-1751). */
  useVoters(conf: RaftConfiguration): void {
    const { cur, old } = conf;
    this.#cur = this.#recordsOf(cur.voters);
    this.#old = old === undefined ? undefined : this.#recordsOf(old.voters);
  }

  /**
   * Levels of a value over the voters, jointly when there are two sides; false if nobody votes
   * (spec: consensus 3.10).
   */
  levels(value: VoterValue, own: number, out: QuorumIndices): boolean {
    if (!this.#sideLevels(this.#cur, value, own, out)) return false;
    if (this.#old === undefined || !this.#sideLevels(this.#old, value, own, this.#oldLevels)) {
      return true;
    }
    combineQuorumIndices(out, this.#oldLevels);
    return true;
  }

  #sideLevels(side: VoterRecords, value: VoterValue, own: number, out: QuorumIndices): boolean {
    const scratch = this.#scratch;
    for (let i = 0; i < side.length; i++) scratch[i] = value(side[i], own);
    return quorumIndices(scratch, side.length, out);
  }

  #recordsOf(voters: readonly RaftPeer[]): VoterRecords {
    return voters.map(({ id }) => {
      const record = this.records.get(id);
      assert(id === this.#selfId || record !== undefined, `voter ${id} has no record`);
      return record;
    });
  }
}
