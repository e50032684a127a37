import type { Logger } from '../../common/logger.js';
import type { Random } from '../../common/runtime.js';
import type { RaftEngine } from '../../core/types.js';
import { hexOf } from '../../proto/convert/identity-claim.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import {
  IDENTITY_BYTES,
  type IdentityClaim,
  type IdentityState,
  Refusal,
} from '../../protocol/identity.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { StoredIdentity } from '../../storage/meta/group-identity-file.js';
import { IdentityStore, type IdentityStoreDependencies } from './identity-store.js';
import { digestOf } from './verdict.js';

/** What identities read of the engine; they never change it. */
export type EngineView = Pick<
  RaftEngine,
  | 'selfId'
  | 'role'
  | 'currentTerm'
  | 'commitIndex'
  | 'configuration'
  | 'lastEntry'
  | 'termAt'
  | 'lastIndex'
  | 'leaderId'
>;

export interface GroupIdentityDependencies
  extends Omit<IdentityStoreDependencies<StoredIdentity>, 'onDurable'> {
  readonly engine: EngineView;
  readonly random: Random;
  readonly logger: Logger;
}

/** Hexadecimal digits of the digest of the founders. */
const FOUNDERS_LENGTH = 16;

/** Sorted ids of all voters, current and old. */
export function votersOf({ cur, old }: RaftConfiguration): RaftPeerId[] {
  return [...new Set([...cur.voters, ...(old?.voters ?? [])].map(({ id }) => id))].sort();
}

/**
 * How the members of a group agree on its identity: single-decree Paxos, with Raft's leader as the
 * proposer, its term as the ballot, and appends and their replies as the messages. The log cannot
 * carry the identity, because a leader that does not know identities drops it from its snapshots.
 * Such members count as silent, so a majority of the voters must know identities.
 */
export class GroupIdentity {
  readonly #engine: EngineView;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #store: IdentityStore<StoredIdentity>;
  #state: StoredIdentity;
  /** The configuration that `#state` was last checked against. */
  #configuration: RaftConfiguration | undefined;
  /** The leader that this member follows has the same established identity. */
  #isConfirmed = false;
  /** As leader: the claims of the followers that accepted an append in `#reportsTerm`. */
  readonly #reports = new Map<RaftPeerId, IdentityClaim>();
  #reportsTerm = 0;
  #claim: IdentityClaim | undefined;

  constructor(deps: GroupIdentityDependencies, stored: StoredIdentity | undefined) {
    this.#engine = deps.engine;
    this.#random = deps.random;
    this.#logger = deps.logger;
    this.#store = new IdentityStore({
      write: deps.write,
      fail: deps.fail,
      onDurable: () => {
        this.#claim = undefined;
        this.update();
      },
    });
    this.#state = stored ?? this.#newState();
  }

  /** Undefined until it is established. */
  get established(): string | undefined {
    return this.#state.isEstablished ? this.#state.id : undefined;
  }

  /** The same object for as long as nothing changes. */
  get claim(): IdentityClaim {
    return this.#currentClaim();
  }

  /**
   * A leader's request was admitted. `sharesLog`: this log is a prefix of the leader's, or the
   * request makes it one.
   */
  onLeaderRequest(term: number, leader: IdentityClaim | undefined, sharesLog: boolean): void {
    if (term < this.#engine.currentTerm) return;
    const own = this.#state;
    const isSame = leader?.id === own.id;
    if (leader !== undefined && !own.isEstablished && (sharesLog || this.claim.isEmpty)) {
      const isNewProposal = leader.ballot === term && !(isSame && own.ballot === term);
      if (leader.isEstablished || isNewProposal) this.#adopt(leader, leader.ballot);
    }
    this.#isConfirmed = leader?.isEstablished === true && leader.id === this.#state.id;
  }

  /** A follower accepted an append in `term`; from then on it refuses earlier leaders. */
  onFollowerReply(term: number, from: RaftPeerId, claim: IdentityClaim | undefined): void {
    if (term !== this.#engine.currentTerm) return;
    this.#forgetEarlierTerms();
    if (claim === undefined) this.#reports.delete(from);
    else this.#reports.set(from, claim);
  }

  /** To be called after the engine has moved. Once established, this is two comparisons. */
  update(): void {
    const engine = this.#engine;
    if (engine.configuration !== this.#configuration) this.#onConfiguration();
    if (this.#state.isEstablished) return;
    const { foundedTerm, isRooted } = this.#state;
    const isFounded = foundedTerm > 0 && engine.termAt(0) === foundedTerm;
    if (!isRooted && isFounded && engine.commitIndex >= 0) {
      // Not worth an fsync: the log shows it again after a restart.
      this.#state = { ...this.#state, isRooted: true };
      this.#claim = undefined;
    }
    if (engine.role === RaftPeerRole.LEADER) this.#lead();
  }

  close(): Promise<void> {
    return this.#store.close();
  }

  #lead(): void {
    const engine = this.#engine;
    const term = engine.currentTerm;
    this.#forgetEarlierTerms();
    const { id, ballot } = this.#state;
    for (const report of this.#reports.values()) {
      if (!report.isEstablished || report.id === id) continue;
      this.#adopt(report, report.ballot);
      return;
    }
    if (ballot !== term) {
      this.#propose(term);
      return;
    }
    // Behind a committed entry no leader with an empty log follows, which would not ask first.
    if (!this.#store.isDurable || engine.termAt(engine.commitIndex) !== term) return;
    const hasStored = (report: IdentityClaim) =>
      report.id === id && (report.isEstablished || (report.ballot === term && report.isDurable));
    if (this.#isMajority(hasStored)) this.#adopt({ ...this.#state, isEstablished: true }, term);
  }

  #propose(term: number): void {
    if (this.#engine.termAt(0) === term) {
      // Elected with an empty log: nothing was committed, so no identity was established.
      const fresh = this.#state.ballot === 0 ? this.#state : this.#newState();
      this.#adopt({ ...fresh, foundedTerm: term, founders: this.#digestOfPeers() }, term);
    } else if (this.#isMajority(() => true)) {
      let newest: IdentityState = this.#state;
      for (const report of this.#reports.values()) {
        if (report.ballot > newest.ballot && !newest.isEstablished) newest = report;
        else if (report.isEstablished) newest = report;
      }
      this.#adopt({ ...newest, isEstablished: false }, term);
    }
  }

  /**
   * An identity binds only while a majority of the voters holds it. Voters that a leader without
   * identities has added do not, and could agree on another one and shut this member out.
   */
  #onConfiguration(): void {
    const { configuration, role } = this.#engine;
    this.#configuration = configuration;
    this.#claim = undefined;
    const { id, isEstablished, voters: known } = this.#state;
    const voters = votersOf(configuration);
    if (!isEstablished || voters.join('\n') === known.join('\n')) return;
    this.#forgetEarlierTerms();
    const isHeld =
      role === RaftPeerRole.LEADER
        ? this.#isMajority((report) => report.id === id)
        : this.#isConfirmed;
    this.#save({ ...this.#state, voters, isEstablished: isHeld });
  }

  /** This server and the followers whose claims pass are a majority of the new and old voters. */
  #isMajority(passes: (report: IdentityClaim) => boolean): boolean {
    const { configuration, selfId } = this.#engine;
    return [configuration.cur, configuration.old].every((side) => {
      if (side === undefined) return true;
      const counted = side.voters.filter(({ id }) => {
        const report = this.#reports.get(id);
        return id === selfId || (report !== undefined && passes(report));
      });
      return counted.length > side.voters.length / 2;
    });
  }

  #forgetEarlierTerms(): void {
    if (this.#reportsTerm === this.#engine.currentTerm) return;
    this.#reportsTerm = this.#engine.currentTerm;
    this.#reports.clear();
  }

  #adopt(from: IdentityState, ballot: number): void {
    const { id, founders, isEstablished } = from;
    const own = this.#state;
    const origin = own.id === id && own.isRooted ? own : from;
    const { isRooted } = origin;
    // What is established stays as it is, whatever becomes of this log.
    const foundedTerm = isEstablished && !isRooted ? 0 : origin.foundedTerm;
    const voters = votersOf(this.#engine.configuration);
    this.#save({ id, ballot, foundedTerm, founders, isRooted, isEstablished, voters });
    if (isEstablished) this.#logger.log('info', `the identity of the group is ${id}`);
  }

  #save(state: StoredIdentity): void {
    this.#state = state;
    this.#claim = undefined;
    this.#store.save(state);
  }

  #newState(): StoredIdentity {
    const id = hexOf(this.#random.bytes(IDENTITY_BYTES));
    const unbound = { isRooted: false, isEstablished: false, voters: [] };
    return { id, ballot: 0, foundedTerm: 0, founders: '', ...unbound };
  }

  #digestOfPeers(): string {
    return digestOf(allPeers(this.#engine.configuration)).slice(0, FOUNDERS_LENGTH);
  }

  #currentClaim(): IdentityClaim {
    this.update();
    const engine = this.#engine;
    const { id, ballot, founders, isRooted, isEstablished } = this.#state;
    const isEmpty = !isRooted && !isEstablished && engine.lastEntry === undefined;
    // Another leader may have replaced the entry that the identity began with.
    const isFounded = isRooted || (!isEstablished && engine.termAt(0) === this.#state.foundedTerm);
    const foundedTerm = isFounded ? this.#state.foundedTerm : 0;
    const known = this.#claim;
    if (known?.isEmpty === isEmpty && known.foundedTerm === foundedTerm) return known;
    const self = allPeers(engine.configuration).find((peer) => peer.id === engine.selfId);
    this.#claim = {
      id,
      ballot,
      foundedTerm,
      founders: isEmpty ? this.#digestOfPeers() : founders,
      isRooted,
      isEstablished,
      isEmpty,
      // Left out where nobody asks, so that an established claim does not change.
      isDurable: !isEstablished && this.#store.isDurable,
      address: self?.address ?? '',
      isProbe: false,
      refusal: Refusal.NONE,
    };
    return this.#claim;
  }
}
