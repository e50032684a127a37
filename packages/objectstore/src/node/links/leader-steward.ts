import type { Clock, Division, Logger } from 'kontiki';
import type { OwnGroup } from './groups.js';
import { type Choice, chooseLeader, isBlind } from './leader-choice.js';
import type { View } from './link.js';

export interface LeaderStewardDependencies {
  readonly nodeId: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** What this node has done in one group. */
interface History {
  /** The last term whose end it has announced. */
  term: number;
  /** The member's last hand-over on a guess. */
  guess: { readonly term: number; readonly atMs: number; readonly pauseMs: number } | undefined;
}

/** A new leader of the SCM must load its state, so it follows only a steady leader of the OM. */
const BESIDE_OM_AFTER_MS = 15_000;
const GUESS_PAUSE_MS = { first: 60_000, longest: 3_600_000 };

const REASONS: Readonly<Record<NonNullable<Choice['reason']>, string>> = {
  'cut-off': 'this node is cut off from the others',
  unreachable: 'another voter reaches more nodes',
  slow: 'the links of this node are slow',
  zone: 'another voter is in the zone for leaders',
  'beside-om': 'another voter leads the OM',
};

/** Advises this node's Raft members which voter should lead each group (spec: O-171). */
export class LeaderSteward {
  readonly #deps: LeaderStewardDependencies;
  readonly #histories = new WeakMap<Division, History>();
  #omLeader: { readonly id: string | undefined; readonly sinceMs: number } | undefined;

  constructor(dependencies: LeaderStewardDependencies) {
    this.#deps = dependencies;
  }

  advise(groups: readonly OwnGroup[], views: ReadonlyMap<string, View>): void {
    const { nodeId: selfId } = this.#deps;
    const omLeaderId = this.#steadyOmLeader(groups);
    for (const { role, port, division, voters } of groups) {
      if (voters.length < 2) continue;
      const group = { selfId, voterIds: voters.map(({ id }) => id), port, views };
      const history = this.#histories.get(division) ?? { term: -1, guess: undefined };
      this.#histories.set(division, history);
      let choice = chooseLeader(group, role === 'scm' ? omLeaderId : undefined);
      if (division.isLeader && (choice.reason === 'slow' || isBlind(group))) {
        const { avoided } = choice;
        if (!this.#mayGuess(history, division.currentTerm)) choice = { avoided };
        else if (choice.reason !== 'slow') choice = { avoided, isCutOff: true, reason: 'cut-off' };
      } else if (history.guess?.term === division.currentTerm && isBlind(group)) {
        // It has just given way. If it won the election, it would have to stay for a whole pause.
        choice = { avoided: choice.avoided, isCutOff: true };
      }
      if (division.isLeader && choice.reason !== undefined && history.term < division.currentTerm) {
        history.term = division.currentTerm;
        const what =
          role === 'datanode' ? `pipeline ${division.groupId.uuid}` : `the ${role.toUpperCase()}`;
        this.#deps.logger.log('info', `the leader of ${what} gives way: ${REASONS[choice.reason]}`);
      }
      division.advise(choice);
    }
  }

  /**
   * The next leader may fare no better: its links may be as slow under the load, or it may
   * reach no control port either. So each such hand-over doubles the time until the next.
   */
  #mayGuess(history: History, term: number): boolean {
    const nowMs = this.#deps.clock.nowMs();
    const { guess } = history;
    if (guess?.term === term) return true;
    const sinceMs = nowMs - (guess?.atMs ?? Number.NEGATIVE_INFINITY);
    if (sinceMs < (guess?.pauseMs ?? 0)) return false;
    const { first, longest } = GUESS_PAUSE_MS;
    const isRecent = guess !== undefined && sinceMs < 2 * longest;
    history.guess = {
      term,
      atMs: nowMs,
      pauseMs: isRecent ? Math.min(2 * guess.pauseMs, longest) : first,
    };
    return true;
  }

  #steadyOmLeader(groups: readonly OwnGroup[]): string | undefined {
    const nowMs = this.#deps.clock.nowMs();
    const id = groups.find(({ role }) => role === 'om')?.division.leaderId;
    if (this.#omLeader === undefined || this.#omLeader.id !== id)
      this.#omLeader = { id, sinceMs: nowMs };
    return nowMs - this.#omLeader.sinceMs >= BESIDE_OM_AFTER_MS ? id : undefined;
  }
}
