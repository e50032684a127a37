/** The servers behind a datanode's ports. */
import { type RaftGroupId, RaftServer, type RpcServer, type StateMachine } from 'kontiki';
import { PORT_OFFSETS, parseAddress } from '../model/address.js';
import { READ_SERVICE_PATH } from '../proto/datanode-types.js';
import { READ_LIMITS } from '../rpc/datanode/read-connections.js';
import { raftPropertiesOf } from '../rpc/raft-settings.js';
import type { RoleContext } from '../rpc/role.js';
import { type ReadServiceDependencies, ReadStream } from './read/read-service.js';
import { type DatanodeSettings, RAFT_DEFAULTS } from './settings.js';
import { type PortThreads, workerGroupsOf } from './threads/port-threads.js';
import { withRoutineRefusals } from './write/block-stream.js';

const MAX_CONNECTIONS = 4096;
const INBOUND_MEMORY_BYTES = 128 * 1024 * 1024;

export function createRaftServer(
  context: RoleContext & { readonly settings?: Partial<DatanodeSettings> | undefined },
  settings: DatanodeSettings,
  stateMachineRegistry: (groupId: RaftGroupId) => StateMachine | undefined,
): RaftServer {
  const { node, directory, bindHost, tls, runtime, logger, fileSystem } = context;
  const properties = raftPropertiesOf(context, 'datanodeRaft', {
    ...RAFT_DEFAULTS,
    ...workerGroupsOf(context.settings?.portThreads),
    'raft.server.log.segment.cache.size.max': `${settings.followerCacheBytes}`,
    'raft.netty.dataStream.host': bindHost,
    'raft.netty.dataStream.port': `${parseAddress(node.address).port + PORT_OFFSETS.dataStream}`,
  });
  if (properties.getRaw('raft.server.storage.dir') === undefined) {
    properties.set('raft.server.storage.dir', [`${directory}/raft`]);
  }
  return RaftServer.create({
    id: node.id,
    stateMachineRegistry,
    ...{ properties, runtime, logger: withRoutineRefusals(logger), fileSystem },
    ...(runtime.transport && { transport: runtime.transport }),
    ...(tls !== undefined && { tls: { default: tls } }),
  });
}

export function createReadServer(
  context: RoleContext,
  threads: PortThreads,
  service: ReadServiceDependencies,
): RpcServer {
  const { node, bindHost, tls } = context;
  const server = threads.transport.createServer({
    host: bindHost,
    port: parseAddress(node.address).port + PORT_OFFSETS.datanodeRead,
    tls,
    limits: READ_LIMITS,
    connectionsMax: MAX_CONNECTIONS,
    inboundMemoryBytes: INBOUND_MEMORY_BYTES,
  });
  server.addService({
    streams: { [READ_SERVICE_PATH]: (stream) => new ReadStream(service, stream) },
  });
  return server;
}
