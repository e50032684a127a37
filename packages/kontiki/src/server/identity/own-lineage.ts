import type { Clock, Random } from '../../common/runtime.js';
import { isSingleton } from '../../core/quorum.js';
import type { RaftEngine } from '../../core/types.js';
import { hexOf } from '../../proto/convert/identity-claim.js';
import { LINEAGE_MAX, type Lineage, MARK_BYTES } from '../../protocol/lineage.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { TermIndex } from '../../protocol/term-index.js';
import type { KnownLeadership, StoredLineage } from '../../storage/meta/lineage-file.js';

export interface OwnLineageDependencies {
  readonly engine: Pick<
    RaftEngine,
    'role' | 'currentTerm' | 'commitIndex' | 'lastIndex' | 'termAt' | 'configuration'
  >;
  readonly random: Random;
  readonly clock: Clock;
  /** The log has metadata entries, which record the commit index. */
  readonly logsCommits: boolean;
  save(lineage: StoredLineage): void;
}

/** Those of the own log, and as many of a leader that this member has yet to catch up with. */
const KNOWN_MAX = 2 * LINEAGE_MAX;
/** How often the commit index is saved, where the log does not record it. */
const COMMIT_INTERVAL_MS = 5_000;
/** A group's only voter needs no saved index to start: it commits its whole log. */
const LONE_COMMIT_INTERVAL_MS = 60_000;

/** Of two descriptions of one leadership, the one that reaches further back, with any mark. */
function merge(a: KnownLeadership, b: KnownLeadership): KnownLeadership {
  const isBetter = b.firstIndex < a.firstIndex || (b.previousTerm > 0 && a.previousTerm === 0);
  return { ...(isBetter ? b : a), mark: a.mark || b.mark };
}

/**
 * The lineage of this member's log. It is derived from the log and from the known leaderships. Each
 * of those says where a leader began and what came before, which stays true whatever becomes of
 * this log. So they are saved independently of it: a crash can lose one, but falsifies none.
 */
export class OwnLineage {
  readonly #deps: OwnLineageDependencies;
  readonly #known = new Map<number, KnownLeadership>();
  #leaderships: readonly KnownLeadership[] = [];
  /** The term of the last entry when `#leaderships` was derived; -1 when that is due. */
  #lastTerm = -1;
  #markedTerm = 0;
  #isChanged = false;
  /** The commit index before the start, which the engine may have forgotten. */
  readonly #commitBefore: number;
  #savedCommit: number;
  #savedAtMs = Number.NEGATIVE_INFINITY;
  #learned: Lineage | undefined | 'nothing' = 'nothing';
  #announced: { readonly lineage: Lineage; readonly isExact: boolean } | undefined;

  constructor(deps: OwnLineageDependencies, stored: StoredLineage | undefined) {
    this.#deps = deps;
    for (const leadership of stored?.leaderships ?? [])
      this.#known.set(leadership.term, leadership);
    const { term, index } = stored?.committed ?? { term: 0, index: -1 };
    // A copy of a running member may have a lineage file that is newer than its log.
    this.#commitBefore = deps.engine.termAt(index) === term ? index : -1;
    this.#savedCommit = this.commitIndex;
  }

  get commitIndex(): number {
    return Math.max(this.#deps.engine.commitIndex, this.#commitBefore);
  }

  /** The newest leadership in the log. */
  get head(): KnownLeadership | undefined {
    this.#refresh();
    return this.#leaderships[0];
  }

  get current(): Lineage {
    this.#refresh();
    return { leaderships: this.#leaderships, commitIndex: this.commitIndex };
  }

  /**
   * `current` for messages: the same object until the leaderships change, or the newest of them is
   * committed. Only a candidate, whose commit index stands still, announces the exact one.
   */
  get announced(): Lineage {
    const firstIndex = this.head?.firstIndex ?? 0;
    const isExact = this.#deps.engine.role === RaftPeerRole.CANDIDATE;
    const known = this.#announced;
    const isCurrent =
      known?.lineage.leaderships === this.#leaderships &&
      known.isExact === isExact &&
      known.lineage.commitIndex >= firstIndex === this.commitIndex >= firstIndex;
    if (isCurrent) return known.lineage;
    this.#announced = { lineage: this.current, isExact };
    return this.#announced.lineage;
  }

  /** To be called after the engine has moved. */
  update(): void {
    this.#refresh();
    if (!this.#isCommitUnsaved) return;
    const ageMs = this.#deps.clock.nowMs() - this.#savedAtMs;
    if (ageMs < COMMIT_INTERVAL_MS) return;
    if (ageMs >= LONE_COMMIT_INTERVAL_MS || !isSingleton(this.#deps.engine.configuration)) {
      this.#save();
    }
  }

  /** This member follows a leader with this lineage, or one that announces none. */
  learn(leader: Lineage | undefined): void {
    if (leader === this.#learned) return;
    this.#learned = leader;
    const lastTerm = this.head?.term ?? 0;
    if (leader === undefined) {
      for (const term of this.#known.keys()) if (term > lastTerm) this.#known.delete(term);
      return;
    }
    const held = new Set(this.#leaderships.map(({ term }) => term));
    for (const [position, leadership] of leader.leaderships.entries()) {
      const heard = { ...leadership, previousTerm: leader.leaderships[position + 1]?.term ?? 0 };
      const known = this.#known.get(heard.term);
      const isSame = known !== undefined && (known.mark === heard.mark || held.has(heard.term));
      this.#remember(isSame ? merge(known, heard) : heard);
    }
    if (!this.#isChanged) return;
    this.#lastTerm = -1;
    this.#refresh();
  }

  /** Saves the commit index, unless the log has it. */
  close(): void {
    if (this.#isCommitUnsaved) this.#save();
  }

  get #isCommitUnsaved(): boolean {
    return !this.#deps.logsCommits && this.commitIndex > this.#savedCommit;
  }

  #refresh(): void {
    const { engine, random } = this.#deps;
    const index = engine.lastIndex;
    const term = engine.termAt(index) ?? 0;
    if (term === this.#lastTerm) return;
    this.#lastTerm = term;
    const leads = engine.role === RaftPeerRole.LEADER && engine.currentTerm === term;
    if (leads && this.#markedTerm !== term) {
      this.#markedTerm = term;
      this.#remember({ ...this.#fromLog({ term, index }), mark: hexOf(random.bytes(MARK_BYTES)) });
    }
    const leaderships: KnownLeadership[] = [];
    for (let at = { term, index }; at.term > 0 && leaderships.length < LINEAGE_MAX; ) {
      const leadership = this.#leadershipOf(at);
      this.#remember(leadership);
      leaderships.push(leadership);
      at = { term: leadership.previousTerm, index: leadership.firstIndex - 1 };
    }
    this.#leaderships = leaderships;
    if (this.#isChanged) this.#save();
  }

  /** The leadership that wrote this entry of the log. Where the log knows better, it counts. */
  #leadershipOf(entry: TermIndex): KnownLeadership {
    const logged = this.#fromLog(entry);
    const known = this.#known.get(entry.term);
    if (known === undefined) return logged;
    const isLoggedExact = logged.previousTerm > 0 || logged.firstIndex === 0;
    if (isLoggedExact || known.firstIndex > logged.firstIndex) {
      const isSame = known.previousTerm === 0 || known.firstIndex === logged.firstIndex;
      return isSame ? { ...logged, mark: known.mark } : logged;
    }
    return known;
  }

  /** What the log shows of the leadership that wrote an entry, which may be purged. */
  #fromLog({ term, index }: TermIndex): KnownLeadership {
    const { engine } = this.#deps;
    let firstIndex = index;
    for (let low = 0; low < firstIndex; ) {
      const middle = Math.floor((low + firstIndex) / 2);
      if (engine.termAt(middle) === term) firstIndex = middle;
      else low = middle + 1;
    }
    const before = engine.termAt(firstIndex - 1) ?? 0;
    return { term, firstIndex, previousTerm: before < term ? before : 0, mark: '' };
  }

  #remember(leadership: KnownLeadership): void {
    const { term, firstIndex, previousTerm, mark } = leadership;
    const known = this.#known.get(term);
    const isSame = known?.firstIndex === firstIndex && known.previousTerm === previousTerm;
    if (isSame && known.mark === mark) return;
    this.#known.set(term, leadership);
    this.#isChanged = true;
  }

  #save(): void {
    const { engine, clock } = this.#deps;
    const leaderships = [...this.#known.values()].sort((a, b) => b.term - a.term);
    for (const { term } of leaderships.splice(KNOWN_MAX)) this.#known.delete(term);
    const index = this.commitIndex;
    const term = engine.termAt(index);
    this.#isChanged = false;
    this.#savedCommit = index;
    this.#savedAtMs = clock.nowMs();
    this.#deps.save({ leaderships, committed: term === undefined ? undefined : { term, index } });
  }
}
