import { lookup } from 'node:dns/promises';
import { hostname, networkInterfaces } from 'node:os';
import { nodeRuntime } from 'kontiki';
import type { EngineChoice } from '../db/storage.js';
import { isLoopback } from '../model/address.js';
import { machineFileSystem, type StoreFileSystem } from '../rpc/file-system.js';
import type { StoreRuntime } from '../rpc/transport.js';
import type { S3Platform } from '../s3/index.js';

/** Everything that a node takes from the machine it runs on. The simulator replaces all of it. */
export interface Platform extends EngineChoice {
  readonly runtime: StoreRuntime;
  readonly fileSystem: StoreFileSystem;
  readonly processId: number;
  /** Default: Node's HTTP server and worker threads. */
  readonly s3?: S3Platform;
  /** Whether a host name or an IP address leads to this machine. */
  isOwnHost(host: string): Promise<boolean>;
}

async function isOwnHost(host: string): Promise<boolean> {
  if (isLoopback(host) || host === hostname() || host.startsWith(`${hostname()}.`)) return true;
  const own = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  // A peer whose name does not resolve yet is not this machine.
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.some(({ address }) => own.some((one) => one.address === address));
}

export function machinePlatform(): Platform {
  const fileSystem = machineFileSystem();
  return { runtime: nodeRuntime(), fileSystem, processId: process.pid, isOwnHost };
}
