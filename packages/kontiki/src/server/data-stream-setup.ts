import type { Logger } from '../common/logger.js';
import type { Runtime } from '../common/runtime.js';
import type { RaftProperties } from '../config/raft-properties.js';
import type { MetricRegistries } from '../metrics/metric-registries.js';
import type { RaftGroupId } from '../protocol/ids.js';
import { AccessControl, certifiedStreamRoles, checkAccess } from './access/access-control.js';
import { DataStreams } from './datastream/data-streams.js';
import type { StreamGroup } from './datastream/types.js';
import { dataStreamSlotOf, type TlsSlots } from './listeners.js';
import type { RaftServerOptions } from './raft-server-options.js';
import type { AccessRole } from './shared/access-rules.js';
import type { ServerConfig } from './shared/server-config.js';

interface StreamHost {
  readonly properties: RaftProperties;
  readonly metrics: MetricRegistries;
  getDivision(groupId: RaftGroupId): StreamGroup;
}

interface StreamContext {
  readonly config: ServerConfig;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly tls: TlsSlots;
}

/** Checks that the access rules can be enforced on every port, the data stream port included. */
export function accessCheckOf(
  properties: RaftProperties,
  tls: TlsSlots,
  certified: ReadonlySet<AccessRole>,
): (config: ServerConfig) => void {
  const takesStreams = properties.get('raft.datastream.type') === 'NETTY';
  return ({ access }) => {
    checkAccess(access, certified);
    if (takesStreams) checkAccess(access, certifiedStreamRoles(tls));
  };
}

/** The data stream port of a server; undefined when it is disabled. */
export function dataStreamsOf(
  server: StreamHost,
  { id, authorize, transport, dataStreamResolver }: RaftServerOptions,
  { config, runtime, logger, tls }: StreamContext,
): DataStreams | undefined {
  const { properties, metrics } = server;
  if (properties.get('raft.datastream.type') !== 'NETTY') return undefined;
  const access = new AccessControl({
    ...{ serverId: id, config, logger, authorize, clock: runtime.clock },
    certified: certifiedStreamRoles(tls),
  });
  return new DataStreams({
    ...{ selfId: id, properties, metrics, runtime, logger },
    transport: transport?.dataStreams,
    tls: tls[dataStreamSlotOf(tls)],
    resolver: dataStreamResolver,
    groupOf: (groupId) => server.getDivision(groupId),
    checkAccess: (role, caller) => access.check(role, caller),
    accessRules: () => config.access,
  });
}
