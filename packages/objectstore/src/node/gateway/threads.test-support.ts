/** A real node with real gateway threads, which a test can kill, break and silence. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { type Logger, nodeRuntime } from 'kontiki';
import { machineFileSystem } from '../../rpc/file-system.js';
import type { S3Settings } from '../../s3/index.js';
import { HttpClient } from '../../s3/test/http-client.test-support.js';
import type { NodeOptions } from '../config/options.js';
import { machinePlatform } from '../platform.js';
import { reservePorts } from '../ports.js';
import { startNodeOn } from '../store-node.js';
import { GatewayThread } from './gateway-thread.js';
import { machineThreads } from './machine-threads.js';
import type { ThreadPlatform } from './platform.js';

export interface TestThread {
  /** Ends it as one that was given up. */
  kill(): void;
  /** Makes it throw. */
  fail(): void;
  /** It goes on, and nothing that it says arrives. */
  silence(): void;
}

export const hasThreads = machineThreads() !== undefined;

function watched(real: ThreadPlatform, threads: Set<TestThread>): ThreadPlatform {
  return {
    ...real,
    start({ onMessage, onExit }) {
      let isSilent = false;
      const handle = real.start({
        onMessage({ text, attachments }) {
          // How busy a thread is depends on the machine, so here none is.
          const calm = text.replace(/"busy":[\d.e-]+/, '"busy":0');
          if (!isSilent) onMessage({ text: calm, attachments });
        },
        onExit(error) {
          threads.delete(thread);
          onExit(error);
        },
      });
      const thread: TestThread = {
        kill: handle.kill,
        fail: () => handle.post({ text: 'no JSON', attachments: [] }, []),
        silence: () => {
          isSilent = true;
        },
      };
      threads.add(thread);
      return handle;
    },
  };
}

/** Runs the program of each thread on this one, where a test's mocks reach it. Linux only. */
export const ON_THIS_THREAD: Partial<ThreadPlatform> = {
  accepting: 'sharedSocket',
  start({ onMessage, onExit }) {
    const program = new GatewayThread({
      runtime: nodeRuntime(),
      fileSystem: machineFileSystem(),
      post: (batch) => void setImmediate(onMessage, batch),
      busy: () => 0,
    });
    return {
      post: (batch) => void setImmediate(() => program.receive(batch)),
      kill: () => void setImmediate(onExit, undefined),
    };
  },
};

export interface ThreadedOptions extends Pick<NodeOptions, 'redundancy' | 's3' | 'transfer'> {
  readonly settings: Partial<S3Settings>;
  readonly diskCount?: number;
  readonly platform?: Partial<ThreadPlatform>;
}

export async function startThreadedNode(options: ThreadedOptions) {
  const { settings, diskCount = 0, platform, ...rest } = options;
  const root = await mkdtemp(join(tmpdir(), 'kontiki-threads-'));
  const ports = await reservePorts();
  const threads = new Set<TestThread>();
  const log: string[] = [];
  const logger: Logger = {
    isEnabled: (level) => level === 'warn' || level === 'error',
    log: (level, message) => void log.push(`${level}: ${message}`),
  };
  const disks = Array.from({ length: diskCount }, (_, n) => join(root, `disk${n}`));
  const real = { ...machineThreads()!, ...platform };
  const node = await startNodeOn(
    { ...machinePlatform(), threads: () => watched(real, threads) },
    {
      ...rest,
      ...(diskCount > 0 && { disks }),
      directory: join(root, 'node'),
      port: ports.port,
      buckets: ['bucket'],
      s3: { ...rest.s3, port: 0, settings: { threadCheckMs: 25, ...settings } },
      monitoring: { port: 0 },
      logger,
    },
  );
  const { id: accessKeyId, secret: secretAccessKey } = node.accessKey!;
  const port = Number(new URL(node.s3Endpoint!).port);
  return {
    root,
    node,
    threads,
    log,
    client: new HttpClient(port, { accessKeyId, secretAccessKey }),
    /** The sum of the S3 metrics whose names end so. */
    async metric(name: string): Promise<number> {
      // The server may close a kept connection as the next request leaves.
      const request = get(`${node.monitoringUrl}/metrics`, { agent: false });
      const text = await textOf((await once(request, 'response'))[0]);
      const samples = text.matchAll(new RegExp(`^\\w+_s3_${name}\\{.* (\\S+)$`, 'gm'));
      return [...samples].reduce((sum, [, value]) => sum + Number(value), 0);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await node.close();
      await ports.release();
      await rm(root, { recursive: true });
    },
  };
}
