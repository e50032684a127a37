/** A store of real processes with `--ozone`, and Ozone's clients configured for it. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before } from 'node:test';
import { ObjectStore } from 'kontiki-objectstore';
import { type NodeProcess, StoreCluster } from 'kontiki-objectstore/testing';
import { Driver } from './driver.js';
import {
  clientProperties,
  type Finished,
  GRPC_TRANSPORT,
  type Program,
  type Properties,
  prepare,
  run,
  SERVICE_ID,
  writeConfiguration,
} from './launcher.js';

export const MIB = 1024 * 1024;
/** Small, so that a key of several blocks is cheap. */
export const BLOCK_BYTES = 16 * MIB;
export const OFS = `ofs://${SERVICE_ID}`;
/** The setting that makes one command use gRPC. */
export const GRPC = `ozone.om.transport.class=${GRPC_TRANSPORT}`;

/** Of a node's nine ports, the one for metrics and the last. */
const portsOf = (port: number) => ({ grpcPort: port + 6, rpcPort: port + 8 });

export interface TestFile {
  readonly path: string;
  readonly bytes: Buffer;
}

export class Lab {
  readonly cluster: StoreCluster;
  readonly store: ObjectStore;
  #driver: Promise<Driver> | undefined;
  #count = 0;

  private constructor(cluster: StoreCluster, store: ObjectStore) {
    this.cluster = cluster;
    this.store = store;
  }

  static async start(size: number, args: readonly string[] = []): Promise<Lab> {
    const cluster = await StoreCluster.start({
      size,
      args: (_index, port) => [
        ...['--ozone', '--metrics-port', '0', '--set', `ozone.blockBytes=${BLOCK_BYTES}`],
        ...['--ozone-port', String(portsOf(port).rpcPort)],
        ...['--ozone-grpc-port', String(portsOf(port).grpcPort)],
        ...args,
      ],
      onLog: (index, line) =>
        process.env['KONTIKI_TEST_LOG'] && process.stderr.write(`${index} ${line}\n`),
    });
    return new Lab(cluster, await ObjectStore.connect(cluster.addresses));
  }

  /** Runs a command of `Driver.java`, which must succeed, and resolves to its output. */
  async ok(...words: string[]): Promise<string> {
    return await (await this.#started()).ok(...words);
  }

  async fails(...words: string[]): Promise<string> {
    return await (await this.#started()).fails(...words);
  }

  /** A further `Driver.java`, which the caller ends. */
  startDriver(properties: Properties): Promise<Driver> {
    return Driver.start(this.#configure(properties));
  }

  /** Runs a program in a JVM of its own. It must succeed. */
  async run(
    program: Program,
    args: readonly string[],
    options: { properties?: Properties; jvmOptions?: readonly string[] } = {},
  ): Promise<Finished> {
    await prepare([program]);
    const { properties, jvmOptions = [] } = options;
    const configuration = this.#configure(properties);
    // The others run once or twice.
    const start = { isQuickStart: true, isArchived: program === 's3a' };
    const finished = await run(program, { configuration, args, jvmOptions, ...start });
    const { status, stdout, stderr } = finished;
    assert.equal(status, 0, `${program} ${args.join(' ')}\n${stdout}\n${stderr.slice(-6000)}`);
    return finished;
  }

  /** A name in the temporary directory. */
  path(): string {
    return join(this.cluster.directory, `file${++this.#count}`);
  }

  file(size: number): TestFile {
    const [path, bytes] = [this.path(), randomBytes(size)];
    writeFileSync(path, bytes);
    return { path, bytes };
  }

  /** Both Ozone's shell and our client must read `bytes`. `bucket` is `/volume/bucket`. */
  async expectKey(bucket: string, key: string, bytes: Buffer, ...flags: string[]): Promise<void> {
    const path = this.path();
    await this.ok('sh', ...flags, 'key', 'get', `${bucket}/${key}`, path);
    assert.ok(readFileSync(path).equals(bytes), `Ozone's client read other bytes from ${key}`);
    assert.ok(
      (await this.store.getBytes(bucket, key)).equals(bytes),
      `we read other bytes: ${key}`,
    );
  }

  async omLeader(): Promise<NodeProcess> {
    const { om } = await this.store.admin.status();
    const leader = om?.members.find(({ id }) => id === om.leaderId);
    const node = this.cluster.nodes.find(({ address }) => address === leader?.address);
    assert.ok(node, `no OM leader in ${JSON.stringify(om)}`);
    return node;
  }

  async close(): Promise<void> {
    try {
      await (await this.#driver)?.close();
    } finally {
      await this.store.close();
      await this.cluster.close();
    }
  }

  #started(): Promise<Driver> {
    this.#driver ??= Driver.start(this.#configure());
    return this.#driver;
  }

  #configure(properties: Properties = {}): string {
    const oms = this.cluster.nodes.map(({ port }) => portsOf(port));
    return writeConfiguration(this.path(), { ...clientProperties(oms), ...properties });
  }
}

/** One lab for the tests of a suite, as the result of a function. */
export function sharedLab(size: number, args: readonly string[] = []): () => Lab {
  let lab: Lab;
  before(async () => {
    lab = await Lab.start(size, args);
  });
  after(() => lab?.close());
  return () => lab;
}
