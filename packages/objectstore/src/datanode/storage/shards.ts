/** A node's shards by their owner, and the disks that they belong on (spec: O-53). */
import type { ShardOf } from '../../model/pieces.js';
import { policyOf } from '../../model/redundancy.js';
import { type DiskFacts, domainsAmong, driveOf } from '../../rpc/api/drives.js';
import type { Disk } from '../disk/disk.js';
import type { Container } from './container.js';

/** Gives the disks that fail together the same name. */
type DomainOf = (disk: Disk) => string;

const factsOf = ({ id, device }: Disk): DiskFacts => ({
  id,
  ...(device && { device: device.drive }),
});

const itself: DomainOf = ({ id }) => id;
const byDrive: DomainOf = (disk) => driveOf(factsOf(disk));

function namerOf(disks: readonly Disk[]): DomainOf {
  const nameOf = domainsAmong(disks.map(factsOf));
  return (disk) => nameOf(factsOf(disk));
}

export class Shards {
  readonly #byOwner = new Map<number, Set<Container>>();
  /** By the first id of each shard set: its parity, and how many of its shards are here. */
  readonly #codes = new Map<number, { readonly m: number; readonly count: number }>();

  /** Both ignore a container that is no shard. */
  add(container: Container): void {
    const { shard } = container.row;
    if (shard === undefined) return;
    const shards = this.#byOwner.get(shard.ownerId) ?? new Set();
    if (!shards.has(container)) this.#count(shard, 1);
    this.#byOwner.set(shard.ownerId, shards.add(container));
  }

  delete(container: Container): void {
    const { shard } = container.row;
    const shards = shard && this.#byOwner.get(shard.ownerId);
    if (shard === undefined || shards?.delete(container) !== true) return;
    this.#count(shard, -1);
    if (shards.size === 0) this.#byOwner.delete(shard.ownerId);
  }

  /** Those that serve reads. */
  of(ownerId: number): Container[] {
    return this.allOf(ownerId).filter(({ isReplica }) => isReplica);
  }

  /** Also those that are absent, written off or being built. */
  allOf(ownerId: number): Container[] {
    return [...(this.#byOwner.get(ownerId) ?? [])];
  }

  /** The most parity of any shard, and of a shard set that could not do without this node. */
  get parity(): { readonly most: number; readonly own: number } | undefined {
    const parity = { most: 0, own: 0 };
    for (const { m, count } of this.#codes.values()) {
      parity.most = Math.max(parity.most, m);
      if (count > m) parity.own = Math.max(parity.own, m);
    }
    return this.#codes.size === 0 ? undefined : parity;
  }

  /** A full disk is passed over only for one whose loss the code would still survive. */
  chooseDisk(shard: ShardOf, disks: readonly Disk[]): Disk | undefined {
    const domainOf = namerOf(disks);
    const count = (disk: Disk): number => this.#countIn(domainOf, disk, shard);
    const ranked = disks.toSorted(
      (a, b) =>
        count(a) - count(b) ||
        this.#countIn(itself, a, shard) - this.#countIn(itself, b, shard) ||
        Number(b.isPrompt) - Number(a.isPrompt) ||
        b.freeBytes - a.freeBytes,
    );
    return ranked.find((disk) => disk.freeBytes > 0 && count(disk) < shard.m) ?? ranked[0];
  }

  /** Whether a container may move to another disk, and whether that would spread its shard set. */
  judgeMove({ row: { shard }, disk }: Container, target: Disk): 'spreads' | 'allowed' | 'crowds' {
    if (shard === undefined || disk === undefined) return 'allowed';
    const isOneDrive = byDrive(disk) === byDrive(target);
    const domainOf = isOneDrive ? itself : byDrive;
    const here = this.#countIn(domainOf, disk, shard);
    const there = this.#countIn(domainOf, target, shard) + 1;
    if (there < here) return 'spreads';
    return there === here || (disk.isEmptying && there <= shard.m) ? 'allowed' : 'crowds';
  }

  /** What the other disks lack to take the shards of one. */
  lackWithout(disk: Disk, others: readonly Disk[]) {
    const domainOf = namerOf([disk, ...others]);
    const available = new Set(others.map(domainOf)).size;
    for (const shards of this.#byOwner.values()) {
      for (const { row, disk: own } of shards) {
        if (own !== disk || row.shard === undefined || row.state === 'deleted') continue;
        const each = Math.max(row.shard.m, this.#countIn(domainOf, disk, row.shard));
        const needed = Math.ceil(this.#inSet(row.shard).length / each);
        if (needed > available) return { policy: policyOf(row.shard), needed, available };
      }
    }
    return undefined;
  }

  /** Whether this node's other shards of a set are enough to decode it without a slow disk. */
  canSpare({ row: { shard } }: Container): boolean {
    const isReady = ({ isReplica, isCorrupt, disk }: Container): boolean =>
      isReplica && !isCorrupt && disk?.isPrompt === true;
    return shard !== undefined && this.#inSet(shard).filter(isReady).length >= shard.k;
  }

  /** The shards of one shard set that have a disk, also those that are being built. */
  #inSet({ ownerId, firstId }: ShardOf): Container[] {
    return this.allOf(ownerId).filter(
      ({ row, disk }) =>
        disk !== undefined && row.state !== 'deleted' && row.shard?.firstId === firstId,
    );
  }

  #countIn(domainOf: DomainOf, disk: Disk, shard: ShardOf): number {
    return this.#inSet(shard).filter((one) => domainOf(one.disk as Disk) === domainOf(disk)).length;
  }

  #count({ firstId, m }: ShardOf, change: 1 | -1): void {
    const count = (this.#codes.get(firstId)?.count ?? 0) + change;
    if (count === 0) this.#codes.delete(firstId);
    else this.#codes.set(firstId, { m, count });
  }
}
