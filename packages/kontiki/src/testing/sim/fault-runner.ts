import { KontikiError, messageOf } from '../../common/errors.js';
import { SeededRandom } from '../../common/seeded-random.js';
import { FAULTS, type PlannedFault } from './faults/index.js';
import { InvariantViolation } from './invariants/violation.js';
import type { SimCluster } from './sim-cluster.js';
import type { SimMember } from './sim-member.js';
import type { SimEvent } from './time/event-loop.js';

const SUPERVISION_US = 500_000;
const ALWAYS_POSSIBLE = 'resetAll';

/**
 * A division may fail only after an injected fault, and must report a meaningful error. Bit rot may
 * surface anywhere, and much later.
 */
function checkEnd({ id, endedBy, hadFault }: SimMember, isRotten: boolean): void {
  if (endedBy === undefined) return;
  const isNamed = endedBy instanceof KontikiError;
  if (isNamed && (hadFault || isRotten)) return;
  const what = isNamed ? 'without an injected fault' : 'with an uncaught error';
  const text = `${id} closed its division ${what}: ${messageOf(endedBy)}`;
  throw new InvariantViolation('own acts', text, { cause: endedBy });
}

/** Injects the faults of a plan, and restarts servers whose division has closed. */
export class FaultRunner {
  /** How often each kind of fault was injected. */
  readonly counts = new Map<string, number>();
  readonly #cluster: SimCluster;
  /** Called when a fault begins or ends. */
  onChange: (text: string, target: string) => void = () => undefined;
  readonly #running = new Set<() => void>();
  readonly #planned: readonly SimEvent[];
  #isOver = false;

  constructor(cluster: SimCluster, faults: readonly PlannedFault[]) {
    this.#cluster = cluster;
    const { loop } = cluster.world;
    this.#planned = faults.map((fault) =>
      loop.after(fault.atMs * 1000, 'fault', undefined, () => this.#begin(fault)),
    );
    this.#supervise();
  }

  /** Ends all active faults and injects no more. */
  end(): void {
    this.#isOver = true;
    for (const event of this.#planned) event.run = undefined;
    for (const end of [...this.#running]) end();
  }

  #begin(planned: PlannedFault): void {
    const { kind, target, forMs, choice } = planned;
    const fault = FAULTS[kind];
    const { members, leader, world } = this.#cluster;
    const member = target === 'leader' ? (leader ?? members[0]) : members[target % members.length];
    const random = new SeededRandom(choice);
    const isNone = fault === undefined || member === undefined;
    const undo = !isNone && fault.begin({ cluster: this.#cluster, target: member, random, forMs });
    // Every run needs at least one fault, even if it ends before the next one is due.
    if (undo === false && this.counts.size === 0 && kind !== ALWAYS_POSSIBLE) {
      this.#begin({ ...planned, kind: ALWAYS_POSSIBLE });
      return;
    }
    if (undo === false) {
      world.loop.disregard();
      return;
    }
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    this.onChange(`${kind}${undo === undefined ? '' : ` for ${forMs} ms`}`, member.id);
    if (undo === undefined) return;
    const end = (): void => {
      if (!this.#running.delete(end)) return;
      this.onChange(`end of ${kind}`, member.id);
      undo();
    };
    this.#running.add(end);
    world.loop.after(forMs * 1000, 'turn', undefined, end);
  }

  #supervise(): void {
    const { world, members } = this.#cluster;
    world.loop.after(SUPERVISION_US, 'turn', undefined, () => {
      const isRotten = members.some((one) => one.isRotten);
      for (const member of [...members]) {
        if (!member.isBroken) continue;
        checkEnd(member, isRotten);
        // If a removed server kept restarting, it would stop others from learning of their own
        // removal.
        if (this.#isOver && member.hasLeft && !this.#cluster.isWanted(member)) continue;
        member.kill();
        // The disk has proved unreliable.
        if (member.isRotten) this.#cluster.lose(member);
        else member.start();
      }
      this.#cluster.replaceLost();
      this.#cluster.allowElections();
      this.#supervise();
    });
  }
}
