import { ConfigurationError } from '../config/errors.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { refuseTls } from './netty/no-tls.js';
import type { NamedSlots } from './tls/slots.js';
import type { RpcTransport } from './transport.js';

/**
 * Checks that the configuration asks for a transport that comes with Kontiki, which is used when a
 * program supplies none. Throws ConfigurationError.
 */
export function checkDefaultTransport(properties: RaftProperties): void {
  const key = 'raft.rpc.type';
  const type = properties.get('raft.rpc.type');
  if (type === 'GRPC' || type === 'NETTY') return;
  const text = `${key} = ${type}: the transports that come with Kontiki are GRPC and NETTY`;
  throw new ConfigurationError(key, `${text}; pass another as the transport option`);
}

/** Whether Kontiki's own Netty RPC is used. `given` is the transport that a program supplied. */
export function usesNetty(given: RpcTransport | undefined, properties: RaftProperties): boolean {
  return given === undefined && properties.get('raft.rpc.type') === 'NETTY';
}

/** Throws ConfigurationError for any TLS slot but that of data streams, which have TLS. */
export function checkNettyTls(tls: NamedSlots = {}): void {
  refuseTls(tls.default, tls.server, tls.client, tls.admin);
}
