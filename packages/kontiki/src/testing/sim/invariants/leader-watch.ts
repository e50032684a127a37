import type { RaftEngine } from '../../../core/types.js';
import { allPeers, type PeerSet, type RaftConfiguration } from '../../../protocol/configuration.js';
import type { AgreedLog } from './agreed-log.js';
import type { MemberWatch } from './member-watch.js';
import { check, InvariantViolation } from './violation.js';

const idsOf = ({ voters }: PeerSet): string[] => voters.map(({ id }) => id);
const namesOf = (set: PeerSet): string => idsOf(set).sort().join();

/** The sets of voters that must each form a quorum. */
export function voterSets({ cur, old }: RaftConfiguration): string[][] {
  return (old === undefined ? [cur] : [cur, old]).map(idsOf);
}

/** Checks a leader's actions from its election until it steps down. */
export class LeaderWatch {
  readonly #watch: MemberWatch;
  readonly #agreed: AgreedLog;
  readonly #watchOf: (id: string) => MemberWatch | undefined;
  #configuration: RaftConfiguration | undefined;
  #term = 0;
  #engine: RaftEngine | undefined;
  /** The match index of each follower that was last compared with its disk. */
  readonly #matched = new Map<string, number>();

  /** @internal */
  constructor(
    watch: MemberWatch,
    agreed: AgreedLog,
    watchOf: (id: string) => MemberWatch | undefined,
  ) {
    this.#watch = watch;
    this.#agreed = agreed;
    this.#watchOf = watchOf;
  }

  look(engine: RaftEngine): void {
    const { configuration } = engine;
    if (configuration !== this.#configuration) {
      this.#lookAtMembers(configuration, engine.commitIndex);
    }
    this.#term = engine.currentTerm;
    this.#engine = engine;
    engine.eachMatchIndex(this.#lookAtFollower);
  }

  /** Spec: I-10. Allocated once per leadership, because it is called after every event. */
  readonly #lookAtFollower = (peerId: string, matchIndex: number): void => {
    if (this.#matched.get(peerId) === matchIndex) return;
    this.#matched.set(peerId, matchIndex);
    const peer = this.#watchOf(peerId);
    // A follower of a later leader may have truncated entries that it acknowledged to this one.
    if (peer === undefined || peer.persistedTerm > this.#term) return;
    const { durable } = peer.most;
    const term = this.#engine?.termAt(matchIndex);
    const isHeld = term === undefined || peer.mayHold({ term, index: matchIndex });
    if (durable >= matchIndex && isHeld) return;
    const { id } = this.#watch.member;
    const truth = durable < matchIndex ? `it had ${durable} at most` : 'its disk lacks that entry';
    throw new InvariantViolation('I-10', `${id} counts on ${peerId} for ${matchIndex}; ${truth}`);
  };

  /** Spec: I-13, I-14. */
  #lookAtMembers(next: RaftConfiguration, commitIndex: number): void {
    const before = this.#configuration;
    const { id } = this.#watch.member;
    this.#configuration = next;
    if (before === undefined) {
      const votes = voterSets(next).some((voters) => voters.includes(id));
      // A change that may still be rolled back must not take a vote away.
      check(
        votes || next.index > commitIndex,
        'I-14',
        () => `${id} is leader, but not a voter among ${allPeers(next).length}`,
      );
      return;
    }
    const change = `${id} changes the members from ${before.index} to ${next.index}`;
    if (before.old !== undefined && next.old !== undefined) return;
    if (before.old === undefined && next.old === undefined) return;
    check(before.index <= this.#agreed.last.index, 'I-13', () => {
      return `${change}, before the pending change is committed`;
    });
    const from = before.cur;
    const to = next.old ?? next.cur;
    check(namesOf(from) === namesOf(to), 'I-13', () => {
      return `${change}: ${namesOf(from)} are followed by ${namesOf(to)}`;
    });
  }
}
