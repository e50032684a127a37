import type { RaftProperties } from 'kontiki';
import { PORT_OFFSETS, type PortName, parseAddress } from '../model/address.js';
import type { RoleContext } from './role.js';

/** The Raft settings that all roles start from. */
const COMMON: Readonly<Record<string, string>> = {
  // The roles share one event loop with bulk transfers.
  'raft.server.rpc.timeout.min': '1s',
  'raft.server.rpc.timeout.max': '2s',
  'raft.server.rpc.first-election.timeout.min': '150ms',
  'raft.server.rpc.first-election.timeout.max': '300ms',
  // A hard drive that also serves bulk data can take seconds for an fsync.
  'kontiki.server.stall.timeout': '20s',
  // A node goes on after its machine was suspended.
  'raft.server.close.threshold': '3650d',
  'raft.server.log.append-entries.compose.enabled': 'false',
  'raft.server.log.appender.install.snapshot.enabled': 'false',
  'kontiki.server.log.end-marker.enabled': 'true',
  'raft.server.log.log-metadata.enabled': 'false',
  'raft.server.log.segment.cache.num.max': '2',
  'raft.server.snapshot.auto.trigger.enabled': 'true',
};

/** The common settings, then the role's, then the user's. */
export function raftPropertiesOf(
  context: RoleContext,
  port: PortName,
  defaults: Readonly<Record<string, string>>,
): RaftProperties {
  const own = {
    'raft.grpc.server.host': context.bindHost,
    'raft.grpc.server.port': String(parseAddress(context.node.address).port + PORT_OFFSETS[port]),
  };
  const properties = context.raft.copy();
  for (const [name, text] of Object.entries({ ...COMMON, ...own, ...defaults })) {
    properties.setIfUnset(name, text);
  }
  return properties;
}
