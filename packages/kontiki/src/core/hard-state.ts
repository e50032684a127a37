import { assert } from '../common/errors.js';
import type { RaftPeerId } from '../protocol/ids.js';

/** `currentTerm` and `votedFor` of Raft's figure 2. The caller persists each change. */
export class HardState {
  #term: number;
  #votedFor: RaftPeerId | undefined;

  constructor(term: number, votedFor: RaftPeerId | undefined) {
    this.#term = term;
    // Ratis stores an empty id for "no vote" (spec: H-16).
    this.#votedFor = votedFor === '' ? undefined : votedFor;
  }

  get term(): number {
    return this.#term;
  }

  get votedFor(): RaftPeerId | undefined {
    return this.#votedFor;
  }

  /** The term never decreases, and a new term starts without a vote. True when it changed. */
  raiseTerm(term: number): boolean {
    assert(term >= this.#term, `term ${term} is below ${this.#term}`);
    if (term === this.#term) return false;
    this.#term = term;
    this.#votedFor = undefined;
    return true;
  }

  /** At most one vote a term. True when it was not cast before. */
  voteFor(candidateId: RaftPeerId): boolean {
    if (this.#votedFor === candidateId) return false;
    assert(this.#votedFor === undefined, `second vote in term ${this.#term}`);
    this.#votedFor = candidateId;
    return true;
  }
}
