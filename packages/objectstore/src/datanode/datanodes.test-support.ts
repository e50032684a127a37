/** Real datanodes in temporary directories, with an SCM that a test scripts. */

import { equal, ok } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { type Logger, nodeRuntime, RaftGroupId, RaftProperties, type TlsOptions } from 'kontiki';
import { loanOf } from 'kontiki/internal';
import { eventually } from 'kontiki/testing';
import { RELEASE_LEVEL } from '../db/levels.js';
import type { BlockRef, NodeRef, Pipeline } from '../model/blocks.js';
import { type PortRange, reservePorts } from '../node/ports.js';
import type { DatanodeCommand, Heartbeat, ReplicaReport } from '../rpc/api/heartbeat-api.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import type { BlockClient, WritePath } from '../rpc/datanode/block-client.js';
import { type BlockClientSettings, createBlockClient } from '../rpc/datanode/index.js';
import { machineFileSystem } from '../rpc/file-system.js';
import type { DatanodeRole } from '../rpc/role.js';
import { DATANODE_METRICS, type DatanodeSettings, startDatanode } from './index.js';
import { LossyFileSystem } from './lossy-file-system.test-support.js';
import type { ChecksumPlatform } from './threads/checksum-jobs.js';

export const KIB = 1024;
export const MIB = 1024 * KIB;

/** The log of the latest cluster: the nodes' warnings, and all that the clients say. */
export const logged: string[] = [];

const isPrinting = process.env['DATANODE_TEST_LOG'] !== undefined;
const HEARTBEAT_MS = 20;
const runtime = nodeRuntime();
const logger: Logger = {
  isEnabled: (level) => isPrinting || level === 'warn',
  log(level, message) {
    logged.push(`${level} ${message}`);
    if (isPrinting) process.stderr.write(`${level} ${message}\n`);
  },
};

export function until(what: string, condition: () => unknown): Promise<unknown> {
  return eventually(what, async () => Boolean(await condition()));
}

/** Copies an open index. LevelDB compacts on a thread of its own, which would tear the copy. */
function copyAtRest(index: string, copy: string): void {
  const sizeOf = (name: string) => statSync(`${index}/${name}`, { throwIfNoEntry: false })?.size;
  const listing = (): string =>
    readdirSync(index, { recursive: true, encoding: 'utf8' })
      .map((name) => `${name} ${sizeOf(name)}`)
      .join();
  let before: string;
  do {
    before = listing();
    rmSync(copy, { recursive: true, force: true });
    try {
      cpSync(index, copy, { recursive: true });
    } catch (error) {
      if (listing() === before) throw error;
    }
  } while (listing() !== before);
}

export interface TestOptions {
  readonly settings?: Partial<DatanodeSettings>;
  readonly raft?: Readonly<Record<string, string>>;
  readonly client?: Partial<BlockClientSettings>;
  readonly disks?: number;
  /** The level that the nodes learn at each start. Default: that of this release. */
  readonly level?: number;
  readonly checksumPlatform?: (node: TestNode) => ChecksumPlatform;
  readonly tls?: TlsOptions;
  /** Use the machine's file system as it is, with its fsyncs. */
  readonly isReal?: boolean;
}

export class TestNode {
  readonly ref: NodeRef;
  readonly directory: string;
  readonly lossy = new LossyFileSystem();
  disks: string[];
  settings: Partial<DatanodeSettings>;
  role: DatanodeRole | undefined;
  /** What the SCM knows of this run. */
  readonly replicas = new Map<number, ReplicaReport>();
  heartbeats: Heartbeat[] = [];
  term = 1;
  isFrozen = false;
  intervalMs = HEARTBEAT_MS;
  /** The node was told an interval other than the usual one. */
  isSilenced = false;
  /** False for commands that undo each other, since a repetition can run after the next one. */
  getsRepetitions = true;
  readonly #options: TestOptions;
  readonly #commands: DatanodeCommand[] = [];
  readonly #sent = new WeakSet<DatanodeCommand>();

  constructor(ref: NodeRef, directory: string, options: TestOptions) {
    this.ref = ref;
    this.directory = directory;
    this.#options = options;
    this.disks = Array.from({ length: options.disks ?? 1 }, (_, n) => `${directory}/disk${n}`);
    // With packs of this size, a piece above 256 KiB gets a file, which a test can damage.
    const defaults = { compactionDelayMs: 10, diskReserveBytes: 0, packBytes: 2 * MIB };
    this.settings = { ...defaults, ...options.settings };
  }

  get last(): Heartbeat | undefined {
    return this.heartbeats.at(-1);
  }

  async start(): Promise<void> {
    const raft = new RaftProperties();
    for (const [name, text] of Object.entries(this.#options.raft ?? {})) {
      raft.setIfUnset(name, text);
    }
    this.heartbeats = [];
    this.intervalMs = HEARTBEAT_MS;
    const call = async (_method: string, heartbeat: Heartbeat) => this.#answer(heartbeat);
    this.role = await startDatanode({
      ...{ node: this.ref, clusterId: 'cluster', directory: this.directory, raft, runtime, logger },
      ...{ bindHost: '127.0.0.1', tls: this.#options.tls, disks: this.disks },
      scm: { call } as ScmClient,
      settings: this.settings,
      checksumPlatform: this.#options.checksumPlatform?.(this),
      fileSystem: this.#options.isReal === true ? machineFileSystem() : this.lossy.fs,
      onFailure: (error) => logger.log('error', error.message),
    });
    this.role.raiseLevel(this.#options.level ?? RELEASE_LEVEL);
    await until('a heartbeat', () => this.role?.isRegistered);
  }

  async stop(): Promise<void> {
    await this.role?.close();
    this.role = undefined;
  }

  /** Cuts the power now. The result stops the node, and leaves only what was durable. */
  cutPower(): () => Promise<void> {
    const [index, copy] = [`${this.directory}/index`, `${this.directory}/index-copy`];
    copyAtRest(index, copy);
    const restore = this.lossy.capture([`${this.directory}/raft`, ...this.disks]);
    return async () => {
      await this.stop();
      restore();
      rmSync(index, { recursive: true });
      cpSync(copy, index, { recursive: true });
      rmSync(copy, { recursive: true });
    };
  }

  /** Repeats a command, as the SCM does, until it has had its effect. */
  async command(command: DatanodeCommand, isDone: () => unknown): Promise<void> {
    this.#commands.push(command);
    await until(`${command.kind} at ${this.ref.address}`, isDone);
    this.#commands.splice(this.#commands.indexOf(command), 1);
  }

  metric(name: string): number {
    const registry = this.role?.raft.metrics.acquireSet(DATANODE_METRICS, this.ref.id);
    return registry?.counter(name).value ?? 0;
  }

  pipeline(id: string): Heartbeat['pipelines'][number] | undefined {
    return this.last?.pipelines.find((report) => report.id === id);
  }

  divisionOf({ id }: Pipeline) {
    return this.role?.raft.findDivision(RaftGroupId.parse(id));
  }

  closePipeline({ id }: Pipeline, containerIds: readonly number[] = []): Promise<void> {
    const command = { kind: 'closePipeline', pipelineId: id, containerIds } as const;
    return this.command(command, () => this.pipeline(id) === undefined);
  }

  /** Closes a pipeline that keeps its log until a missing disk is written off. */
  async closeAndWriteOff({ id }: Pipeline, containerIds: readonly number[], disk: string) {
    const command = { kind: 'closePipeline', pipelineId: id, containerIds } as const;
    const first = this.heartbeats.length;
    await this.command(command, () => this.heartbeats.length > first + 10);
    ok(this.pipeline(id) !== undefined && existsSync(`${this.directory}/raft/${id}`), 'no log');
    equal(await this.role?.writeOffDisk(disk), 1);
    await this.command(command, () => this.pipeline(id) === undefined);
  }

  deleteBlocks(containerId: number, localIds: number[], pipeline?: Pipeline): Promise<void> {
    const sequence = (this.replicas.get(containerId)?.deletionSequence ?? 0) + 1;
    const deletions = [{ sequence, localIds }];
    return this.command(
      {
        kind: 'deleteBlocks',
        containerId,
        deletions,
        ...(pipeline && { pipelineId: pipeline.id }),
      },
      () => this.replicas.get(containerId)?.deletionSequence === sequence,
    );
  }

  containerDirectory(containerId: number): string {
    return `${this.disks[0]}/containers/${containerId}`;
  }

  filesOf(containerId: number): string[] {
    return readdirSync(this.containerDirectory(containerId)).sort();
  }

  flipBit(containerId: number, name: string, offset: number): void {
    const path = `${this.containerDirectory(containerId)}/${name}`;
    const bytes = readFileSync(path);
    bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
    writeFileSync(path, bytes);
  }

  #answer(heartbeat: Heartbeat) {
    this.heartbeats.push(heartbeat);
    if (heartbeat.isFullReport) this.replicas.clear();
    for (const id of heartbeat.removedContainerIds) this.replicas.delete(id);
    for (const report of heartbeat.replicas) this.replicas.set(report.containerId, report);
    const commands = this.#commands.filter((one) => this.getsRepetitions || !this.#sent.has(one));
    for (const command of commands) this.#sent.add(command);
    this.isSilenced = this.intervalMs !== HEARTBEAT_MS;
    const { term, intervalMs, isFrozen } = this;
    return { term, needsFullReport: false, commands, intervalMs, isFrozen };
  }
}

export class Datanodes {
  readonly nodes: TestNode[] = [];
  readonly client: BlockClient;
  readonly #root = mkdtempSync(`${tmpdir()}/kontiki-datanode-`);
  readonly #written = new Map<number, Uint8Array>();
  readonly #ports: PortRange[] = [];
  #lastLocalId = 0;

  private constructor({ tls, client }: TestOptions) {
    const settings = { writeTimeoutMs: 60_000, readTimeoutMs: 60_000, ...client };
    this.client = createBlockClient({ tls, runtime, logger, settings });
  }

  static async start(count: number, options: TestOptions = {}): Promise<Datanodes> {
    logged.length = 0;
    const cluster = new Datanodes(options);
    for (let n = 0; n < count; n++) {
      const ports = await reservePorts();
      cluster.#ports.push(ports);
      const ref = { id: randomUUID(), address: `127.0.0.1:${ports.port}` };
      const node = new TestNode(ref, `${cluster.#root}/${n}`, options);
      cluster.nodes.push(node);
      await node.start();
    }
    return cluster;
  }

  node(n: number): TestNode {
    return this.nodes[n] as TestNode;
  }

  /** A pipeline whose first member leads. */
  async pipeline(members = this.nodes): Promise<Pipeline> {
    const [leader, ...others] = members as [TestNode, ...TestNode[]];
    const id = randomUUID();
    const pipeline = { id, members: members.map(({ ref }) => ref), leaderId: leader.ref.id };
    const create = (node: TestNode) =>
      node.command({ kind: 'createPipeline', pipeline }, () => node.pipeline(id));
    await Promise.all(others.map(create));
    await create(leader);
    await until('a leader', () => leader.pipeline(id)?.isLeader);
    return pipeline;
  }

  newLocalId(): number {
    return ++this.#lastLocalId;
  }

  /** Writes random bytes, in uneven parts, to a new block. */
  async write(
    pipeline: Pipeline,
    containerId: number,
    length: number,
    path?: WritePath,
  ): Promise<BlockRef> {
    const localId = this.newLocalId();
    const data = runtime.random.bytes(length);
    const cut = Math.floor(length / 3);
    this.#written.set(localId, data);
    const parts = [data.subarray(0, cut), data.subarray(cut)];
    return this.client.writeBlock({ containerId, localId, pipeline }, parts, { path });
  }

  async read(node: TestNode, block: BlockRef, start = 0, end = block.length): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    for await (const part of this.client.readBlock(node.ref, block, { start, end })) {
      parts.push(Buffer.from(part));
      loanOf(part)?.release();
    }
    return Buffer.concat(parts);
  }

  bytesOf({ localId }: BlockRef): Buffer {
    return Buffer.from(this.#written.get(localId) ?? []);
  }

  /** Waits until the nodes have applied these blocks, then throws unless they serve them. */
  async assertStored(blocks: readonly BlockRef[], nodes = this.nodes): Promise<void> {
    for (const node of nodes) {
      for (const block of blocks) {
        const { containerId, commitSequenceId, localId } = block;
        const applied = () => node.replicas.get(containerId)?.commitSequenceId ?? -1;
        await until(`block ${localId} at ${node.ref.address}`, () => applied() >= commitSequenceId);
        if ((await this.read(node, block)).equals(this.bytesOf(block))) continue;
        throw new Error(`block ${localId} has other bytes at ${node.ref.address}`);
      }
    }
  }

  async closeContainer(pipeline: Pipeline, containerId: number): Promise<void> {
    const ids = pipeline.members.map(({ id }) => id);
    const members = this.nodes.filter(({ ref, role }) => ids.includes(ref.id) && role);
    const isClosed = () => members.every((n) => n.replicas.get(containerId)?.state === 'closed');
    const command = { kind: 'closeContainer', containerId, pipelineId: pipeline.id } as const;
    await Promise.all(members.map((node) => node.command(command, isClosed)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close();
    await Promise.all(this.nodes.map((node) => node.stop()));
    await Promise.all(this.#ports.map((ports) => ports.release()));
    rmSync(this.#root, { recursive: true, force: true });
  }
}
