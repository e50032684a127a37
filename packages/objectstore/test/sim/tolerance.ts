/**
 * Decides what the faults of a run excuse, from what they did to the disks and never from what the
 * store says.
 *
 * Every excuse takes the change, container or machine that it is about, and this class has no
 * public flag. So a check cannot be turned off for a whole run by accident. The one excuse without
 * a subject is that for an outage, which `failUnlessExceeded` gives and explains. An invariant
 * never asks `expectsRecovery`, which only tells the operator whether to go on.
 */
import { crc32c } from '@node-rs/crc32';
import type { ClusterStatus } from '#src/index.js';
import { findDisk } from './invariants/index-rows.js';
import type { Run } from './run.js';
import { Setbacks, type Span } from './setbacks.js';
import { type Copy, copiesOf, replicasAmong } from './workload/copies.js';
import type { Block } from './workload/ledger.js';
import { isRecoverable } from './workload/pieces.js';
import type { Machine } from './world/machine.js';
import type { Volume } from './world/volume.js';

const FULL_SIZE = 3;

/** For each folder of a container on these volumes: a text that changes with any of its files. */
function fingerprintsOf(volumes: readonly Volume[]): Map<string, string> {
  const fingerprints = new Map<string, string>();
  for (const { containerRoots, tree, name: volume } of volumes) {
    for (const root of containerRoots) {
      for (const name of tree.folder(root).entries.keys()) {
        fingerprints.set(name, `${fingerprints.get(name) ?? ''} ${volume}${root}`);
      }
      for (const [path, file] of tree.files(tree.folder(root), '')) {
        const [, name = ''] = path.split('/');
        fingerprints.set(name, `${fingerprints.get(name)} ${path} ${crc32c(file.content)}`);
      }
    }
  }
  return fingerprints;
}

/** Such a copy has restored no redundancy yet, and a start discards it. */
function isUnfinished({ volume, shardId }: Copy, { containerId }: Block): boolean {
  const diskId = volume.owner.rebuilds.get(shardId ?? containerId);
  return diskId !== undefined && findDisk(volume.owner, diskId)?.[0] === volume;
}

export class Tolerance {
  readonly #run: Run;
  readonly #setbacks: Setbacks;
  /** The machines with damaged metadata, and the time from which a clean status clears each. */
  readonly #damaged = new Map<Machine, number>();
  /** When a fault last changed the files of a machine, or of a container or one of its shards. */
  readonly #harmedAtMs = new Map<Machine | number, number>();
  /** When a bit last flipped in the blocks of each machine. */
  readonly #rottedAtMs = new Map<Machine, number>();
  readonly #lostContainers = new Set<number>();
  /** The least replica count that can be in effect, from each time on. */
  readonly #floors = [{ sinceMs: 0, replicas: 1 }];
  #loweringUntilMs = 0;
  #isExceeded = false;

  constructor(run: Run) {
    this.#run = run;
    this.#setbacks = new Setbacks(run);
  }

  // The excuses.

  /** Whether a restore, a recovery or old copies of a majority may have undone this change. */
  mayBeUndone(change: Span): boolean {
    return this.#setbacks.mayUndo(change);
  }

  /**
   * Whether the container, or the one that has this shard, was open or has changed since the old
   * copies were made that a majority was put back from. Its nodes and the SCM may then disagree on
   * its blocks, and its id may even name two containers.
   */
  isInDoubt(containerId: number): boolean {
    return this.#setbacks.isInDoubt(this.#ownerOf(containerId));
  }

  /** Whether a fault has destroyed or corrupted files of this machine or container since then. */
  wasHarmed(subject: Machine | number, sinceMs = 0): boolean {
    const key = typeof subject === 'number' ? this.#ownerOf(subject) : subject;
    return (this.#harmedAtMs.get(key) ?? -1) >= sinceMs;
  }

  /** Whether a bit has flipped in the blocks of this machine since then. */
  hasRotted(machine: Machine, sinceMs = 0): boolean {
    return (this.#rottedAtMs.get(machine) ?? -1) >= sinceMs;
  }

  /** Whether a fault may have taken the last replica of the container, or of one of its blocks. */
  mayBeLost(containerId: number): boolean {
    return this.#lostContainers.has(this.#ownerOf(containerId));
  }

  /** The least replica count that can have been in effect at any time since then. */
  replicasSince(sinceMs: number): number {
    const first = this.#floors.findLastIndex((floor) => floor.sinceMs <= sinceMs);
    return Math.min(...this.#floors.slice(Math.max(0, first)).map(({ replicas }) => replicas));
  }

  /**
   * Reports that a node or the cluster does not work, unless the metadata of two nodes, or of one
   * in a small cluster, is damaged at once. That excuse cannot be narrowed: without a majority the
   * OM and the SCM serve no key at all, and any member may stop for meeting another history. It
   * covers no wrong bytes and no removal, and it ends when the damage has been repaired.
   */
  failUnlessExceeded(invariant: 'availability' | 'recovery', message: string): void {
    if (!this.#isExceeded) this.#run.fail(invariant, message);
  }

  // What the operator and the faults may do.

  /** Whether the operator can expect the manual's steps to end in a healthy cluster. */
  expectsRecovery(): boolean {
    return !this.#isExceeded;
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

  // What has happened.

  /** The operator asks for a replica count. Call the result once the store has confirmed it. */
  setsReplicas(replicas: number): () => void {
    const { nowMs } = this.#run;
    this.#floors.push({ sinceMs: nowMs, replicas: Math.min(replicas, this.replicasSince(nowMs)) });
    const wasOpen = this.#loweringUntilMs === Number.POSITIVE_INFINITY;
    this.#loweringUntilMs = Number.POSITIVE_INFINITY;
    return () => {
      if (!wasOpen) this.#loweringUntilMs = this.#run.nowMs;
    };
  }

  /** A status that was asked for at `sinceMs` has come. */
  sawStatus(status: ClusterStatus, sinceMs: number): void {
    const { nowMs } = this.#run;
    const { replicas = 0 } = status.storage ?? {};
    const mayFall =
      sinceMs <= this.#loweringUntilMs || this.mayBeUndone({ startedMs: sinceMs, endedMs: nowMs });
    if (!mayFall && replicas > this.replicasSince(nowMs)) {
      this.#floors.push({ sinceMs: nowMs, replicas });
    }
    this.#setbacks.sawStatus(status, sinceMs);
    if (status.findings.length > 0) return;
    for (const [machine, fromMs] of this.#damaged) {
      if (fromMs < sinceMs && (machine.isRetired || machine.isReady)) this.#damaged.delete(machine);
    }
    if (this.#damaged.size === 0 && !this.#setbacks.isUnsettled) this.#isExceeded = false;
  }

  /** A datanode or the SCM stores a row of a container or a shard. */
  sawChange(containerId: number, isOpen: boolean): void {
    this.#setbacks.noteChange(this.#ownerOf(containerId), isOpen);
  }

  /** The metadata of a node is lost, old or corrupt, so none of its copies can be relied on. */
  damage(machine: Machine): void {
    if (!this.canSpare(machine)) this.#exceed();
    this.#damaged.set(machine, Number.POSITIVE_INFINITY);
    machine.isDoomed = true;
    this.harm(machine, machine.volumes, () => undefined);
  }

  /** The damage has been dealt with as the manual says. The next clean status confirms it. */
  repaired(machine: Machine): void {
    if (this.#damaged.has(machine)) this.#damaged.set(machine, this.#run.nowMs);
  }

  /** Nodes that may form a majority come back with the state that they had at `sinceMs`. */
  rollBack(sinceMs: number): void {
    const { history, nowMs } = this.#run;
    this.#exceed();
    this.#setbacks.addOldCopies(sinceMs);
    this.#floors.push({ sinceMs: nowMs, replicas: this.replicasSince(sinceMs) });
    history.undoSince(sinceMs);
  }

  /** `restore` or `recover` may undo the writes since then, and nothing else. */
  undoSince(sinceMs: number): void {
    this.#setbacks.addRestore(sinceMs);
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
    const folders = fingerprintsOf(volumes);
    change();
    this.#harmedAtMs.set(machine, nowMs);
    if (isSilent) this.#rottedAtMs.set(machine, nowMs);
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
    const after = fingerprintsOf(volumes);
    const isHit = (name: string): boolean =>
      machine.isDoomed || machine.isRetired || folders.get(name) !== after.get(name);
    const names = [...folders.keys(), ...after.keys()].filter(isHit);
    this.#harmContainers(machine, names.map(Number));
    this.review(held, isUnfinished);
  }

  /** Excuses the loss of those blocks to which a fault has left no reliable copy. */
  review(blocks: readonly Block[], isLeftOut?: (copy: Copy, block: Block) => boolean): void {
    const reliable = this.#reliableVolumes();
    const unreliable = this.#run.volumes.filter((volume) => !reliable.includes(volume));
    for (const block of blocks) {
      if (!this.wasHarmed(block.containerId) && copiesOf(block, unreliable).length === 0) continue;
      // Bytes that a failed fsync has left in the page cache are no copy to rely on.
      const copies = copiesOf(block, reliable).filter(
        (copy) => !isLeftOut?.(copy, block) && (copy.isDurable || !copy.file.hasFailedSync),
      );
      if (isRecoverable(block, copies)) continue;
      block.mayBeLost = true;
      this.#lostContainers.add(block.containerId);
    }
  }

  /** The ids are those of the replicas and shards that a fault has hit on this machine. */
  #harmContainers(machine: Machine, ids: readonly number[]): void {
    const { ledger, nowMs } = this.#run;
    const others = this.#reliableVolumes().filter(({ owner }) => owner !== machine);
    const elsewhere = new Set(others.flatMap((volume) => volume.containerNames).map(Number));
    const isElsewhere = (id: number): boolean => {
      const shard = ledger.shards.get(id);
      if (shard === undefined) return elsewhere.has(id);
      const isSibling = (other: number) => ledger.shards.get(other)?.firstId === shard.firstId;
      return [...elsewhere].filter(isSibling).length >= shard.k;
    };
    const mayBeSingle = this.replicasSince(ledger.firstWriteMs ?? nowMs) < 2;
    for (const id of ids) {
      this.#harmedAtMs.set(this.#ownerOf(id), nowMs);
      if (mayBeSingle || !isElsewhere(id)) this.#lostContainers.add(this.#ownerOf(id));
    }
  }

  #exceed(): void {
    const run = this.#run;
    if (this.#isExceeded) return;
    run.note('fault', 'the faults exceed what the cluster tolerates');
    run.reach('tolerance exceeded');
    this.#isExceeded = true;
  }

  #ownerOf(id: number): number {
    return this.#run.ledger.shards.get(id)?.ownerId ?? id;
  }

  #reliableVolumes(): Volume[] {
    return this.#run.volumes.filter(({ owner }) => !owner.isDoomed);
  }
}
