import { RoutingTable } from '../../protocol/routing-table.js';
import { RoutingTableProtoSchema } from '../gen/ratis/common/rpc_pb.js';
import { decodeUtf8, utf8Of } from '../wire/text.js';
import { parseMessage, serialize } from './message.js';

export function encodeRoutingTable(table: RoutingTable): Uint8Array {
  const routes = [...table.routes].map(([id, successors]) => ({
    peerId: { id: utf8Of(id) },
    successors: successors.map((successor) => ({ id: utf8Of(successor) })),
  }));
  return serialize(RoutingTableProtoSchema, { routes });
}

/** An empty table counts as absent. Throws MalformedMessageError and InvalidArgumentError. */
export function decodeRoutingTable(bytes: Uint8Array | undefined): RoutingTable | undefined {
  const routes = bytes === undefined ? [] : parseMessage(RoutingTableProtoSchema, bytes).routes;
  if (routes.length === 0) return undefined;
  return RoutingTable.of(
    routes.map(({ peerId, successors }) => [
      decodeUtf8(peerId?.id ?? new Uint8Array(0)),
      successors.map(({ id }) => decodeUtf8(id)),
    ]),
  );
}
