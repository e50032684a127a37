/** The rules for the interfaces that a node listens on, whichever option or key names them. */
import { isIP } from 'node:net';
import { isLoopback } from '../../model/address.js';
import { StoreError } from '../../model/errors.js';
import type { NodeOptions } from './options.js';
import { MONITORING_HOST_KEY, raftPropertiesFor } from './raft-properties.js';

/** The Raft keys that name the interface of a port with full control over a role. */
const RAFT_HOST_KEYS = [
  'raft.grpc.server.host',
  'raft.grpc.client.host',
  'raft.grpc.admin.host',
  'raft.netty.server.host',
  'raft.netty.dataStream.host',
];

const HOST_NAME = /^[\w-]+(\.[\w-]+)*\.?$/;
/** The resolver takes these for IPv4 addresses: `0` and `0x0` mean all of them. */
const SHORT_ADDRESS = /^(\d+|0x[\da-f]*)(\.(\d+|0x[\da-f]*))*\.?$/i;

const invalid = (message: string): StoreError => new StoreError('InvalidConfiguration', message);

/** Node.js listens on all addresses for an empty host, which is what an unset variable gives. */
function checkHost(name: string, host: string | undefined): void {
  if (host === undefined || isIP(host) !== 0) return;
  if (HOST_NAME.test(host) && !SHORT_ADDRESS.test(host)) return;
  throw invalid(
    `${name} is ${host === '' ? 'empty' : JSON.stringify(host)}: write a host name or an IP ` +
      'address without a port, such as 127.0.0.1, or 0.0.0.0 for all interfaces',
  );
}

/** Throws before anything is started or stored. */
export function checkListeners(options: NodeOptions): void {
  checkHost('bindHost (--bind)', options.bindHost);
  checkHost('s3.host (--s3-host)', options.s3?.host);
  checkHost('ozone.host (--ozone-host)', options.ozone?.host);
  checkHost('monitoring.host (--metrics-host)', options.monitoring?.host);
  checkHost('console.host (--console-host)', options.console?.host);
  for (const role of ['om', 'scm', 'datanode'] as const) {
    const properties = raftPropertiesFor(role, options);
    const hostOf = (key: string): string | undefined => {
      const host = properties.getExpanded(key)?.trim();
      checkHost(`${key} of the ${role}`, host);
      return host;
    };
    hostOf(MONITORING_HOST_KEY);
    for (const key of RAFT_HOST_KEYS) {
      const host = hostOf(key);
      if (host === undefined || isLoopback(host) || options.tls?.mutual || options.insecure)
        continue;
      throw invalid(
        `${key} of the ${role} is ${host}. Without TLS, anyone who reaches it would have full ` +
          'control of the store. Give --tls-ca, --tls-cert and --tls-key, or --insecure on a ' +
          'network that you trust',
      );
    }
  }
}
