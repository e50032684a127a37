import { messageOf } from '../../common/errors.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import type { RaftEngine } from '../../core/types.js';
import { decodeMemberReport, encodeMemberReport } from '../../proto/convert/member-report.js';
import type { AppendEntriesReplyMessage } from '../../proto/wire/types.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { MemberReport } from '../../protocol/member-report.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { StateReplacement } from '../snapshot/receive/state-replacement.js';
import { DigestRounds, type DigestRoundsDependencies, type Heard } from './digest-rounds.js';
import { KnownMembers, type KnownMembersDependencies } from './known-members.js';
import { type DigestUpdater, OwnDigest, type OwnDigestDependencies } from './own-digest.js';

const ROUNDS_INTERVAL_MS = 200;
const HAND_OVER_PAUSE_MS = 30_000;
/** Nobody waits for the result of a request with this id. */
const NO_REQUEST = 0;

/** What `MemberReports` uses of its division. */
export type MemberReportsDependencies = KnownMembersDependencies &
  OwnDigestDependencies &
  DigestRoundsDependencies & {
    readonly engine: Pick<RaftEngine, 'currentTerm' | 'handOver' | 'leaderCheck'>;
    submit(input: () => void): boolean;
  };

export interface MemberReportsHooks {
  readonly updater: DigestUpdater;
  readonly replacement: Pick<StateReplacement, 'count' | 'wantedEntries'>;
  /** Sends the leader's current state to a follower. */
  sendState(peerId: RaftPeerId): void;
}

interface Leadership {
  readonly term: number;
  readonly rounds: DigestRounds;
  readonly heard: Map<RaftPeerId, Heard>;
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
  readonly #deps: MemberReportsDependencies;
  readonly #hooks: MemberReportsHooks;
  readonly #digest: OwnDigest;
  readonly #warnings: SparseWarnings;
  #leading: Leadership | undefined;
  /** The leader's report in bytes, with and without the codes, until it changes. */
  #encoded: { readonly report: MemberReport; short?: Uint8Array; full?: Uint8Array } | undefined;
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
  }

  /** The leader's report. It is the same array for as long as it has not changed. */
  forFollower(peerId: RaftPeerId): Uint8Array {
    const { codes, verdict } = this.known;
    const { heard, rounds } = this.#leadership;
    const last = this.#encoded?.report;
    const isSame =
      last?.codesHash === codes.hash && last.verdict === verdict && last.round === rounds.open;
    if (this.#encoded === undefined || !isSame) {
      this.#encoded = { report: { codesHash: codes.hash, codes: [], verdict, round: rounds.open } };
    }
    const encoded = this.#encoded;
    if ((heard.get(peerId)?.report.codesHash ?? codes.hash) === codes.hash) {
      encoded.short ??= encodeMemberReport(encoded.report);
      return encoded.short;
    }
    encoded.full ??= encodeMemberReport({ ...encoded.report, codes: codes.entries });
    return encoded.full;
  }

  /** Takes the report of this member's leader, and returns the one for the reply. */
  fromLeader(leaderId: RaftPeerId, bytes: Uint8Array): Uint8Array | undefined {
    const report = this.#take(leaderId, bytes);
    if (report === undefined) return undefined;
    const { count, wantedEntries } = this.#hooks.replacement;
    if (report.round !== undefined && this.#digest.join(report.round))
      this.#comparedReplacements = count;
    const { codes, verdict } = this.known;
    return encodeMemberReport({
      codesHash: codes.hash,
      codes: report.codesHash === codes.hash ? [] : codes.entries,
      verdict,
      digest: this.#digest.reply,
      canDigest: this.#digest.isReady,
      urgesRound: count > this.#comparedReplacements,
      wantedEntries,
    });
  }

  fromFollower({ replyId, appliedIndex, report: bytes }: AppendEntriesReplyMessage): void {
    const retraction =
      appliedIndex === undefined ? this.known.codes.retraction(replyId) : undefined;
    if (retraction !== undefined) this.known.mergeCodes([retraction]);
    const report = bytes && this.#take(replyId, bytes);
    if (report === undefined) return;
    this.#leadership.heard.set(replyId, { report, atMs: this.#deps.nowMs() });
    const { wantedEntries = 0 } = report;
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
    if (nowMs() < this.#handOverAtMs) return false;
    this.#handOverAtMs = nowMs() + HAND_OVER_PAUSE_MS;
    submit(() => engine.handOver(NO_REQUEST, nowMs()));
    return false;
  }

  /** Call it after the updater's step. */
  update(nowMs: number): void {
    if (this.#isClosed) return;
    if (nowMs >= this.#roundsAtMs && this.#deps.engine.leaderCheck(true) === 'ok') {
      this.#roundsAtMs = nowMs + ROUNDS_INTERVAL_MS;
      const { heard, rounds } = this.#leadership;
      const result = rounds.update(heard, nowMs);
      if (result !== undefined) this.known.judge(result);
    }
    this.#digest.update();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#digest.abort();
    return this.known.close();
  }

  get #leadership(): Leadership {
    const term = this.#deps.engine.currentTerm;
    if (this.#leading?.term !== term) {
      this.#leading = {
        term,
        rounds: new DigestRounds(this.#deps, this.#digest),
        heard: new Map(),
      };
    }
    return this.#leading;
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
