import type { LinearizedSet, SetKey } from './linearized-set.js';
import { isPartOf, type UsedUnknowns } from './used-unknowns.js';

interface Visit {
  readonly stateId: number;
  readonly set: SetKey;
  /** The sets of indeterminate operations used; none is a subset of another. */
  readonly used: Int32Array[];
  readonly next: Visit | undefined;
}

const STATE_BITS = 20;

/**
 * The visited search states: a set of linearized operations and the resulting model state. A visit
 * that used fewer indeterminate operations subsumes the others, so only that one is explored.
 */
export class Visited {
  readonly #visits = new Map<number, Visit>();
  readonly #stateIds = new Map<unknown, number>();

  /** Records a search state and returns whether it is new. */
  enter(stateKey: unknown, set: LinearizedSet, unknowns: UsedUnknowns): boolean {
    const stateId = this.#stateId(stateKey);
    const slot = set.hash * 2 ** STATE_BITS + (stateId % 2 ** STATE_BITS);
    const first = this.#visits.get(slot);
    for (let visit = first; visit !== undefined; visit = visit.next) {
      if (visit.stateId === stateId && set.equals(visit.set)) return addTo(visit.used, unknowns);
    }
    const used = [unknowns.snapshot()];
    this.#visits.set(slot, { stateId, set: set.key(), used, next: first });
    return true;
  }

  #stateId(key: unknown): number {
    const known = this.#stateIds.get(key);
    if (known !== undefined) return known;
    const id = this.#stateIds.size;
    this.#stateIds.set(key, id);
    return id;
  }
}

function addTo(visits: Int32Array[], unknowns: UsedUnknowns): boolean {
  if (visits.some((used) => unknowns.includes(used))) return false;
  const added = unknowns.snapshot();
  let kept = 0;
  for (const used of visits) if (!isPartOf(added, used)) visits[kept++] = used;
  visits.length = kept;
  visits.push(added);
  return true;
}
