import type { RaftPeerId } from '../../protocol/ids.js';
import type {
  FollowerOutcomes,
  LeaderOutcomes,
  OutcomeDifference,
} from '../../protocol/member-report.js';
import { NO_OUTCOME, type OutcomeLog } from './outcome-log.js';
import type { OutcomeVote, OutcomeVotes } from './verdict.js';

/** A follower gets new outcomes this often, so that they add little to the cost of a write. */
const PAUSE_MS = 20;
/** For this long after a follower has served a read, it gets each outcome with the next request. */
const READER_MS = 10_000;
const BATCH_MAX = 16_384;
/** A batch ends this many entries after the last one that the follower is known to have applied. */
const AHEAD_MAX = 4096;
/** After this long, members that differ are called disputed although some have not answered. */
const ANSWER_MS = 3000;

/** Stands for the report of a release up to 0.4.0, which needs no hashes. */
const COMPARES_NOTHING: FollowerOutcomes = {
  nextIndex: Number.MAX_SAFE_INTEGER,
  differs: false,
  hasLed: false,
  answers: [],
};

interface Follower {
  report: FollowerOutcomes | undefined;
  /** Whether the follower knew the latest verdict when it sent `report`. */
  isCurrent: boolean;
  appliedIndex: number;
  readAtMs: number;
  batch: LeaderOutcomes | undefined;
  batchAtMs: number;
  /** The end of the leader's outcomes when `batch` was made. */
  batchNextIndex: number;
}

/**
 * Compares outcomes during one leadership. The leader sends its hashes, and each follower compares
 * them with its own. If a follower differs at an entry, the leader asks all for their hash of it.
 */
export class OutcomeRounds {
  readonly #selfId: RaftPeerId;
  readonly #log: OutcomeLog;
  readonly #recheckIndex: number;
  readonly #followers = new Map<RaftPeerId, Follower>();
  /** The entries at which a follower differs, with the time since which it does. */
  #asked = new Map<number, number>();
  #askedIndices: number[] = [];

  constructor(selfId: RaftPeerId, log: OutcomeLog, recheckIndex: number) {
    this.#selfId = selfId;
    this.#log = log;
    this.#recheckIndex = recheckIndex;
  }

  /** Returns the same batch object for as long as the follower needs no other. */
  batchFor(peerId: RaftPeerId, nowMs: number): LeaderOutcomes {
    const follower = this.#followerOf(peerId);
    const { batch, report } = follower;
    const log = this.#log;
    const firstIndex = Math.max(report?.nextIndex ?? log.nextIndex, log.firstIndex);
    if (batch?.askedIndices === this.#askedIndices) {
      const isReading = nowMs - follower.readAtMs < READER_MS;
      const isNew = follower.batchNextIndex !== log.nextIndex || batch.firstIndex !== firstIndex;
      const isDue = nowMs - follower.batchAtMs >= PAUSE_MS || (isReading && isNew);
      // A follower answers only a new report, so it gets one until it has compared all.
      const isDone = report !== undefined && (report.differs || firstIndex >= log.nextIndex);
      if (isDone || !isDue) return batch;
    }
    const end = Math.min(log.nextIndex, follower.appliedIndex + AHEAD_MAX);
    const count = Math.max(0, Math.min(end - firstIndex, report?.differs ? 1 : BATCH_MAX));
    follower.batchAtMs = nowMs;
    follower.batchNextIndex = log.nextIndex;
    follower.batch = {
      oldestIndex: log.firstIndex,
      recheckIndex: this.#recheckIndex,
      firstIndex,
      hashes: log.bytesFrom(firstIndex, count),
      askedIndices: this.#askedIndices,
    };
    return follower.batch;
  }

  /** A read at this follower waits until it has compared the entries that it reads. */
  onRead(peerId: RaftPeerId, nowMs: number): void {
    this.#followerOf(peerId).readAtMs = nowMs;
  }

  fromFollower(
    peerId: RaftPeerId,
    report: FollowerOutcomes | undefined,
    appliedIndex: number,
    isCurrent: boolean,
  ): void {
    const follower = this.#followerOf(peerId);
    follower.report = report ?? COMPARES_NOTHING;
    follower.appliedIndex = appliedIndex;
    follower.isCurrent = isCurrent;
  }

  /** A member that the new verdict clears may still have reported the difference. */
  onDigestVerdict(): void {
    for (const follower of this.#followers.values()) follower.isCurrent = false;
  }

  /** What the members have answered for each entry at which one that is not `outvoted` differs. */
  votes(outvoted: readonly RaftPeerId[], nowMs: number): OutcomeVotes[] {
    const asked = new Map<number, number>();
    for (const [id, { report, isCurrent }] of this.#followers) {
      if (report?.differs !== true || !isCurrent || outvoted.includes(id)) continue;
      asked.set(report.nextIndex, this.#asked.get(report.nextIndex) ?? nowMs);
    }
    this.#asked = asked;
    if (`${[...asked.keys()]}` !== `${this.#askedIndices}`) this.#askedIndices = [...asked.keys()];
    return [...asked].map(([index, sinceMs]) => ({
      index,
      votes: this.#votesAt(index),
      isLate: nowMs - sinceMs >= ANSWER_MS,
    }));
  }

  /**
   * The `outvoted` members that were leading when their outcomes began to differ. A digest can
   * outvote such a member before the others have answered, and then no vote would record that.
   */
  *ofOutvotedLeaders(outvoted: readonly RaftPeerId[]): Generator<OutcomeDifference, void> {
    for (const [id, { report, isCurrent }] of this.#followers) {
      if (report?.differs !== true) continue;
      const index = report.nextIndex;
      if (outvoted.includes(id)) {
        if (isCurrent && report.hasLed) yield { memberId: id, index, hasLed: true };
      } else if (outvoted.includes(this.#selfId)) {
        yield { memberId: this.#selfId, index, hasLed: true };
      }
    }
  }

  #votesAt(index: number): OutcomeVote[] {
    const votes = [{ memberId: this.#selfId, hash: this.#log.at(index), hasLed: true }];
    for (const [memberId, { report, isCurrent }] of this.#followers) {
      const answer = report?.answers.find((one) => one.index === index);
      if (answer !== undefined && isCurrent)
        votes.push({ memberId, hash: answer.hash, hasLed: report?.hasLed === true });
    }
    return votes.filter(({ hash }) => hash !== NO_OUTCOME);
  }

  #followerOf(peerId: RaftPeerId): Follower {
    const follower = this.#followers.get(peerId) ?? {
      report: undefined,
      isCurrent: false,
      appliedIndex: -1,
      readAtMs: Number.NEGATIVE_INFINITY,
      batch: undefined,
      batchAtMs: 0,
      batchNextIndex: 0,
    };
    this.#followers.set(peerId, follower);
    return follower;
  }
}
