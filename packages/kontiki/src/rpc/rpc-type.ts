import { ConfigurationError } from '../config/errors.js';
import type { RaftProperties } from '../config/raft-properties.js';

/**
 * Checks that the configuration asks for the default transport, which is used when a program
 * supplies none. Throws ConfigurationError.
 */
export function checkDefaultTransport(properties: RaftProperties): void {
  const key = 'raft.rpc.type';
  const type = properties.get('raft.rpc.type');
  if (type === 'GRPC') return;
  const text = `${key} = ${type}: the only transport that comes with Kontiki is GRPC`;
  throw new ConfigurationError(key, `${text}; pass another as the transport option`);
}
