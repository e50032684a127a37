/** A node's shards by their owner, and the disks that they belong on (spec: O-53). */
import type { ShardOf } from '../../model/pieces.js';
import type { Disk } from '../disk/disk.js';
import type { Container } from './container.js';

export class Shards {
  readonly #byOwner = new Map<number, Set<Container>>();

  /** Both ignore a container that is no shard. */
  add(container: Container): void {
    const ownerId = container.row.shard?.ownerId;
    if (ownerId === undefined) return;
    this.#byOwner.set(ownerId, (this.#byOwner.get(ownerId) ?? new Set()).add(container));
  }

  delete(container: Container): void {
    const ownerId = container.row.shard?.ownerId ?? 0;
    const shards = this.#byOwner.get(ownerId);
    if (shards?.delete(container) && shards.size === 0) this.#byOwner.delete(ownerId);
  }

  /** Those that serve reads. */
  of(ownerId: number): Container[] {
    return this.allOf(ownerId).filter(({ isReplica }) => isReplica);
  }

  /** Also those that are absent, written off or being built. */
  allOf(ownerId: number): Container[] {
    return [...(this.#byOwner.get(ownerId) ?? [])];
  }

  /** The shards of one shard set on a disk, also those that are being built. */
  countOn(disk: Disk, { ownerId, firstId }: ShardOf): number {
    const isThere = ({ row, disk: own }: Container): boolean =>
      own === disk && row.state !== 'deleted' && row.shard?.firstId === firstId;
    return this.allOf(ownerId).filter(isThere).length;
  }

  /** A full disk is passed over only for one whose loss the code would still survive. */
  chooseDisk(shard: ShardOf, disks: readonly Disk[]): Disk | undefined {
    const count = (disk: Disk): number => this.countOn(disk, shard);
    const ranked = disks.toSorted((a, b) => count(a) - count(b) || b.freeBytes - a.freeBytes);
    return ranked.find((disk) => disk.freeBytes > 0 && count(disk) < shard.m) ?? ranked[0];
  }

  /** Whether a container may move to another disk, and whether that would spread its shard set. */
  judgeMove({ row: { shard }, disk }: Container, target: Disk): 'spreads' | 'allowed' | 'crowds' {
    if (shard === undefined || disk === undefined) return 'allowed';
    const [here, there] = [this.countOn(disk, shard), this.countOn(target, shard) + 1];
    if (there < here) return 'spreads';
    return there === here || (disk.isEmptying && there <= shard.m) ? 'allowed' : 'crowds';
  }
}
