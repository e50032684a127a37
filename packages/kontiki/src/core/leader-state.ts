import { assert } from '../common/errors.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { RaftPeer } from '../protocol/peer.js';
import type { PendingChange } from './change.js';
import type { Progress } from './progress.js';
import { combineQuorumIndices, type QuorumIndices, quorumIndices } from './quorum.js';
import { Race } from './race.js';
import { ReadQueue } from './read-queue.js';
import { StallDetector } from './stall-detector.js';

/** The value that a voter contributes to a quorum; an undefined `record` stands for the leader. */
export type VoterValue = (record: Progress | undefined, own: number) => number;

type VoterRecords = (Progress | undefined)[];

/** The state of a leader during one term. */
export class LeaderState {
  readonly term: number;
  readonly startedMs: number;
  /** Index of the leader's no-op entry (spec: L-1). */
  readonly startIndex: number;
  ready = false;
  readonly reads = new ReadQueue();
  readonly records = new Map<RaftPeerId, Progress>();
  /** Time of the next check of quorum, timeouts and slow followers (spec: H-5). */
  tickAtMs: number;
  /** When a metadata entry has to be appended at the latest. */
  metadataDueMs = Number.POSITIVE_INFINITY;
  metadataCommitIndex = -1;
  /** When followers that lack the commit index get a heartbeat for it. */
  pushAtMs = Number.POSITIVE_INFINITY;
  /** When the commit index last rose, and how often in a row it has done so quickly. */
  committedAtMs = Number.NEGATIVE_INFINITY;
  quickCommits = 0;
  /** When a leader that is no longer a voter steps down (spec: consensus 4.4, H-27). */
  leaveAtMs = Number.POSITIVE_INFINITY;
  /** That leader has sent TimeoutNow to a successor. */
  isHandedOver = false;
  /** TimeoutNow was sent, so there is no lease for the rest of this term. */
  hasSentTimeoutNow = false;
  change: PendingChange | undefined;
  /** The greatest possible length, and the end, of the last detected pause of this process. */
  stallMs = 0;
  stallEndMs = Number.NEGATIVE_INFINITY;
  /** These three detect that the leader holds up its group; see `own-progress.ts`. */
  readonly flushes = new Race();
  readonly applies = new Race();
  readonly writes: StallDetector;
  wakeWanted = false;
  /** The progress of the voters, in the form that the quorum computation reads. */
  #cur: VoterRecords = [];
  #old: VoterRecords | undefined;
  readonly #selfId: RaftPeerId;
  readonly #scratch: number[] = [];
  readonly #oldQuorum: QuorumIndices = { min: -1, majority: -1, max: -1 };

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
    this.writes = new StallDetector(options.startedMs);
  }

  /** The follower's progress, if its appender still has this epoch (spec: H-18). */
  recordOf(peerId: RaftPeerId, epoch: number): Progress | undefined {
    const record = this.records.get(peerId);
    return record?.epoch === epoch ? record : undefined;
  }

  /** Must be called after each change of the configuration or of `records` (RATIS-1751). */
  useVoters(conf: RaftConfiguration): void {
    const { cur, old } = conf;
    this.#cur = this.#recordsOf(cur.voters);
    this.#old = old === undefined ? undefined : this.#recordsOf(old.voters);
  }

  /**
   * Computes the minimum, majority and maximum of a value over the voters, jointly during a change.
   * False when there are no voters (spec: consensus 3.10).
   */
  quorumOf(value: VoterValue, own: number, out: QuorumIndices): boolean {
    if (!this.#quorumOfSide(this.#cur, value, own, out)) return false;
    if (this.#old === undefined || !this.#quorumOfSide(this.#old, value, own, this.#oldQuorum)) {
      return true;
    }
    combineQuorumIndices(out, this.#oldQuorum);
    return true;
  }

  #quorumOfSide(side: VoterRecords, value: VoterValue, own: number, out: QuorumIndices): boolean {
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
