import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { findFreePorts } from 'kontiki/testing';
import { Program } from '../compare/program.js';
import type { PlayedStore, Reply, Step } from './steps.js';

const ETCD = fileURLToPath(new URL('../../go/target/etcd', import.meta.url));

interface Waiting {
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: Error) => void;
}

/** An etcd server, driven through its own client: `go/etcd/script.go`. */
export class EtcdStore implements PlayedStore {
  readonly #folder: string;
  readonly #server: Program;
  readonly #client: ChildProcess;
  readonly #waiting = new Map<number, Waiting>();
  #steps = 0;

  private constructor(folder: string, server: Program, address: string) {
    this.#folder = folder;
    this.#server = server;
    this.#client = spawn(ETCD, ['script', address], {
      stdio: ['pipe', 'pipe', 'inherit'],
      env: { ...process.env, ETCD_CLIENT_DEBUG: 'error' },
    });
    this.#client.once('close', (code) => this.#end(`etcd's client ended with ${code}`));
    void server.ended.then((reason) => this.#end(`etcd ${reason}`));
    const { stdout } = this.#client;
    if (stdout !== null) createInterface({ input: stdout }).on('line', (line) => this.#take(line));
  }

  static async start(): Promise<EtcdStore> {
    const folder = mkdtempSync(join(tmpdir(), 'kontiki-etcd-'));
    const [client, peer] = await findFreePorts(2);
    const urls = { client: `http://127.0.0.1:${client}`, peer: `http://127.0.0.1:${peer}` };
    const server = new Program({
      name: 'etcd',
      command: ETCD,
      arguments: [
        ...['serve', '--name=e0', `--data-dir=${join(folder, 'data')}`, '--log-level=error'],
        ...[`--listen-client-urls=${urls.client}`, `--advertise-client-urls=${urls.client}`],
        ...[`--listen-peer-urls=${urls.peer}`, `--initial-advertise-peer-urls=${urls.peer}`],
        `--initial-cluster=e0=${urls.peer}`,
      ],
      logPath: join(folder, 'log'),
    });
    return new EtcdStore(folder, server, `127.0.0.1:${client}`);
  }

  play(step: Step): Promise<Reply> {
    const id = ++this.#steps;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#client.stdin?.write(`${JSON.stringify({ id, ...step })}\n`);
    });
  }

  async close(): Promise<void> {
    this.#client.kill('SIGKILL');
    await this.#server.kill();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #take(line: string): void {
    const { id, ...reply } = JSON.parse(line) as Reply & { readonly id?: number };
    if (id === undefined) return;
    this.#waiting.get(id)?.resolve(reply);
    this.#waiting.delete(id);
  }

  #end(reason: string): void {
    for (const { reject } of this.#waiting.values()) reject(new Error(reason));
    this.#waiting.clear();
  }
}
