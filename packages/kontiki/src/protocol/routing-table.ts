import { InvalidArgumentError } from '../common/errors.js';
import type { RaftPeerId } from './ids.js';
import type { RaftPeer } from './peer.js';

function idOf(peer: RaftPeer | RaftPeerId): RaftPeerId {
  return typeof peer === 'string' ? peer : peer.id;
}

function invalid(reason: string): InvalidArgumentError {
  return new InvalidArgumentError(`a routing table must be a tree of servers, but ${reason}`);
}

/**
 * The tree of servers along which a data stream flows. The client sends to its root, the primary,
 * and each server forwards to its successors.
 */
export class RoutingTable {
  readonly primary: RaftPeerId;
  /** The successors of each server that has some. */
  readonly routes: ReadonlyMap<RaftPeerId, readonly RaftPeerId[]>;
  readonly #depths = new Map<RaftPeerId, number>();

  private constructor(routes: ReadonlyMap<RaftPeerId, readonly RaftPeerId[]>) {
    this.routes = routes;
    const successors = new Set<RaftPeerId>();
    for (const id of [...routes.values()].flat()) {
      if (successors.has(id)) throw invalid(`${id} has two predecessors`);
      successors.add(id);
    }
    const [primary, second] = [...routes.keys()].filter((id) => !successors.has(id));
    if (primary === undefined) throw invalid(routes.size === 0 ? 'it is empty' : 'it has a cycle');
    if (second !== undefined) throw invalid(`both ${primary} and ${second} lack a predecessor`);
    this.primary = primary;
    this.#depths.set(primary, 0);
    // A map visits what is added while it is iterated.
    for (const [id, depth] of this.#depths) {
      for (const next of this.successorsOf(id)) this.#depths.set(next, depth + 1);
    }
    if (this.#depths.size !== successors.size + 1) throw invalid('it has a cycle');
  }

  /** From pairs of a server and its successors. Throws InvalidArgumentError unless it is a tree. */
  static of(routes: Iterable<readonly [RaftPeerId, readonly RaftPeerId[]]>): RoutingTable {
    const united = new Map<RaftPeerId, Set<RaftPeerId>>();
    for (const [id, successors] of routes) {
      const known = united.get(id) ?? new Set();
      for (const successor of successors) known.add(successor);
      united.set(id, known);
    }
    return new RoutingTable(new Map([...united].map(([id, known]) => [id, [...known]])));
  }

  /** Each server forwards to the next, so none sends the data twice. The first is the primary. */
  static chain(peers: readonly (RaftPeer | RaftPeerId)[]): RoutingTable {
    const ids = peers.map(idOf);
    if (ids.length === 1) return RoutingTable.star(ids);
    return RoutingTable.of(ids.slice(0, -1).map((id, i) => [id, ids.slice(i + 1, i + 2)]));
  }

  /** The first server, the primary, forwards to all others. */
  static star(peers: readonly (RaftPeer | RaftPeerId)[]): RoutingTable {
    const [primary, ...others] = peers.map(idOf);
    return RoutingTable.of(primary === undefined ? [] : [[primary, others]]);
  }

  successorsOf(id: RaftPeerId): readonly RaftPeerId[] {
    return this.routes.get(id) ?? [];
  }

  /** Hops from the primary to a server; undefined when the table does not contain it. */
  depthOf(id: RaftPeerId): number | undefined {
    return this.#depths.get(id);
  }
}
