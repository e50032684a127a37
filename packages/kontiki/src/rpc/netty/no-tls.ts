import { ConfigurationError } from '../../config/errors.js';
import type { TlsOptions } from '../transport.js';

/** Throws ConfigurationError if there is any TLS: it must never become plaintext unnoticed. */
export function refuseTls(...slots: readonly (TlsOptions | undefined)[]): void {
  if (slots.every((slot) => slot === undefined)) return;
  throw new ConfigurationError(
    'raft.rpc.type',
    'raft.rpc.type = NETTY: Netty RPC has no TLS, but TLS is configured; use GRPC, or remove TLS',
  );
}
