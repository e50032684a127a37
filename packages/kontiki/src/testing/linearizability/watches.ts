import { ReplicationLevel } from '../../protocol/requests.js';

/** A server's indices from a point in time on. They may decrease after the loss of a disk. */
export interface ServerFact {
  readonly kind: 'server';
  readonly atMs: number;
  readonly server: string;
  /** The last index of the agreed log that is durable on the server, including its snapshot. */
  readonly durableIndex: number;
  readonly commitIndex: number;
}

/** The voters from now on; two sets during a change of the configuration. */
export interface VotersFact {
  readonly kind: 'voters';
  readonly atMs: number;
  readonly voters: readonly string[];
  readonly oldVoters?: readonly string[];
}

/**
 * Record a fact no later than it becomes true, or a correct acknowledgement is reported as a fault.
 */
export type ReplicationFact = ServerFact | VotersFact;

/** A watch, or a write with a replication level, that was acknowledged. */
export interface AcknowledgedLevel {
  readonly client: string;
  readonly level: ReplicationLevel;
  /** The requested index, or the index of the write. */
  readonly index: number;
  /** The index up to which the level holds, according to the reply. */
  readonly answeredIndex?: number;
  readonly returnedMs: number;
}

export interface WatchFault {
  readonly acknowledged: AcknowledgedLevel;
  /** The highest index for which the level had held by the time of the reply, or -1. */
  readonly heldIndex: number;
}

type IndexOf = (fact: ServerFact) => number;
const durable: IndexOf = ({ durableIndex }) => durableIndex;
const committed: IndexOf = ({ commitIndex }) => commitIndex;

class Replication {
  readonly #servers = new Map<string, ServerFact>();
  #voterSets: (readonly string[])[] = [];

  take(fact: ReplicationFact): void {
    if (fact.kind === 'server') this.#servers.set(fact.server, fact);
    else {
      const { voters, oldVoters } = fact;
      this.#voterSets = oldVoters === undefined ? [voters] : [voters, oldVoters];
    }
  }

  /** The index that all voters have, or a majority of each set; -1 when nothing is known. */
  #index(indexOf: IndexOf, share: 'all' | 'majority'): number {
    const ofSet = (voters: readonly string[]) => {
      const indices = voters
        .map((server) => this.#servers.get(server))
        .map((fact) => (fact === undefined ? -1 : indexOf(fact)))
        .sort((a, b) => a - b);
      return indices[share === 'all' ? 0 : (indices.length - 1) >> 1] ?? -1;
    };
    return this.#voterSets.length === 0 ? -1 : Math.min(...this.#voterSets.map(ofSet));
  }

  levelIndex(level: ReplicationLevel): number {
    switch (level) {
      case ReplicationLevel.MAJORITY:
        return this.#index(durable, 'majority');
      case ReplicationLevel.ALL:
        return this.#index(durable, 'all');
      case ReplicationLevel.MAJORITY_COMMITTED:
        return this.#index(committed, 'majority');
      case ReplicationLevel.ALL_COMMITTED:
        return this.#index(committed, 'all');
    }
  }
}

const LEVELS = [
  ReplicationLevel.MAJORITY,
  ReplicationLevel.ALL,
  ReplicationLevel.MAJORITY_COMMITTED,
  ReplicationLevel.ALL_COMMITTED,
] as const;

/**
 * Returns the acknowledged levels that had never held by the time of their reply. MAJORITY and ALL
 * refer to durable indices, the other levels to the servers' commit indices. Only voters count. A
 * level that held once counts as reached forever.
 */
export function checkWatches(
  facts: readonly ReplicationFact[],
  acknowledged: readonly AcknowledgedLevel[],
): WatchFault[] {
  const replication = new Replication();
  const held = new Map<ReplicationLevel, number>(LEVELS.map((level) => [level, -1]));
  const faults: WatchFault[] = [];
  const ordered = [...facts].sort((a, b) => a.atMs - b.atMs);
  let next = 0;
  for (const one of [...acknowledged].sort((a, b) => a.returnedMs - b.returnedMs)) {
    for (let fact = ordered[next]; fact !== undefined && fact.atMs <= one.returnedMs; ) {
      replication.take(fact);
      for (const level of LEVELS) {
        held.set(level, Math.max(held.get(level) ?? -1, replication.levelIndex(level)));
      }
      fact = ordered[++next];
    }
    const heldIndex = held.get(one.level) ?? -1;
    if (Math.max(one.index, one.answeredIndex ?? -1) > heldIndex) {
      faults.push({ acknowledged: one, heldIndex });
    }
  }
  return faults;
}
