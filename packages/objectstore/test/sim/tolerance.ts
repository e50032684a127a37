import type { Run } from './run.js';
import { copiesOf, replicasAmong } from './workload/copies.js';
import type { Block } from './workload/ledger.js';
import { isRecoverable } from './workload/pieces.js';
import type { Machine } from './world/machine.js';
import type { Volume } from './world/volume.js';

const FULL_SIZE = 3;

/**
 * Decides what the faults of a run excuse, from what they did to the disks and never from what the
 * store says. A block may be lost only if a fault took its last copy. The namespace may be
 * unavailable only if the metadata of two nodes, or of one in a small cluster, was damaged at once.
 */
export class Tolerance {
  /** The cluster need not recover. */
  isExceeded = false;
  /** When a restore last may have undone committed changes. */
  rolledBackAtMs: number | undefined;
  /** `restore` or `recover` has run, so the store may have lost keys and leaked blocks. */
  wasRestored = false;
  /** A container may have lost its last replica, which `status` reports for ever. */
  hasLostContainers = false;
  /** When a fault last destroyed or corrupted anything. */
  harmedAtMs = Number.NEGATIVE_INFINITY;
  /** When a bit last flipped in the blocks of each machine. */
  readonly rottedAtMs = new Map<Machine, number>();
  /** The operator has chosen a replica count. */
  hasSetReplicas = false;
  readonly #run: Run;
  /** The machines with damaged metadata, and the time from which a clean status clears each. */
  readonly #damaged = new Map<Machine, number>();
  /** The least replica count that can be in effect, from each time on. */
  readonly #floors = [{ sinceMs: 0, replicas: 1 }];
  #loweringUntilMs = 0;

  constructor(run: Run) {
    this.#run = run;
  }

  get isRolledBack(): boolean {
    return this.rolledBackAtMs !== undefined;
  }

  /** The least replica count that can have been in effect at any time since then. */
  replicasSince(sinceMs: number): number {
    if (this.isRolledBack) return 1;
    const first = this.#floors.findLastIndex((floor) => floor.sinceMs <= sinceMs);
    return Math.min(...this.#floors.slice(Math.max(0, first)).map(({ replicas }) => replicas));
  }

  /** The operator asks for a replica count. Call the result once the store has confirmed it. */
  setsReplicas(replicas: number): () => void {
    const { nowMs } = this.#run;
    this.hasSetReplicas = true;
    this.#floors.push({ sinceMs: nowMs, replicas: Math.min(replicas, this.replicasSince(nowMs)) });
    const wasOpen = this.#loweringUntilMs === Number.POSITIVE_INFINITY;
    this.#loweringUntilMs = Number.POSITIVE_INFINITY;
    return () => {
      if (!wasOpen) this.#loweringUntilMs = this.#run.nowMs;
    };
  }

  /** A status that was asked for at `sinceMs` has shown this count. */
  sawReplicas(replicas: number, sinceMs: number): void {
    const { nowMs } = this.#run;
    if (sinceMs <= this.#loweringUntilMs || replicas <= this.replicasSince(nowMs)) return;
    this.#floors.push({ sinceMs: nowMs, replicas });
  }

  isAnotherDamaged(machine: Machine): boolean {
    return [...this.#damaged.keys()].some((other) => other !== machine);
  }

  /** Whether the cluster can spare this node's metadata now. */
  canSpare(machine: Machine): boolean {
    if (this.isAnotherDamaged(machine)) return false;
    // A join that fails must leave the cluster as it was.
    if (machine.isJoining) return true;
    // A member is ready before it votes (O-22a), and listeners cannot replace a voter.
    const members = this.#run.nodes.filter(
      ({ isMember, listensIn }) =>
        isMember && [...listensIn].every((group) => machine.listensIn.has(group)),
    );
    return !machine.mayBeMember || members.filter((one) => one !== machine).length >= FULL_SIZE - 1;
  }

  /** Whether the operator of this run would let it come to that. Never to the last member. */
  permits(machine: Machine): boolean {
    const isLast = !this.#run.nodes.some((other) => other !== machine && other.isMember);
    return this.canSpare(machine) || (this.#run.scenario.isCareless && !isLast);
  }

  /** The metadata of a node is lost, old or corrupt, so none of its copies can be relied on. */
  damage(machine: Machine): void {
    if (!this.canSpare(machine)) this.exceed();
    this.#damaged.set(machine, Number.POSITIVE_INFINITY);
    machine.isDoomed = true;
    this.harm(machine, machine.volumes, () => undefined);
  }

  /** The damage has been dealt with as the manual says. The next clean status confirms it. */
  repaired(machine: Machine): void {
    if (this.#damaged.has(machine)) this.#damaged.set(machine, this.#run.nowMs);
  }

  sawCleanStatus(sinceMs: number): void {
    for (const [machine, fromMs] of this.#damaged) {
      if (fromMs < sinceMs && (machine.isRetired || machine.isReady)) this.#damaged.delete(machine);
    }
  }

  exceed(): void {
    if (!this.isExceeded) this.#run.note('fault', 'the faults exceed what the cluster tolerates');
    this.isExceeded = true;
  }

  rollBack(): void {
    this.exceed();
    this.rolledBackAtMs = this.#run.nowMs;
  }

  /** `restore` or `recover` may undo the writes since then, and nothing else. */
  undoSince(sinceMs: number): void {
    this.wasRestored = true;
    this.harmedAtMs = this.#run.nowMs;
    this.#run.history.undoSince(sinceMs);
    this.#run.ledger.undoSince(sinceMs);
  }

  /** Applies a change that may destroy copies on these volumes, and notes what it excuses. */
  harm(machine: Machine, volumes: readonly Volume[], change: () => void, isSilent = false): void {
    const { ledger, nowMs } = this.#run;
    const held = ledger.needed.filter((block) => copiesOf(block, volumes).length > 0);
    const countsOf = (block: Block): [replicas: number, pieces: number] => {
      const copies = copiesOf(block, volumes);
      return [replicasAmong(copies).length, copies.length - replicasAmong(copies).length];
    };
    const before = new Map(held.map((block) => [block, countsOf(block)]));
    const containers = volumes.flatMap((volume) => volume.containerNames);
    change();
    this.harmedAtMs = nowMs;
    if (isSilent) this.rottedAtMs.set(machine, nowMs);
    for (const volume of volumes) volume.isHarmed = true;
    for (const block of held) {
      const [replicas = 0, pieces = 0] = before.get(block) ?? [];
      const [replicasLeft, piecesLeft] = machine.isRetired ? [0, 0] : countsOf(block);
      const isGone = replicas > 0 && replicasLeft === 0;
      if (isGone) block.destroyed.push({ machine, atMs: nowMs });
      const hasTwin = (): boolean => replicasAmong(copiesOf(block, machine.volumes)).length > 0;
      if (isSilent && replicasLeft < replicas && hasTwin())
        block.twinRottedAtMs.set(machine, nowMs);
      if (piecesLeft < pieces) block.pieceLostAtMs = nowMs;
      if ((isGone || piecesLeft < pieces) && isSilent) block.rottenOn.add(machine);
    }
    const others = this.#reliableVolumes().filter(({ owner }) => owner !== machine);
    const elsewhere = new Set(others.flatMap((volume) => volume.containerNames));
    const isElsewhere = (name: string): boolean => {
      const shard = ledger.shards.get(Number(name));
      if (shard === undefined) return elsewhere.has(name);
      const isSibling = (other: string) =>
        ledger.shards.get(Number(other))?.firstId === shard.firstId;
      return [...elsewhere].filter(isSibling).length >= shard.k;
    };
    if (this.replicasSince(this.#firstWriteMs) < 2 || !containers.every(isElsewhere)) {
      this.hasLostContainers = true;
    }
    this.review(held);
  }

  /** Excuses the loss of those blocks whose only copies are on machines with damaged metadata. */
  review(blocks: Readonly<Run['ledger']['needed']>, without?: object): void {
    const volumes = this.#reliableVolumes();
    for (const block of blocks) {
      // Bytes that a failed fsync has left in the page cache are no copy to rely on.
      const copies = copiesOf(block, volumes).filter(
        ({ file, isDurable }) => file !== without && (isDurable || !file.hasFailedSync),
      );
      if (isRecoverable(block, copies)) continue;
      block.mayBeLost = true;
      this.hasLostContainers = true;
    }
  }

  get #firstWriteMs(): number {
    return this.#run.ledger.firstWriteMs ?? this.#run.nowMs;
  }

  #reliableVolumes(): Volume[] {
    return this.#run.volumes.filter(({ owner }) => !owner.isDoomed);
  }
}
