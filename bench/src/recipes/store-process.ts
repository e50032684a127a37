import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectedStore, connectStore } from 'kontiki/recipes';
import { findFreePorts } from 'kontiki/testing';
import { nextMessage } from '../child.js';
import type { ServerUsage } from './server.js';

/** A store in a process of its own, with a temporary folder. */
export class StoreProcess {
  readonly #address: string;
  readonly directory = mkdtempSync(join(tmpdir(), 'kontiki-bench-recipes-'));
  readonly #clients: ConnectedStore[] = [];
  #child: ChildProcess | undefined;
  readonly #cleanUp = (): void => {
    this.#child?.kill('SIGKILL');
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  };

  private constructor(address: string) {
    this.#address = address;
    process.once('exit', this.#cleanUp);
  }

  static async start(): Promise<StoreProcess> {
    const [port] = await findFreePorts(1);
    const server = new StoreProcess(`127.0.0.1:${port}`);
    await server.restart();
    return server;
  }

  /** Kills the server and starts it again. Returns its usage once it has loaded its snapshot. */
  async restart(): Promise<ServerUsage> {
    await this.#stop();
    this.#child = fork(new URL('./server.js', import.meta.url), [this.#address, this.directory]);
    return (await nextMessage(this.#child)) as ServerUsage;
  }

  async connect(): Promise<ConnectedStore> {
    const options = { 'raft.client.rpc.request.timeout': '60s' };
    const store = await connectStore(this.#address, { options });
    this.#clients.push(store);
    return store;
  }

  async usage(): Promise<ServerUsage> {
    if (this.#child === undefined) throw new Error('the server is not running');
    this.#child.send('usage');
    return (await nextMessage(this.#child)) as ServerUsage;
  }

  /** The total size of the files whose names start with `name`. */
  diskBytes(name: string): number {
    return readdirSync(this.directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && entry.name.startsWith(name))
      .map((entry) => statSync(join(entry.parentPath, entry.name), { throwIfNoEntry: false }))
      .reduce((sum, stats) => sum + (stats?.size ?? 0), 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
    process.off('exit', this.#cleanUp);
    this.#cleanUp();
  }

  async #stop(): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((store) => store.close()));
    if (this.#child?.kill('SIGKILL') === true) await once(this.#child, 'exit');
    this.#child = undefined;
  }
}
