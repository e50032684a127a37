import { lookup } from 'node:dns/promises';
import { connect, createServer } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { nodeRuntime } from 'kontiki';
import { dial, fileThreadCount, fileThreadWarning, learnName } from 'kontiki/internal';
import { FileThreads } from '../common/file-threads.js';
import { installedRelease } from '../common/release.js';
import type { ChecksumPlatform } from '../datanode/index.js';
import { machineHosts } from '../db/host/machine-hosts.js';
import type { EngineChoice } from '../db/storage.js';
import type { EnginePlatform } from '../mirror/copy-engine.js';
import { type HostAndPort, isLoopback } from '../model/address.js';
import type { PostJson, ProviderIo } from '../om/index.js';
import { machineFileSystem, type StoreFileSystem } from '../rpc/file-system.js';
import type { StoreRuntime } from '../rpc/transport.js';
import type { S3Platform } from '../s3/index.js';
import { type OpenTarget, targetOpener } from '../site/targets/open-target.js';
import { machineThreads } from './gateway/machine-threads.js';
import type { ThreadPlatform } from './gateway/platform.js';
import { Outgoing, type OutgoingOptions } from './outgoing/outgoing.js';
import { postJson } from './post-json.js';
import { providerIoOf } from './provider-io.js';
import { refuseMinioFolders } from './startup/minio-check.js';

/** Everything that a node takes from the machine it runs on. The simulator replaces all of it. */
export interface Platform extends EngineChoice, EnginePlatform {
  readonly runtime: StoreRuntime;
  readonly fileSystem: StoreFileSystem;
  readonly processId: number;
  /** The version of the installed package. */
  readonly release?: string;
  /** Default: Node's HTTP server and worker threads. */
  readonly s3?: S3Platform;
  /** Without it, or without a result, the gateway stays on the main thread. */
  readonly threads?: () => ThreadPlatform | undefined;
  /** Default: Node's worker threads. */
  readonly checksums?: ChecksumPlatform;
  /** Begins HTTP requests to other services, with the machine's authorities and proxy. */
  readonly outgoing?: Pick<Outgoing, 'request'>;
  /** Sends an event to a webhook. */
  readonly postJson?: PostJson;
  readonly providerIo?: ProviderIo;
  /** Opens the target of a copy at another site. Without it, there can be no copy. */
  readonly openTarget?: OpenTarget;
  /** Whether a host name or an IP address leads to this machine. */
  isOwnHost(host: string): Promise<boolean>;
  /** Rejects if a new node must not write into one of these. */
  readonly checkFolders?: (paths: readonly string[]) => Promise<void>;
  /** Rejects if nothing could listen there now. */
  readonly tryPort?: (host: string, port: number) => Promise<void>;
  /** Rejects if nothing accepts a connection there. */
  readonly reachPort?: (address: HostAndPort, timeoutMs: number) => Promise<void>;
  /** Looks a host name up in the background, and keeps its address. */
  readonly learnName?: (host: string) => void;
}

async function isOwnHost(host: string): Promise<boolean> {
  if (isLoopback(host) || host === hostname() || host.startsWith(`${hostname()}.`)) return true;
  const own = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  // A peer whose name does not resolve yet is not this machine.
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.some(({ address }) => own.some((one) => one.address === address));
}

function tryPort(host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy()).once('error', reject);
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve()));
  });
}

function reachPort({ host, port }: HostAndPort, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = dial({ host, port }, (address) => connect({ ...address, timeout: timeoutMs }));
    socket.on('connect', () => {
      resolve();
      socket.end();
    });
    socket.on('timeout', () => socket.destroy(new Error(`no reply within ${timeoutMs} ms`)));
    socket.on('error', reject).resume().unref();
  });
}

/** A node that starts again in its process still runs the release that it has loaded. */
let release: string | undefined;

export function machinePlatform(forOutgoing?: OutgoingOptions): Platform {
  const outgoing = new Outgoing(forOutgoing);
  release ??= installedRelease();
  const fileThreads = new FileThreads(fileThreadCount(), fileThreadWarning());
  const fileSystem = Object.assign(machineFileSystem(), { fileThreads });
  return {
    runtime: nodeRuntime(),
    fileSystem,
    processId: process.pid,
    release,
    hosts: machineHosts,
    isOwnHost,
    checkFolders: refuseMinioFolders,
    tryPort,
    reachPort,
    learnName,
    outgoing,
    openTarget: targetOpener(fileSystem, outgoing),
    postJson: (request, signal) => postJson(outgoing, request, signal),
    providerIo: providerIoOf(outgoing),
    threads: machineThreads,
  };
}
