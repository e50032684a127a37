import { existsSync } from 'node:fs';
import { ConfigurationError } from '../../config/errors.js';
import type { RaftProperties } from '../../config/raft-properties.js';

type GroupKey = `raft.${'grpc' | 'netty.dataStream'}.${'client' | 'server'}.worker-group.size`;

function hasThreadFiles(): boolean {
  // A CommonJS bundle has no URL.
  const url: string | undefined = import.meta.url;
  return url !== undefined && existsSync(new URL('./worker/main.js', url));
}

/**
 * Throws if a setting asks for fixed threads whose files are missing, as in a bundle. That is
 * checked at startup, because a client's thread starts only with its first connection.
 */
export function checkThreadFiles(properties: RaftProperties, key: GroupKey): void {
  const count = properties.get(key) ?? 0;
  if (count === 0 || hasThreadFiles()) return;
  throw new ConfigurationError(
    key,
    `${key} is ${count}, but the files of the I/O threads are missing, as in a bundle. Remove ` +
      'this setting, or leave kontiki out of the bundle, as with --external:kontiki in esbuild',
  );
}
