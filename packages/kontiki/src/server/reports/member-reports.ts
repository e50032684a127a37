import { messageOf } from '../../common/errors.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import type { RaftEngine } from '../../core/types.js';
import { decodeMemberReport, encodeMemberReport } from '../../proto/convert/member-report.js';
import type { AppendEntriesReplyMessage } from '../../proto/wire/types.js';
import { allPeers } from '../../protocol/configuration.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { LeaderOutcomes, MemberReport } from '../../protocol/member-report.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { type Outcomes, outcomesOf } from '../../statemachine/outcomes.js';
import type { StateMachine, StateMachineServer } from '../../statemachine/types.js';
import type { StateReplacement } from '../snapshot/receive/state-replacement.js';
import {
  AnnouncedSilence,
  type AnnouncedSilenceDependencies,
  SILENCE_MAX_MS,
} from './announced-silence.js';
import { DigestRounds, type DigestRoundsDependencies, type Heard } from './digest-rounds.js';
import { KnownMembers, type KnownMembersDependencies } from './known-members.js';
import { OutcomeRounds } from './outcome-rounds.js';
import { type DigestUpdater, OwnDigest, type OwnDigestDependencies } from './own-digest.js';
import { OwnOutcomes } from './own-outcomes.js';
import { NO_REQUEST, OwnStanding, type OwnStandingDependencies } from './own-standing.js';
import { isLaterVerdict } from './verdict.js';

const ROUNDS_INTERVAL_MS = 200;
const HAND_OVER_PAUSE_MS = 30_000;
/** A member that is down with a full disk holds back no write for longer. */
const SHORT_REPORT_MS = 10_000;
/** Any other report on space must outlast a pause of the leader. */
const SPACE_REPORT_MS = SILENCE_MAX_MS + SHORT_REPORT_MS;

/** What `MemberReports` uses of its division. */
export type MemberReportsDependencies = KnownMembersDependencies &
  OwnDigestDependencies &
  OwnStandingDependencies &
  AnnouncedSilenceDependencies &
  DigestRoundsDependencies & { readonly engine: Pick<RaftEngine, 'currentTerm' | 'leaderCheck'> };

export interface MemberReportsHooks {
  readonly updater: DigestUpdater;
  readonly replacement: Pick<StateReplacement, 'count' | 'request' | 'wantedEntries'>;
  /** Sends the leader's current state to a follower. */
  sendState(peerId: RaftPeerId): void;
}

interface Leadership {
  readonly term: number;
  readonly rounds: DigestRounds;
  readonly outcomes: OutcomeRounds | undefined;
  readonly heard: Map<RaftPeerId, Heard>;
  readonly encoded: Map<RaftPeerId, Encoded>;
}

/** The leader's report to one follower in bytes, and what it was made of. */
interface Encoded {
  readonly report: MemberReport;
  readonly bytes: Uint8Array;
}

/** A group whose state machine has nothing to report sends no reports. */
export function hasReports({ codeInfo, digestApi }: StateMachine): boolean {
  return codeInfo !== undefined || digestApi !== undefined;
}

/**
 * Exchanges reports on code and state. The leader adds its own to an append request when it has
 * changed, and once a second. The follower adds its own to the reply. Each report is complete, so a
 * lost one does no harm.
 */
export class MemberReports {
  readonly known: KnownMembers;
  readonly silence: AnnouncedSilence;
  readonly #deps: MemberReportsDependencies;
  readonly #hooks: MemberReportsHooks;
  readonly #digest: OwnDigest;
  readonly #warnings: SparseWarnings;
  #leading: Leadership | undefined;
  /** Set if the state machine says what the outcomes of its commands are. */
  readonly #own:
    | { readonly source: Outcomes; readonly outcomes: OwnOutcomes; readonly standing: OwnStanding }
    | undefined;
  /** The entry after which this member took its latest digest. */
  #roundIndex = -1;
  #roundsAtMs = 0;
  #handOverAtMs = Number.NEGATIVE_INFINITY;
  /** How often the state had been replaced when this member joined its latest round. */
  #comparedReplacements = 0;
  #isClosed = false;

  constructor(
    deps: MemberReportsDependencies,
    hooks: MemberReportsHooks,
    stored: MemberReport | undefined,
  ) {
    this.#deps = deps;
    this.#hooks = hooks;
    this.known = new KnownMembers(deps, stored);
    this.#digest = new OwnDigest(deps, hooks.updater);
    this.#warnings = new SparseWarnings(deps.logger, deps.runtime.clock);
    this.silence = new AnnouncedSilence(deps);
    const source = outcomesOf(deps.stateMachine);
    if (source === undefined) return;
    const outcomes = new OwnOutcomes(hooks.updater.appliedIndex);
    const parts = { known: this.known, outcomes, replacement: hooks.replacement };
    const standing = new OwnStanding(deps, { ...parts, coversChanges: source.coversChanges });
    this.#own = { source, outcomes, standing };
  }

  /** Why this member serves no client; undefined if it does. */
  get refusal(): string | undefined {
    return this.#own?.standing.refusal;
  }

  /** The last applied entry that a read may see: a follower must have compared its outcome. */
  get comparedIndex(): number {
    const { appliedIndex } = this.#hooks.updater;
    const outcomes = this.#own?.outcomes;
    if (outcomes?.isComparedIn(this.#deps.engine.currentTerm) !== true) return appliedIndex;
    // A member that refuses reads does not let them wait first.
    if (this.refusal !== undefined) return appliedIndex;
    return Math.min(appliedIndex, outcomes.nextIndex - 1);
  }

  /** On the leader: what the followers have lately reported of their disks. */
  spaceOfPeers(): ReturnType<NonNullable<StateMachineServer['spaceOfPeers']>> {
    const heard = this.#leading?.heard;
    const newestMs = Math.max(...[...(heard?.values() ?? [])].map(({ atMs }) => atMs));
    const blockedSinceMs = this.silence.excusesPause ? this.silence.beganAtMs : newestMs;
    return allPeers(this.#deps.engine.configuration).flatMap(({ id }) => {
      const { report, atMs = 0 } = heard?.get(id) ?? {};
      const { isShortOfSpace: isShort = false, room } = report ?? {};
      const isRecent = this.#deps.nowMs() - atMs < (isShort ? SHORT_REPORT_MS : SPACE_REPORT_MS);
      // A member that is silent while another one reports has stopped, unless work blocks it.
      const hasStopped = Math.min(newestMs, blockedSinceMs) - atMs >= SHORT_REPORT_MS;
      if (room === undefined || !isRecent || hasStopped) return [];
      return { id, isShort, roomBytes: room.bytes, roomIndex: room.index };
    });
  }

  /** The state machine has applied the command at `index`. */
  applied(index: number): void {
    this.#own?.outcomes.log.record(index, this.#own.source.lastHash);
  }

  /** A leader's snapshot of the entry `index` has replaced the state. */
  installed(index: number): void {
    this.#own?.outcomes.settleBefore(index + 1);
  }

  /** A follower has asked this leader for a read index. */
  readsAt(peerId: RaftPeerId): void {
    if (this.#own === undefined || this.#deps.engine.role !== RaftPeerRole.LEADER) return;
    this.#leadership.outcomes?.onRead(peerId, this.#deps.nowMs());
  }

  /** See `OwnStanding.choose`. */
  chooseOwnState(): boolean {
    return this.#own?.standing.choose() === true;
  }

  /** The leader's report. It is the same array for as long as it has not changed. */
  forFollower(peerId: RaftPeerId): Uint8Array {
    const { codes, verdict } = this.known;
    const { heard, rounds, outcomes, encoded } = this.#leadership;
    const leaderOutcomes: LeaderOutcomes | undefined = outcomes?.batchFor(
      peerId,
      this.#deps.nowMs(),
    );
    const hasCodes = (heard.get(peerId)?.report.codesHash ?? codes.hash) !== codes.hash;
    const silenceSerial = this.silence.serial;
    const last = encoded.get(peerId);
    const isSame =
      last?.report.codesHash === codes.hash &&
      last.report.codes.length > 0 === hasCodes &&
      last.report.verdict === verdict &&
      last.report.round === rounds.open &&
      last.report.leaderOutcomes === leaderOutcomes &&
      last.report.silenceSerial === silenceSerial;
    if (isSame) return last.bytes;
    const report = {
      codesHash: codes.hash,
      codes: hasCodes ? codes.entries : [],
      verdict,
      round: rounds.open,
      leaderOutcomes,
      silenceSerial,
    };
    const bytes = encodeMemberReport(report);
    encoded.set(peerId, { report, bytes });
    return bytes;
  }

  /** Takes the report of this member's leader, and returns the one for the reply. */
  fromLeader(leaderId: RaftPeerId, bytes: Uint8Array): Uint8Array | undefined {
    const wasNamed = this.#isNamed;
    const report = this.#take(leaderId, bytes);
    if (report === undefined) return undefined;
    const own = this.#own;
    // Its digest has agreed, so the differences before that no longer count.
    if (wasNamed && !this.#isNamed) own?.outcomes.settleBefore(this.#roundIndex + 1);
    own?.standing.heardGroup();
    this.silence.fromLeader(report.silenceSerial ?? 0);
    const { count, wantedEntries } = this.#hooks.replacement;
    if (report.round !== undefined && this.#digest.join(report.round)) {
      this.#comparedReplacements = count;
      this.#roundIndex = report.round.index;
    }
    const { codes, verdict } = this.known;
    const isUncompared = own?.standing.isInherited === true && this.#roundIndex < 0;
    return encodeMemberReport({
      codesHash: codes.hash,
      codes: report.codesHash === codes.hash ? [] : codes.entries,
      verdict,
      digest: this.#digest.reply,
      canDigest: this.#digest.isReady,
      urgesRound: wantedEntries === 0 && (count > this.#comparedReplacements || isUncompared),
      wantedEntries,
      isShortOfSpace: this.#deps.stateMachine.durableApi?.isShortOfSpace === true,
      room: this.#deps.stateMachine.durableApi?.room,
      followerOutcomes: own?.outcomes.fromLeader(
        this.#deps.engine.currentTerm,
        report.leaderOutcomes,
      ),
    });
  }

  fromFollower({ replyId, appliedIndex, report: bytes }: AppendEntriesReplyMessage): void {
    const retraction =
      appliedIndex === undefined ? this.known.codes.retraction(replyId) : undefined;
    if (retraction !== undefined) this.known.mergeCodes([retraction]);
    this.silence.fromFollower(replyId, appliedIndex);
    const report = bytes && this.#take(replyId, bytes);
    if (report === undefined) return;
    const { heard, outcomes } = this.#leadership;
    heard.set(replyId, { report, atMs: this.#deps.nowMs() });
    const { wantedEntries = 0, followerOutcomes } = report;
    const { verdict } = this.known;
    const isCurrent = verdict === undefined || !isLaterVerdict(verdict, report.verdict);
    outcomes?.fromFollower(replyId, followerOutcomes, appliedIndex ?? -1, isCurrent);
    if (followerOutcomes?.differs || followerOutcomes?.answers.length) this.#judgeOutcomes();
    if (wantedEntries > 0 && this.#hooks.updater.appliedIndex + 1 >= wantedEntries)
      this.#hooks.sendState(replyId);
  }

  /**
   * Called when a follower needs a snapshot. That of an outvoted leader could make the wrong state
   * the majority's, so it returns false and leaves the task to another leader.
   */
  allowsSnapshot(): boolean {
    const { engine, nowMs, selfId, submit } = this.#deps;
    if (!this.known.differences.outvoted.includes(selfId)) return true;
    if (this.#own?.standing.isChosen === true) return false;
    if (nowMs() < this.#handOverAtMs) return false;
    this.#handOverAtMs = nowMs() + HAND_OVER_PAUSE_MS;
    submit(() => engine.handOver(NO_REQUEST, nowMs()));
    return false;
  }

  /** Call it after the updater's step. */
  update(nowMs: number): void {
    if (this.#isClosed) return;
    this.#updateOutcomes(nowMs);
    this.silence.update(nowMs);
    if (nowMs >= this.#roundsAtMs && this.#deps.engine.leaderCheck(true) === 'ok') {
      this.#roundsAtMs = nowMs + ROUNDS_INTERVAL_MS;
      const { heard, rounds, outcomes } = this.#leadership;
      const result = rounds.update(heard, nowMs);
      if (result !== undefined) {
        this.#own?.standing.heardGroup();
        this.known.judge(result);
        outcomes?.onDigestVerdict();
      }
      this.#judgeOutcomes();
      if (this.#own?.standing.isChosen === true && this.#isCopied) this.#own.standing.choose();
    }
    this.#digest.update();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#digest.abort();
    this.silence.close();
    return this.known.close();
  }

  get #leadership(): Leadership {
    const term = this.#deps.engine.currentTerm;
    if (this.#leading?.term !== term) {
      const own = this.#own?.outcomes;
      this.#leading = {
        term,
        rounds: new DigestRounds(this.#deps, this.#digest),
        outcomes: own && new OutcomeRounds(this.#deps.selfId, own.log, own.nextIndex),
        heard: new Map(),
        encoded: new Map(),
      };
    }
    return this.#leading;
  }

  get #isNamed(): boolean {
    const { verdict } = this.known;
    const { selfId } = this.#deps;
    return (
      verdict?.outvoted.includes(selfId) === true || verdict?.disputed.includes(selfId) === true
    );
  }

  /** Whether a follower is taking this leader's state, or is being compared after that. */
  get #isCopied(): boolean {
    const { heard, rounds } = this.#leadership;
    const wants = ({ report }: Heard): boolean => (report.wantedEntries ?? 0) > 0;
    return rounds.open?.isUrgent === true || [...heard.values()].some(wants);
  }

  #updateOutcomes(nowMs: number): void {
    if (this.#own === undefined) return;
    const { outcomes, standing } = this.#own;
    outcomes.log.extendTo(this.#hooks.updater.appliedIndex + 1);
    // A new leadership first notes how far this member had compared.
    const isLeader = this.#deps.engine.role === RaftPeerRole.LEADER;
    if (isLeader && this.#leadership.outcomes !== undefined) outcomes.lead();
    else outcomes.compare();
    standing.update(nowMs);
  }

  #judgeOutcomes(): void {
    const { known } = this;
    const { outcomes } = this.#leadership;
    for (const votes of outcomes?.votes(known.differences.outvoted, this.#deps.nowMs()) ?? [])
      known.judgeOutcomes(votes);
    for (const outcome of outcomes?.ofOutvotedLeaders(known.differences.outvoted) ?? [])
      known.addOutcome(outcome);
  }

  /** A peer must not be able to fail this division, so a malformed report is only logged. */
  #take(peerId: RaftPeerId, bytes: Uint8Array): MemberReport | undefined {
    if (this.#isClosed) return undefined;
    try {
      const report = decodeMemberReport(bytes);
      this.known.merge(report);
      return report;
    } catch (error) {
      this.#warnings.warn(`cannot read the report of ${peerId}: ${messageOf(error)}`, peerId);
      return undefined;
    }
  }
}
