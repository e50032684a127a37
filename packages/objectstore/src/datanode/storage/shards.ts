/** A node's shards by their owner, and the disks that they belong on (spec: O-53). */
import type { ShardOf } from '../../model/pieces.js';
import { policyOf } from '../../model/redundancy.js';
import { type DiskFacts, domainsAmong, driveOf } from '../../rpc/api/drives.js';
import type { Disk } from '../disk/disk.js';
import type { Container } from './container.js';

/** Gives the disks that fail together the same name. */
type DomainOf = (disk: Disk) => string;

export type MoveVerdict = 'spreads' | 'allowed' | 'crowds';

const factsOf = ({ id, device }: Disk): DiskFacts =>
  device === undefined ? { id } : { id, device: device.drive };

const itself: DomainOf = ({ id }) => id;
const byDrive: DomainOf = (disk) => driveOf(factsOf(disk));

function namerOf(disks: readonly Disk[]): DomainOf {
  const nameOf = domainsAmong(disks.map(factsOf));
  return (disk) => nameOf(factsOf(disk));
}

export class Shards {
  readonly #byOwner = new Map<number, readonly Container[]>();
  /** By the first id and the parity of each shard set: how many of its shards are here. */
  readonly #counts = new Map<string, number>();
  /** By parity: the number of shard sets, and of those that could not do without this node. */
  readonly #parities = new Map<number, { sets: number; own: number }>();
  readonly #crowded = new Set<Container>();

  /** Has every shard that shares its drive with another of its shard set. */
  get crowded(): ReadonlySet<Container> {
    return this.#crowded;
  }

  /** Both ignore a container that is no shard. */
  add(container: Container): void {
    const { shard } = container.row;
    if (shard === undefined) return;
    const shards = this.allOf(shard.ownerId);
    if (shards.includes(container)) return;
    this.#count(shard, 1);
    this.#byOwner.set(shard.ownerId, shards.concat(container));
  }

  delete(container: Container): void {
    const { shard } = container.row;
    const shards = shard && this.#byOwner.get(shard.ownerId);
    if (shard === undefined || shards?.includes(container) !== true) return;
    this.#count(shard, -1);
    if (shards.length === 1) this.#byOwner.delete(shard.ownerId);
    else this.#byOwner.set(shard.ownerId, shards.toSpliced(shards.indexOf(container), 1));
    this.#crowded.delete(container);
  }

  /** A container has got a disk, or another one. */
  notePlacement({ row: { shard } }: Container): void {
    const placed = shard === undefined ? [] : this.#inSet(shard);
    const drives = placed.map(({ disk }) => byDrive(disk as Disk));
    if (this.#crowded.size === 0 && new Set(drives).size === drives.length) return;
    for (const one of placed) {
      const drive = byDrive(one.disk as Disk);
      if (drives.indexOf(drive) === drives.lastIndexOf(drive)) this.#crowded.delete(one);
      else this.#crowded.add(one);
    }
  }

  /** Those that serve reads. */
  of(ownerId: number): Container[] {
    return this.allOf(ownerId).filter(({ isReplica }) => isReplica);
  }

  /** Also those that are absent, written off or being built. */
  allOf(ownerId: number): readonly Container[] {
    return this.#byOwner.get(ownerId) ?? [];
  }

  /** The most parity of any shard, and of a shard set that could not do without this node. */
  get parity(): { readonly most: number; readonly own: number } | undefined {
    const parity = { most: 0, own: 0 };
    for (const [m, { sets, own }] of this.#parities) {
      if (sets > 0) parity.most = Math.max(parity.most, m);
      if (own > 0) parity.own = Math.max(parity.own, m);
    }
    return this.#counts.size === 0 ? undefined : parity;
  }

  /**
   * A full disk is passed over only for one whose loss the code would still survive. A disk among
   * `homes` looks empty, but is about to get its own shards back, which a new one could crowd out.
   */
  chooseDisk(shard: ShardOf, disks: readonly Disk[], homes?: ReadonlySet<Disk>): Disk | undefined {
    const domainOf = namerOf(disks);
    const count = (disk: Disk): number => this.#countIn(domainOf, disk, shard);
    const ranked = disks.toSorted(
      (a, b) =>
        count(a) - count(b) ||
        this.#countIn(itself, a, shard) - this.#countIn(itself, b, shard) ||
        Number(b.isPrompt) - Number(a.isPrompt) ||
        Number(homes?.has(a) === true) - Number(homes?.has(b) === true) ||
        b.freeBytes - a.freeBytes,
    );
    return ranked.find((disk) => disk.freeBytes > 0 && count(disk) < shard.m) ?? ranked[0];
  }

  /** Whether a container may move to another disk, and whether that would spread its shard set. */
  judgeMoves({ row: { shard }, disk }: Container): (target: Disk) => MoveVerdict {
    if (shard === undefined || disk === undefined) return () => 'allowed';
    const holders = this.#inSet(shard).map((one) => one.disk as Disk);
    const [ids, drives] = [holders.map(itself), holders.map(byDrive)];
    return (target) => {
      const isOneDrive = byDrive(disk) === byDrive(target);
      const [domainOf, domains] = isOneDrive ? [itself, ids] : [byDrive, drives];
      const count = (domain: string): number => domains.filter((one) => one === domain).length;
      const here = count(domainOf(disk));
      const there = count(domainOf(target)) + 1;
      if (there < here) return 'spreads';
      return there === here || (disk.isEmptying && there <= shard.m) ? 'allowed' : 'crowds';
    };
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
    const key = `${firstId} ${m}`;
    const before = this.#counts.get(key) ?? 0;
    const after = before + change;
    if (after === 0) this.#counts.delete(key);
    else this.#counts.set(key, after);
    const totals = this.#parities.get(m) ?? { sets: 0, own: 0 };
    totals.sets += Number(after > 0) - Number(before > 0);
    totals.own += Number(after > m) - Number(before > m);
    this.#parities.set(m, totals);
  }
}
