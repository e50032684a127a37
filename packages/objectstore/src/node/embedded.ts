import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'kontiki/internal';
import type { ObjectStore } from '../client/object-store.js';
import { StoreError } from '../model/errors.js';
import { GENERATED_KEY_FILE } from './config/master-keys.js';
import type { NodeOptions } from './config/options.js';
import { machinePlatform } from './platform.js';
import { reservePorts } from './ports.js';
import type { NodeDirectory } from './startup/node-file.js';
import { type StoreNode, startNodeOn } from './store-node.js';

/** The options of `startObjectStore`: those of a node, without its address, peers and roles. */
export interface ObjectStoreOptions
  extends Omit<NodeOptions, 'directory' | 'address' | 'port' | 'peers' | 'join' | 'roles'> {
  /** Default: a temporary one, which is removed at the end. */
  readonly directory?: string | undefined;
}

/** The argument of the AWS SDK's `new S3Client(...)`. */
export interface S3ClientConfig {
  /** The URL of the store's S3 gateway. */
  endpoint: string;
  /** Always `us-east-1`. */
  region: string;
  /** Always true, so that the bucket is named in the path and not in the host name. */
  forcePathStyle: boolean;
  /** An administrator's access key. */
  credentials: { accessKeyId: string; secretAccessKey: string };
}

/** A single node in this process. */
export interface EmbeddedStore extends AsyncDisposable {
  /** The URL of S3. */
  readonly endpoint: string;
  /** For `new S3Client(config)` of Amazon's SDK. */
  readonly config: S3ClientConfig;
  /** The same as environment variables, for child processes. */
  readonly env: Readonly<Record<string, string>>;
  /** Reaches the store without a gateway, and with full control. */
  readonly client: ObjectStore;
  /** The node that runs the store. */
  readonly node: StoreNode;
  /** Stops the store, and removes its directory if that was temporary. */
  close(): Promise<void>;
}

const REGION = 'us-east-1';

/** Temporary directories to remove if the process exits without closing their stores. */
const temporary = new Set<string>();
const REMOVE = { recursive: true, force: true, maxRetries: 3 };

function removeTemporary(): void {
  for (const directory of temporary) rmSync(directory, REMOVE);
}

/** Starts a real, durable store on free loopback ports, for tests and local development. */
export async function startObjectStore(options: ObjectStoreOptions = {}): Promise<EmbeddedStore> {
  const ports = await reservePorts();
  let created: string | undefined;
  let node: StoreNode | undefined;
  const close = async (): Promise<void> => {
    try {
      await node?.close();
    } finally {
      await ports.release();
      if (created !== undefined) await rm(created, REMOVE);
      if (created !== undefined) temporary.delete(created);
      if (temporary.size === 0) process.off('exit', removeTemporary);
    }
  };
  try {
    let { directory } = options;
    if (directory === undefined) {
      created = await mkdtemp(join(tmpdir(), 'kontiki-objectstore-'));
      directory = created;
      if (temporary.size === 0) process.on('exit', removeTemporary);
      temporary.add(created);
    }
    const s3 = { port: 0, ...options.s3 };
    const all = { ...options, directory, port: ports.port, s3 };
    const prepareDirectory = options.masterKeys === undefined ? generateMasterKey : undefined;
    // Tests start copies of one prepared directory side by side.
    node = await startNodeOn({ ...machinePlatform(), hosts: undefined }, all, {
      mayBeCopy: true,
      prepareDirectory,
    });
    return { ...accessTo(node), client: node.client, node, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Beside the data, it protects nothing. It is there so that a test can ask for encryption. */
async function generateMasterKey({ path: root, mirror }: NodeDirectory): Promise<void> {
  if (await mirror.fileSystem.exists(join(root, GENERATED_KEY_FILE))) return;
  const key = randomBytes(32).toString('base64');
  // The mirror's own file system cannot give a file a mode.
  await mirror.copies.change(async ({ fs, path: directory }) => {
    const path = join(directory, GENERATED_KEY_FILE);
    const unfinished = `${path}.new`;
    await writeFile(unfinished, key, { mode: 0o600, flush: true });
    await rename(unfinished, path);
    await fs.syncDirectory(directory);
  });
}

function accessTo(node: StoreNode): Pick<EmbeddedStore, 'endpoint' | 'config' | 'env'> {
  const { s3Endpoint: endpoint, accessKey } = node;
  if (endpoint === undefined || accessKey === undefined) {
    throw new StoreError(
      'InvalidConfiguration',
      "this directory's node has no S3 gateway or no administrator's key: use startNode",
    );
  }
  const credentials = { accessKeyId: accessKey.id, secretAccessKey: accessKey.secret };
  return {
    endpoint,
    config: { endpoint, region: REGION, forcePathStyle: true, credentials },
    env: {
      AWS_ENDPOINT_URL: endpoint,
      AWS_REGION: REGION,
      AWS_ACCESS_KEY_ID: accessKey.id,
      AWS_SECRET_ACCESS_KEY: accessKey.secret,
    },
  };
}
