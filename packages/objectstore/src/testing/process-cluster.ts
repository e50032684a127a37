import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { nodeRuntime } from 'kontiki';
import { join } from 'kontiki/internal';
import { type Credentials, generateCredentials } from '../client/access/access-keys.js';
import type { Redundancy } from '../model/redundancy.js';
import { type PortRange, reservePorts } from '../node/ports.js';
import { NodeProcess } from './node-process.js';

/** The options of `StoreCluster.start`. */
export interface StoreClusterOptions {
  /** The nodes that form the cluster. Default: 3. */
  readonly size?: number | undefined;
  /** The policy of the cluster. A single node needs a `--disk` in `args` for each piece. */
  readonly redundancy?: Redundancy | undefined;
  /** Where the temporary directory is made. Default: the system's. */
  readonly parentDirectory?: string | undefined;
  /** Flags of `kontiki-objectstore start`, for all nodes or for each. */
  readonly args?: readonly string[] | ((index: number, port: number) => readonly string[]);
  /** Environment variables for every node, which add to or override those of this process. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Gets each line of every node's log, with the node's index in `nodes`. */
  readonly onLog?: ((index: number, line: string) => void) | undefined;
}

/** A cluster of real node processes on loopback, in a temporary directory. */
export class StoreCluster implements AsyncDisposable {
  /** All nodes in the order of their creation, with those that are stopped. */
  readonly nodes: NodeProcess[] = [];
  /** An administrator's access key. */
  readonly credentials: Credentials = generateCredentials(nodeRuntime().random);
  /** The temporary directory that holds `node1`, `node2` and so on. `close` removes it. */
  readonly directory: string;
  readonly #options: StoreClusterOptions;
  readonly #ports: PortRange[] = [];

  private constructor(directory: string, options: StoreClusterOptions) {
    this.directory = directory;
    this.#options = options;
  }

  /** Resolves when every node is ready. */
  static async start(options: StoreClusterOptions = {}): Promise<StoreCluster> {
    const parent = options.parentDirectory ?? tmpdir();
    const cluster = new StoreCluster(await mkdtemp(join(parent, 'kontiki-store-')), options);
    try {
      const ports: number[] = [];
      while (ports.length < (options.size ?? 3)) ports.push(await cluster.#reserve());
      const peers = ports.map((port) => `127.0.0.1:${port}`).join();
      const policy = options.redundancy === undefined ? [] : ['--redundancy', options.redundancy];
      const nodes = ports.map((port) => cluster.#create(port, ['--peers', peers, ...policy]));
      await Promise.all(nodes.map((node) => node.start()));
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** For `ObjectStore.connect`. */
  get addresses(): string[] {
    return this.nodes.map(({ address }) => address);
  }

  /** Starts one more node with `--join`. */
  async addNode(args: readonly string[] = []): Promise<NodeProcess> {
    const node = this.#create(await this.#reserve(), ['--join', this.addresses.join(), ...args]);
    await node.start();
    return node;
  }

  /** Kills the nodes, and removes their data. */
  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    await Promise.all(this.#ports.splice(0).map((range) => range.release()));
    await rm(this.directory, { recursive: true, force: true });
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #reserve(): Promise<number> {
    const range = await reservePorts();
    this.#ports.push(range);
    return range.port;
  }

  #create(port: number, own: readonly string[]): NodeProcess {
    const { args = [], env, onLog } = this.#options;
    const index = this.nodes.length;
    const { id, secret } = this.credentials;
    const node = new NodeProcess({
      directory: join(this.directory, `node${index + 1}`),
      port,
      args: [...own, ...(typeof args === 'function' ? args(index, port) : args)],
      env: { KONTIKI_ACCESS_KEY: id, KONTIKI_SECRET_KEY: secret, ...env },
      onLog: (line) => onLog?.(index, line),
    });
    this.nodes.push(node);
    return node;
  }
}
