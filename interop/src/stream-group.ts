import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import {
  createGroup,
  createPeer,
  RaftClient,
  RaftException,
  type RaftGroup,
  RaftGroupId,
  RaftServer,
  RoutingTable,
} from 'kontiki';
import { FileStoreClient, FileStoreStateMachine } from 'kontiki/examples';
import { eventually, findFreePorts } from 'kontiki/testing';
import { makeCertificates, type PeerTls } from './certificates.js';
import { javaArguments } from './peer-process.js';
import { within } from './within.js';

export type Kind = 'java' | 'kontiki';

/** A busy machine must cause neither elections nor timeouts. */
const SETTINGS = {
  'raft.datastream.type': 'NETTY',
  'raft.server.rpc.timeout.min': '5s',
  'raft.server.rpc.timeout.max': '8s',
  'raft.server.rpc.first-election.timeout.min': '1s',
  'raft.server.rpc.first-election.timeout.max': '2s',
  'raft.server.read.option': 'LINEARIZABLE',
  'raft.client.data-stream.request.timeout': '60s',
} as const;

function commandLine(name: string, values: Readonly<Record<string, string | number>>): string {
  const fields = Object.entries(values).map(([key, one]) => `${key}=${encodeURIComponent(one)}`);
  return ['1', name, ...fields].join('\t');
}

/** `StreamServer` or `StreamLoad`, which answer with one line of JSON for each command. */
class JavaProgram {
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #lines: AsyncIterator<string>;

  constructor(name: string, values: Readonly<Record<string, string>>) {
    const logLevel = process.env['KONTIKI_INTEROP_LOG'] ?? 'off';
    const args = javaArguments('3.3.0', `kontiki.interop.${name}`, { logLevel });
    const child = spawn('java', [...args, commandLine(name, values)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#process = child;
    this.#exited = once(child, 'close');
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  /** Without a command, waits until it is ready. Rejects with the error in the answer. */
  async ask(command?: string): Promise<void> {
    if (command !== undefined) this.#process.stdin?.write(`${command}\n`);
    const { done, value } = await within(this.#lines.next(), command ?? 'start');
    const { error } = done === true ? { error: 'the Java program has ended' } : JSON.parse(value);
    if (error !== undefined) throw new Error(error);
  }

  async kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exited;
  }
}

/** Servers n0, n1 and n2 that store data streams as files, and a client of each kind. */
export class StreamGroup {
  readonly files: FileStoreClient;
  readonly #directory = mkdtempSync(join(tmpdir(), 'kontiki-streams-'));
  readonly #content = randomBytes(3 << 20);
  readonly #group: RaftGroup;
  readonly #tls: PeerTls | undefined;
  readonly #client: RaftClient;
  readonly #kontiki = new Map<string, { server: RaftServer; machine: FileStoreStateMachine }>();
  readonly #javaClient: JavaProgram;
  readonly #java: JavaProgram[];

  private constructor(kinds: readonly Kind[], ports: readonly number[], tls: boolean) {
    const peers = kinds.map((_, i) =>
      createPeer({
        id: `n${i}`,
        address: `127.0.0.1:${ports[2 * i]}`,
        dataStreamAddress: `127.0.0.1:${ports[2 * i + 1]}`,
      }),
    );
    this.#group = createGroup(RaftGroupId.parse(randomUUID()), peers);
    this.#tls = tls ? makeCertificates(this.#directory, ['all']).get('all') : undefined;
    this.#client = RaftClient.create({ group: this.#group, options: SETTINGS, ...this.#slots });
    this.files = new FileStoreClient(this.#client);
    const content = join(this.#directory, 'content');
    writeFileSync(content, this.#content);
    const common = {
      group: this.#group.groupId.uuid,
      peers: peers.map((one) => `${one.id}|${one.address}|||||${one.dataStreamAddress}`).join(),
      ...SETTINGS,
      ...this.#tls?.files,
    };
    this.#javaClient = new JavaProgram('StreamLoad', { ...common, content });
    this.#java = [this.#javaClient];
    const ids = peers.filter((_, i) => kinds[i] === 'java').map(({ id }) => id);
    if (ids.length > 0) {
      const values = { ...common, ids: ids.join(), directory: this.#directory };
      this.#java.push(new JavaProgram('StreamServer', values));
    }
    for (const { id } of peers) if (!ids.includes(id)) this.#createKontiki(id);
  }

  static async start(kinds: readonly Kind[], tls: boolean): Promise<StreamGroup> {
    const group = new StreamGroup(kinds, await findFreePorts(2 * kinds.length), tls);
    try {
      await Promise.all(group.#java.map((program) => program.ask()));
      await Promise.all([...group.#kontiki.values()].map(({ server }) => server.start()));
    } catch (error) {
      await group.close();
      throw error;
    }
    return group;
  }

  async lead(id: string): Promise<void> {
    await eventually(`${id} leads`, async () => {
      try {
        return (await this.#client.admin().transferLeadership(id, 5_000)).success;
      } catch (error) {
        if (error instanceof RaftException) return false;
        throw error;
      }
    });
  }

  /** A `route` of one server is its default star; a longer one is a chain. */
  async put(
    client: Kind,
    route: readonly string[],
    path: string,
    sizeBytes: number,
    declaredBytes = sizeBytes,
  ): Promise<void> {
    if (client === 'java') {
      const values = { route: route.join(), path, sizeBytes, declaredBytes };
      return this.#javaClient.ask(commandLine('put', values));
    }
    const [primary = ''] = route;
    const options = route.length > 1 ? { routingTable: RoutingTable.chain(route) } : { primary };
    const output = this.files.createWriteStream(path, declaredBytes, options);
    await output.end(this.#content.subarray(0, sizeBytes)).close();
  }

  /** Reads a range of a file as a read-only stream, and compares it with what was sent. */
  async expectRead(
    client: Kind,
    serverId: string,
    path: string,
    range: { readonly offset: number; readonly length: number },
  ): Promise<void> {
    const target = join(this.#directory, 'read');
    if (client === 'java') {
      await this.#javaClient.ask(commandLine('get', { server: serverId, path, target, ...range }));
    }
    const read =
      client === 'java'
        ? readFileSync(target)
        : await buffer(this.files.createReadStream(path, range, { serverId }));
    const sent = this.#content.subarray(range.offset, range.offset + range.length);
    assert.ok(read.equals(sent), `${path} from ${serverId} differs`);
  }

  /** Waits until every server has the file, and compares it with what was sent. */
  async expectFile(path: string, sizeBytes: number): Promise<void> {
    for (const { id } of this.#group.peers) {
      const machine = this.#kontiki.get(id)?.machine;
      const file = await eventually(`${id} has ${path}`, () => {
        const found = machine ? machine.dataFileOf(path) : join(this.#filesOf(id), path);
        return found !== undefined && existsSync(found) && found;
      });
      assert.ok(readFileSync(file).equals(this.#content.subarray(0, sizeBytes)), `${file} differs`);
    }
  }

  /** Waits until the temporary file of a stream of Kontiki's client exists, or does not. */
  async expectPartFile(id: string, streamId: number, exists: boolean): Promise<void> {
    const names = [this.#client.id.uuid, this.#client.id].map((one) => `${one}_${streamId}.part`);
    const isThere = () => readdirSync(this.#filesOf(id)).some((name) => names.includes(name));
    await eventually(`the temporary file at ${id} exists: ${exists}`, () => isThere() === exists);
  }

  async close(): Promise<void> {
    await this.#client.close();
    await Promise.all(this.#java.map((program) => program.kill()));
    await Promise.all([...this.#kontiki.values()].map(({ server }) => server.close()));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  get #slots() {
    return this.#tls === undefined ? {} : { tls: { default: this.#tls.options } };
  }

  #filesOf(id: string): string {
    return join(this.#directory, id, 'files');
  }

  #createKontiki(id: string): void {
    const machine = new FileStoreStateMachine({ directory: this.#filesOf(id) });
    const server = RaftServer.create({
      id,
      group: this.#group,
      stateMachine: machine,
      options: { ...SETTINGS, 'raft.server.storage.dir': [join(this.#directory, id, 'raft')] },
      ...this.#slots,
    });
    this.#kontiki.set(id, { server, machine });
  }
}
