/** A real store with two users, and as many gateways as a test wants. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { MetricRegistries, NULL_LOGGER, nodeRuntime } from 'kontiki';
import { ClusterClient, discoverCluster } from '../../client/cluster-client.js';
import { transferSettingsOf } from '../../client/settings.js';
import type { AccessKey } from '../../model/access/access-key.js';
import type { S3Options } from '../../node/config/options.js';
import { startObjectStore } from '../../node/embedded.js';
import { reservePorts } from '../../node/ports.js';
import { startNode } from '../../node/store-node.js';
import type { OmSettings } from '../../om/index.js';
import { Connections } from '../../rpc/control/connections.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { type S3GatewayOptions, type S3Tls, startS3Gateway } from '../index.js';
import { type Credentials, HttpClient } from './http-client.test-support.js';

export type TestStore = Awaited<ReturnType<typeof startTestStore>>;

async function connect(address: string) {
  const common = { tls: undefined, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const connections = new Connections(common);
  const cluster = await discoverCluster(connections, [address], { timeoutMs: 60_000 });
  const settings = transferSettingsOf();
  const client = new ClusterClient({ ...common, cluster, connections, settings });
  const close = async (): Promise<void> => {
    await client.close();
    await connections.close();
  };
  return { om: client.om, data: client.data, cluster: client, close };
}

async function startGatewayNode(address: string, parent: string, s3: S3Options) {
  const ports = await reservePorts();
  const node = await startNode({
    directory: await mkdtemp(join(parent, 'gateway-')),
    port: ports.port,
    join: [address],
    roles: ['s3'],
    s3: { ...s3, port: 0 },
    logger: NULL_LOGGER,
  });
  const close = (): Promise<void> => node.close().finally(() => ports.release());
  return { port: Number(new URL(node.s3Endpoint!).port), close };
}

/** The store's own gateway runs on `minThreads` threads. */
export async function startTestStore(
  settings: Partial<OmSettings> = {},
  minThreads = Number(process.env['KONTIKI_TEST_S3_THREADS'] ?? 0),
) {
  const store = await startObjectStore({ om: { settings }, s3: { settings: { minThreads } } });
  const { om, data, cluster, close } = await connect(store.node.address);
  const port = Number(new URL(store.endpoint).port);
  const spool = await mkdtemp(join(tmpdir(), 'kontiki-spool-'));
  let count = 0;

  async function createKey(key: Omit<AccessKey, 'id' | 'secret' | 'createdMs'>) {
    const id = `TESTKEY${++count}`;
    const secret = `test/secret+of-key-${count}`;
    await om.call('createAccessKey', { key: { ...key, id, secret } });
    return new HttpClient(port, { accessKeyId: id, secretAccessKey: secret });
  }

  const alice = await createKey({ user: 'alice' });
  return {
    om,
    data,
    client: store.client,
    port,
    isThreaded: minThreads > 0,
    alice,
    bob: await createKey({ user: 'bob' }),
    anonymous: new HttpClient(port),
    credentials: alice.credentials as Credentials,
    createKey,
    /** Creates a bucket of Alice's, and returns its path. */
    async bucket(headers: Record<string, string> = {}): Promise<string> {
      const path = `/bucket-${++count}`;
      await alice.put(path, '', headers);
      return path;
    },
    /** Starts another gateway. `client` is Alice. */
    async gateway(options: Partial<S3GatewayOptions> = {}) {
      const metrics = new MetricRegistries();
      const basics = {
        spool: { fileSystem: machineFileSystem(), directory: spool },
        host: '127.0.0.1',
        port: 0,
        runtime: nodeRuntime(),
        logger: NULL_LOGGER,
      };
      const gateway = await startS3Gateway({ om, data, cluster, metrics, ...basics, ...options });
      return {
        ...gateway,
        client: new HttpClient(gateway.port, alice.credentials),
        metric: (name: string) => {
          const sample = metrics
            .list()[0]!
            .snapshot()
            .find((one) => one.name === name);
          return sample !== undefined && 'value' in sample ? sample.value : undefined;
        },
        [Symbol.asyncDispose]: gateway.close,
      };
    },
    /** Adds a node that is only a gateway, with as many threads as the store's own. */
    gatewayNode: (tls: S3Tls) =>
      startGatewayNode(store.node.address, spool, { tls, settings: { minThreads } }),
    async close(): Promise<void> {
      await close();
      await store.close();
      await rm(spool, { recursive: true });
    },
  };
}

export async function eventually(what: string, isTrue: () => unknown): Promise<void> {
  const deadlineMs = Date.now() + 60_000;
  while (!(await isTrue())) {
    assert.ok(Date.now() < deadlineMs, `still waiting: ${what}`);
    await delay(20);
  }
}

/** An XML element. */
export const x = (name: string, ...content: (string | number | boolean)[]): string =>
  `<${name}>${content.join('')}</${name}>`;

export const versioning = (status: string): string =>
  x('VersioningConfiguration', x('Status', status));
