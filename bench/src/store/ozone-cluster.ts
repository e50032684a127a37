import { OM_PORT, startOzone } from 'kontiki-interop/ozone-servers';
import type { OzoneService } from './load-program.js';
import type { StoreOptions } from './options.js';
import { startSecurity } from './ozone-security.js';
import { Servers } from './servers.js';

export const DATANODE_COMPOSE = 'hdds.ratis.raft.server.log.append-entries.compose.enabled';

/** Starts one SCM, one OM and the datanodes of Apache Ozone, runs `action`, and cleans up. */
export function withOzone(
  { directory: parent, datanodes, replicas, compose, tls }: StoreOptions,
  action: (cluster: OzoneService) => Promise<void>,
  env: Readonly<Record<string, string>> = {},
): Promise<void> {
  return Servers.run(parent, async (servers) => {
    const { directory, processes } = servers;
    const security = tls ? await startSecurity(servers) : undefined;
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    await startOzone({
      security,
      directory,
      datanodes,
      properties: {
        'ozone.server.default.replication': replicas,
        [DATANODE_COMPOSE]: compose[0] ?? false,
      },
      start: (program, args) => servers.start(program, 'env', [...variables, 'java', ...args]),
    });
    await action({ directory, processes, ozonePorts: [OM_PORT], security });
  });
}
