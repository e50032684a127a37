import type { FollowerOutcomes, LeaderOutcomes } from '../../protocol/member-report.js';
import { HASH_BYTES, NO_OUTCOME, OutcomeLog } from './outcome-log.js';

/** Keeps this member's outcomes, and compares them with those that its leader sends. */
export class OwnOutcomes {
  readonly log: OutcomeLog;
  /** The first entry that is not known to agree with a leader's. */
  nextIndex: number;
  /** The entry whose outcome is not the leader's. It stays set until another leader agrees. */
  differingIndex: number | undefined;
  #leader: { readonly term: number; readonly outcomes: LeaderOutcomes | undefined } | undefined;
  /** The last entry that this member has applied as the leader. */
  #ledIndex = -1;

  constructor(appliedIndex: number) {
    this.log = new OutcomeLog(appliedIndex + 1);
    this.nextIndex = appliedIndex + 1;
  }

  /** Leaders of Ratis and of releases up to 0.4.0 send no outcomes, so nothing waits for them. */
  isComparedIn(term: number): boolean {
    return this.#leader?.term === term && this.#leader.outcomes !== undefined;
  }

  /** Takes the outcomes in a leader's report, and returns those for the reply. */
  fromLeader(term: number, outcomes: LeaderOutcomes | undefined): FollowerOutcomes | undefined {
    // Agreement with the last leader counts only as far as the new leader had agreed with it too.
    if (outcomes !== undefined && term !== this.#leader?.term)
      this.nextIndex = Math.min(this.nextIndex, outcomes.recheckIndex);
    this.#leader = { term, outcomes };
    this.compare();
    if (outcomes === undefined) return undefined;
    const { log, nextIndex } = this;
    return {
      nextIndex,
      differs: this.differingIndex === nextIndex,
      hasLed: this.#ledIndex >= nextIndex,
      answers: outcomes.askedIndices
        .map((index) => ({ index, hash: log.at(index) }))
        .filter(({ hash }) => hash !== NO_OUTCOME),
    };
  }

  /** A leader's outcomes are those with which the others are compared. */
  lead(): void {
    this.#ledIndex = this.log.nextIndex - 1;
    this.nextIndex = this.log.nextIndex;
    this.differingIndex = undefined;
    this.#leader = undefined;
  }

  /** The state before `index` was replaced, or its digest has agreed with that of a majority. */
  settleBefore(index: number): void {
    this.log.forgetBefore(index);
    this.nextIndex = Math.max(this.nextIndex, index);
    if (index > (this.differingIndex ?? index)) this.differingIndex = undefined;
  }

  compare(): void {
    if (this.#leader === undefined) return;
    const { log } = this;
    const { outcomes } = this.#leader;
    let index = log.nextIndex;
    if (outcomes !== undefined) {
      index = Math.max(this.nextIndex, log.firstIndex, Math.min(outcomes.oldestIndex, index));
      if (index < log.nextIndex) index = this.#firstUnconfirmed(index, outcomes);
    }
    this.nextIndex = index;
    if (index > (this.differingIndex ?? index)) this.differingIndex = undefined;
  }

  #firstUnconfirmed(from: number, { firstIndex, hashes }: LeaderOutcomes): number {
    const { log } = this;
    const view = new DataView(hashes.buffer, hashes.byteOffset, hashes.length);
    for (let index = from; index < log.nextIndex; index++) {
      const own = log.at(index);
      if (own === NO_OUTCOME) continue;
      const at = (index - firstIndex) * HASH_BYTES;
      if (at < 0 || at + HASH_BYTES > hashes.length) return index;
      const leaders = view.getUint32(at);
      if (leaders === own || leaders === NO_OUTCOME) continue;
      this.differingIndex = index;
      return index;
    }
    return log.nextIndex;
  }
}
