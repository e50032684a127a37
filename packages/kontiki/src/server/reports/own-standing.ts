import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { RaftEngine, StateTrust } from '../../core/types.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { StateReplacement } from '../snapshot/receive/state-replacement.js';
import type { KnownMembers } from './known-members.js';
import type { OwnOutcomes } from './own-outcomes.js';
import { replacementObstacle } from './safe-replacement.js';

const HAND_OVER_PAUSE_MS = 500;
/** A difference is shown this long before a replacement, and a failed one waits as long. */
const REPLACE_PAUSE_MS = 15_000;
const REPLACE_TIMEOUT_MS = 3_600_000;
/** How long an operator's choice of this member's state counts while nobody copies that state. */
const CHOICE_MS = 30_000;
/** Nobody waits for the result of a request with this id. */
export const NO_REQUEST = 0;

/** What `OwnStanding` uses of its division. */
export interface OwnStandingDependencies {
  readonly selfId: RaftPeerId;
  readonly logger: Logger;
  readonly stateMachine: Pick<StateMachine, 'codeInfo'>;
  readonly engine: Pick<RaftEngine, 'handOver' | 'leaderId' | 'role' | 'setStateTrust'>;
  nowMs(): number;
  submit(input: () => void): boolean;
}

export interface OwnStandingParts {
  readonly known: KnownMembers;
  readonly outcomes: OwnOutcomes;
  readonly replacement: Pick<StateReplacement, 'count' | 'request' | 'wantedEntries'>;
  readonly coversChanges: boolean;
}

/**
 * What a member does about a difference of its own state. It serves no client, gives the leadership
 * away, and takes the leader's state if that is safe. It keeps its log and its vote throughout.
 */
export class OwnStanding {
  readonly #deps: OwnStandingDependencies;
  readonly #parts: OwnStandingParts;
  #trust: StateTrust = 'trusted';
  /** Whether this member has been outvoted since before its startup. */
  #isInherited: boolean;
  #hasHeardGroup = false;
  #chosenUntilMs = Number.NEGATIVE_INFINITY;
  #handOverAtMs = Number.NEGATIVE_INFINITY;
  #replaceAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: OwnStandingDependencies, parts: OwnStandingParts) {
    this.#deps = deps;
    this.#parts = parts;
    this.#isInherited = this.#isOutvoted;
  }

  /** Why this member serves no client; undefined if it does. */
  get refusal(): string | undefined {
    if (this.#isOutvoted && !this.isChosen) return 'its state differs from that of the majority';
    if (this.#yieldsTo !== undefined && !this.isChosen)
      return `no state has a majority, and clients have seen that of ${this.#yieldsTo}`;
    const { differingIndex } = this.#parts.outcomes;
    if (differingIndex === undefined) return undefined;
    return `entry ${differingIndex} had another outcome than at the leader`;
  }

  get isChosen(): boolean {
    return this.#deps.nowMs() < this.#chosenUntilMs;
  }

  /** Whether it was outvoted before its startup, and so may have another state by now. */
  get isInherited(): boolean {
    return this.#isInherited;
  }

  /**
   * An operator wants the others to copy this member's state, so it may lead for a while. Returns
   * false if the member may lead anyway.
   */
  choose(): boolean {
    if (!this.#mustNotLead) return false;
    const { outcomes } = this.#parts;
    this.#chosenUntilMs = this.#deps.nowMs() + CHOICE_MS;
    outcomes.settleBefore(outcomes.log.nextIndex);
    this.#deps.submit(() => this.update(this.#deps.nowMs()));
    return true;
  }

  /**
   * Call it once the group's verdict was merged: after a leader's report, or as the leader before
   * it judges digests. A verdict that comes after the first call concerns this run.
   */
  heardGroup(): void {
    if (!this.#hasHeardGroup) this.#isInherited = this.#isOutvoted;
    this.#hasHeardGroup = true;
  }

  update(nowMs: number): void {
    const { engine, logger, submit } = this.#deps;
    const { refusal } = this;
    const isOutvoted = this.#isOutvoted;
    if (!isOutvoted) this.#isInherited = false;
    let trust: StateTrust = refusal === undefined ? 'trusted' : 'doubted';
    if (this.#mustNotLead && !this.isChosen) trust = 'outvoted';
    if (trust !== this.#trust) {
      if (refusal === undefined) logger.log('info', 'serves clients again');
      else if (this.#trust === 'trusted') logger.log('error', `stops serving: ${refusal}`);
      this.#trust = trust;
      this.#replaceAtMs = nowMs + (this.#isInherited ? 0 : REPLACE_PAUSE_MS);
      engine.setStateTrust(trust);
    }
    if (trust !== 'outvoted') return;
    if (engine.role !== RaftPeerRole.LEADER) {
      if (isOutvoted) this.#replace(nowMs);
    } else if (nowMs >= this.#handOverAtMs) {
      this.#handOverAtMs = nowMs + HAND_OVER_PAUSE_MS;
      submit(() => engine.handOver(NO_REQUEST, this.#deps.nowMs()));
    }
  }

  get #mustNotLead(): boolean {
    return this.#isOutvoted || this.#yieldsTo !== undefined;
  }

  /** The member that serves in place of this one while their states are disputed. */
  get #yieldsTo(): RaftPeerId | undefined {
    const { known } = this.#parts;
    const { selfId } = this.#deps;
    if (known.verdict?.disputed.includes(selfId) !== true) return undefined;
    return known.servingId === selfId ? undefined : known.servingId;
  }

  get #isOutvoted(): boolean {
    const { known } = this.#parts;
    const { selfId } = this.#deps;
    const isListed = known.verdict?.outvoted.includes(selfId) === true;
    return isListed && known.differences.outvoted.includes(selfId);
  }

  #replace(nowMs: number): void {
    const { engine, logger, selfId, stateMachine } = this.#deps;
    const { known, outcomes, replacement, coversChanges } = this.#parts;
    const { leaderId } = engine;
    const isBusy = replacement.wantedEntries > 0;
    if (nowMs < this.#replaceAtMs || leaderId === undefined || !this.#hasHeardGroup || isBusy)
      return;
    this.#replaceAtMs = nowMs + REPLACE_PAUSE_MS;
    const outcome = known.outcomeOf(selfId);
    const obstacle = replacementObstacle({
      hasReplaced: replacement.count > 0,
      hasLed: outcome?.hasLed === true,
      isLeaderNamed: Object.values(known.differences).flat().includes(leaderId),
      hasCodeOfLeader: known.codes.peers.get(leaderId)?.label === stateMachine.codeInfo?.label,
      hasRestarted: this.#isInherited,
      mayBeCode: !coversChanges || outcome !== undefined || outcomes.differingIndex !== undefined,
    });
    if (obstacle !== undefined) logger.log('debug', `keeps its state: ${obstacle}`);
    else {
      replacement
        .request(leaderId, REPLACE_TIMEOUT_MS)
        .catch((error: unknown) => logger.log('warn', messageOf(error)));
    }
  }
}
