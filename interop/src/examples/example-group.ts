import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  createGroup,
  createPeer,
  RaftClient,
  RaftException,
  RaftGroupId,
  type RaftPeer,
} from 'kontiki';
import { COUNTER_GROUP_ID } from 'kontiki/examples';
import { eventually, findFreePorts } from 'kontiki/testing';
import { KONTIKI, runJavaTool, runKontiki, type ToolResult } from '../java-tool.js';
import { javaArguments } from '../peer-process.js';

export type Example = 'arithmetic' | 'counter' | 'filestore';

/** The release whose examples are run. */
const VERSION = '3.1.3';
const RUNNER = 'org.apache.ratis.examples.common.Runner';
const COUNTER_SERVER = 'org.apache.ratis.examples.counter.server.CounterServer';
/** Waits for servers that start on a busy machine, and for their elections. */
const TIMEOUT_SECONDS = 120;
const SNAPSHOT_MS = 60_000;
const TRANSFER_MS = 5_000;
/** Characters of a log that an error shows. */
const LOG_END = 4_000;

/** The timeouts of Ratis' file store, which avoid needless elections on a busy machine. */
const PROPERTIES = ['raft.server.rpc.timeout.min=2s', 'raft.server.rpc.timeout.max=3s'];

/** The servers n0, n1 ... of an example, each a Kontiki or Ratis process. */
export class ExampleGroup {
  readonly #example: Example;
  readonly #peers: readonly RaftPeer[];
  readonly #directory = mkdtempSync(join(tmpdir(), 'kontiki-examples-'));
  readonly #servers = new Map<string, ChildProcess>();
  readonly client: RaftClient;

  private constructor(example: Example, peers: readonly RaftPeer[]) {
    this.#example = example;
    this.#peers = peers;
    const groupId =
      example === 'counter' ? COUNTER_GROUP_ID : RaftGroupId.parse('demoRaftGroup123');
    this.client = RaftClient.create({ group: createGroup(groupId, peers) });
    const addresses = peers.map(({ address }) => address).join(',');
    writeFileSync(this.#configuration, `raft.server.address.list = ${addresses}\n`);
  }

  static async start(
    example: Example,
    kinds: readonly ('java' | 'kontiki')[],
  ): Promise<ExampleGroup> {
    const ports = await findFreePorts(kinds.length);
    const peers = ports.map((port, i) => createPeer({ id: `n${i}`, address: `127.0.0.1:${port}` }));
    const group = new ExampleGroup(example, peers);
    for (const [i, kind] of kinds.entries()) group.startServer(`n${i}`, kind);
    return group;
  }

  /** Starts a server on the files left by any earlier server with the same id. */
  startServer(id: string, kind: 'java' | 'kontiki'): void {
    const log = openSync(this.#logOf(id), 'a');
    const isJava = kind === 'java';
    const args = isJava ? this.#javaServer(id) : this.#kontikiServer(id);
    const server = spawn(isJava ? 'java' : process.execPath, args, {
      // The counter's server exits when its standard input closes.
      stdio: ['pipe', 'ignore', log],
      cwd: this.#directory,
      env: { ...process.env, ...this.#environment },
    });
    closeSync(log);
    this.#servers.set(id, server);
  }

  /** As a crash would. */
  async killServer(id: string): Promise<void> {
    const server = this.#servers.get(id);
    this.#servers.delete(id);
    if (server === undefined || server.exitCode !== null) return;
    const exit = once(server, 'exit');
    server.kill('SIGKILL');
    await exit;
  }

  /** Runs a command of the example's client and returns its output. */
  async kontiki(...args: string[]): Promise<string> {
    const common = ['--peers', this.peersText, '--timeout', String(TIMEOUT_SECONDS)];
    return this.#outputOf(await runKontiki([this.#example, ...args, ...common]));
  }

  /** Runs a sub-command of Java's example runner. */
  runner(subCommand: string, ...args: string[]): Promise<string> {
    return this.java(RUNNER, this.#example, subCommand, '--peers', this.peersText, ...args);
  }

  /** Runs a program of Java's examples. */
  async java(mainClass: string, ...args: string[]): Promise<string> {
    const options = { version: VERSION, environment: this.#environment } as const;
    return this.#outputOf(await runJavaTool(mainClass, args, options));
  }

  /** Makes a server snapshot all that it has applied, and returns the snapshot's index. */
  async snapshot(id: string): Promise<number> {
    const reply = await this.client.snapshotManagement(id).create(SNAPSHOT_MS, { force: true });
    return reply.logIndex;
  }

  /** The file of the snapshot that ends at this index. */
  snapshotFile(id: string, index: number): string {
    const directory = join(this.#directory, id, this.client.groupId.uuid, 'sm');
    const name = readdirSync(directory).find((one) => one.endsWith(`_${index}`));
    if (name === undefined) throw new Error(`no snapshot at ${index} in ${directory}`);
    return join(directory, name);
  }

  /** Makes this server the leader. It may lag at first, and another may be elected meanwhile. */
  async lead(id: string): Promise<void> {
    await eventually(
      () => `${id} leads\n${this.#logs}`,
      async () => {
        try {
          return (await this.client.admin().transferLeadership(id, TRANSFER_MS)).success;
        } catch (error) {
          if (error instanceof RaftException) return false;
          throw error;
        }
      },
      TIMEOUT_SECONDS * 1000,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close();
    await Promise.all([...this.#servers.keys()].map((id) => this.killServer(id)));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** The parent of the servers' storage folders, which are named by id. */
  get directory(): string {
    return this.#directory;
  }

  /** For files of a client. */
  get scratchDirectory(): string {
    return join(this.#directory, 'scratch');
  }

  /** The members, as option `--peers` takes them. */
  get peersText(): string {
    return this.#peers.map(({ id, address }) => `${id}:${address}`).join(',');
  }

  get #configuration(): string {
    return join(this.#directory, 'conf.properties');
  }

  get #environment(): Readonly<Record<string, string>> {
    return { RATIS_EXAMPLE_CONF: this.#configuration };
  }

  /** The last part of each server's log output. */
  get #logs(): string {
    const logs = [...this.#servers.keys()].map(
      (id) => `${id}: ${readFileSync(this.#logOf(id), 'utf8').slice(-LOG_END)}`,
    );
    return logs.join('\n');
  }

  #logOf(id: string): string {
    return join(this.#directory, `${id}.log`);
  }

  #kontikiServer(id: string): readonly string[] {
    const place = ['--id', id, '--peers', this.peersText, '--storage', join(this.#directory, id)];
    const properties = PROPERTIES.flatMap((property) => ['-D', property]);
    return [KONTIKI, 'server', '--stateMachine', this.#example, ...place, ...properties];
  }

  #javaServer(id: string): readonly string[] {
    const logLevel = 'warn';
    if (this.#example === 'counter') {
      return [...javaArguments(VERSION, COUNTER_SERVER, { logLevel }), id.slice(1)];
    }
    const place = ['--id', id, '--peers', this.peersText, '--storage', join(this.#directory, id)];
    return [...javaArguments(VERSION, RUNNER, { logLevel }), this.#example, 'server', ...place];
  }

  #outputOf({ output, errors, exitCode }: ToolResult): string {
    if (exitCode === 0) return output;
    throw new Error(`the client ended with ${exitCode}: ${errors}${output}\n${this.#logs}`);
  }
}
