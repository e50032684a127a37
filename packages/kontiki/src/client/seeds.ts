import type { RaftPeerId } from '../protocol/ids.js';
import { adminAddressOf, clientAddressOf, type RaftPeer } from '../protocol/peer.js';

/** An address that the caller gave, and the member that it leads to, if that is known. */
export interface Seed {
  readonly peer: RaftPeer;
  readonly member: RaftPeer | undefined;
}

/** Whether the id only stands for the address: `host:port`, or `host_port` as in the commands. */
export function isAnonymous({ id, address }: RaftPeer): boolean {
  return id === address || id === address.replace(/^\[?(.*?)\]?:(\d+)$/, '$1_$2');
}

/** Whether `seed` is an address that the group itself lists for `member`. */
export function isOwnAddress(seed: RaftPeer, member: RaftPeer): boolean {
  return [member.address, clientAddressOf(member)].includes(clientAddressOf(seed));
}

/** A single address without an id may be a load balancer's, which leads to any member. */
export function mayBeBalancer(given: readonly RaftPeer[]): boolean {
  return given.length === 1 && given.every(isAnonymous);
}

/**
 * The addresses that the caller gave. They may be the only ones that work, as forwarded ports are,
 * so a seed whose member is unknown is tried before an address that only the group has named.
 */
export class Seeds {
  readonly mayBeBalancer: boolean;
  readonly #unidentified = new Map<RaftPeerId, RaftPeer>();
  /** The unidentified seeds that have had their turn. */
  readonly #tried = new Set<RaftPeerId>();
  /** The ids of the seeds, and of the members that they are known to lead to. */
  readonly #given = new Set<RaftPeerId>();

  constructor(seeds: readonly Seed[]) {
    this.mayBeBalancer = mayBeBalancer(seeds.map(({ peer }) => peer));
    for (const { peer, member } of seeds) {
      this.#given.add((member ?? peer).id);
      if (member === undefined) this.#unidentified.set(peer.id, peer);
    }
  }

  unidentified(id: RaftPeerId): RaftPeer | undefined {
    return this.#unidentified.get(id);
  }

  identify(seed: RaftPeer, member: RaftPeer): void {
    this.#unidentified.delete(seed.id);
    this.#given.add(member.id);
  }

  /** Identifies the seeds whose id or address the group lists. */
  onMembers(members: readonly RaftPeer[]): void {
    for (const seed of this.#unidentified.values()) {
      const member = members.find((one) => one.id === seed.id || isOwnAddress(seed, one));
      if (member !== undefined) this.identify(seed, member);
    }
  }

  /** Seeds and the group's addresses take turns, so that neither can starve the other. */
  onFailure(serverId: RaftPeerId, isUnresponsive: boolean): void {
    if (this.#unidentified.has(serverId)) this.#tried.add(serverId);
    else if (isUnresponsive && !this.#given.has(serverId)) this.#tried.clear();
  }

  /** The seeds that may lead to the member `id`, and are tried before its own address. */
  candidatesFor(id: RaftPeerId): RaftPeer[] {
    if (this.#given.has(id)) return [];
    return [...this.#unidentified.values()].filter((seed) => !this.#tried.has(seed.id));
  }

  /** `member` as reached through `seed`. It is for connections only, and is never sent. */
  routeTo(member: RaftPeer, seed: RaftPeer): RaftPeer {
    const { address, clientAddress } = isOwnAddress(seed, member) ? member : seed;
    // An admin call must reach the very server that it names, at a port that serves such calls.
    const forwarded = clientAddress === '' ? clientAddressOf(member) : member.address;
    const servesAdmin = !this.mayBeBalancer && adminAddressOf(member) === forwarded;
    return {
      ...member,
      address,
      clientAddress,
      adminAddress: seed.adminAddress || (servesAdmin ? address : adminAddressOf(member)),
      dataStreamAddress: seed.dataStreamAddress || member.dataStreamAddress,
    };
  }
}
