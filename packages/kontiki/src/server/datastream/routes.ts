import { decodeRoutingTable } from '../../proto/convert/routing-table.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import { IllegalArgumentException } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import { streamFailure } from '../../rpc/datastream/failures.js';

export interface Route {
  readonly successors: readonly RaftPeer[];
  /** Hops from the primary to this server. */
  readonly depth: number;
}

/**
 * Where this server forwards a stream (spec: wire-netty B7). Addresses come from the configuration
 * only, never from the client. Throws when the stream is not meant for this server, or a successor
 * cannot be addressed.
 */
export function routeOf(
  selfId: RaftPeerId,
  request: Pick<RaftClientRequest, 'serverId' | 'routingTable'>,
  configuration: RaftConfiguration,
): Route {
  const primary = request.serverId;
  const members = allPeers(configuration);
  const table = decodeRoutingTable(request.routingTable);
  if (table !== undefined && table.primary !== primary) {
    const text = `the routing table begins at ${table.primary}, but the primary is ${primary}`;
    throw new IllegalArgumentException(text);
  }
  const depth = table === undefined ? Number(primary !== selfId) : table.depthOf(selfId);
  if (depth === undefined) {
    throw new IllegalArgumentException(`${selfId} is not in the routing table: check its address`);
  }
  const others = configuration.cur.voters.map(({ id }) => id).filter((id) => id !== selfId);
  const ids = table?.successorsOf(selfId) ?? (depth === 0 ? others : []);
  const successors = ids.map((id) => {
    const peer = members.find((member) => member.id === id);
    if (peer !== undefined && peer.dataStreamAddress !== '') return peer;
    const lack = peer === undefined ? 'is not a member' : 'has no data stream address';
    const text = `${id} ${lack} in the configuration of ${selfId}`;
    throw streamFailure(id, new IllegalArgumentException(text));
  });
  return { successors, depth };
}
