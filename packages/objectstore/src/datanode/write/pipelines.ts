import {
  type Division,
  INITIAL_TERM_INDEX,
  RaftGroupId,
  type RaftServer,
  readStoredLog,
  type StoredEntry,
  type TermIndex,
} from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { codeOf } from '../../common/files.js';
import { logEvent } from '../../common/log-events.js';
import type { BlockId, NodeRef, Pipeline } from '../../model/blocks.js';
import { messageOf } from '../../model/errors.js';
import { assertRule } from '../../model/rules.js';
import { decodeRequest } from '../../proto/datanode-request.js';
import { Command } from '../../proto/datanode-types.js';
import type { PipelineReport } from '../../rpc/api/heartbeat-api.js';
import { groupOf } from '../../rpc/datanode/pipeline-group.js';
import type { Container } from '../storage/container.js';
import { APPLIED, PIPELINES, type PipelineRow } from '../storage/rows.js';
import { Applier } from './apply.js';
import { FollowerLag } from './follower-lag.js';
import { PipelineMachine, type PipelineMachineDependencies } from './state-machine.js';

interface Member {
  row: PipelineRow;
  readonly order: Semaphore;
  machine?: PipelineMachine;
  /** Why its group does not run. */
  failure?: string;
  /** Its group is being created. */
  isNew: boolean;
  /** All is sealed but the containers of a missing disk, for which the log is kept. */
  isWaiting?: boolean;
  /** Present while this member leads the pipeline. */
  lag?: FollowerLag | undefined;
}

/** A log that cannot be read is renamed, and is not removed. */
const UNREADABLE_SUFFIX = '.unreadable';

/** This datanode's members of pipelines, from their creation to the sealing of their containers. */
export class Pipelines {
  readonly #deps: PipelineMachineDependencies;
  readonly #server: RaftServer;
  readonly #members = new Map<string, Member>();

  constructor(dependencies: PipelineMachineDependencies, server: RaftServer) {
    this.#deps = dependencies;
    this.#server = server;
  }

  get size(): number {
    return this.#members.size;
  }

  /** Before the server starts: loads the pipelines, and finishes the closes that had begun. */
  async load(): Promise<void> {
    for (const [id, row] of await this.#deps.environment.index.all(PIPELINES)) {
      const member: Member = { row, order: new Semaphore(1), isNew: false };
      this.#members.set(id, member);
      const [absent] = this.#absent(id);
      if (row.closingWith !== undefined) await this.#seal(member);
      else if ((await this.#logDirectory(id)) === undefined) member.failure = 'its log is gone';
      else if (absent !== undefined) member.failure = `container ${absent.id} is missing here`;
    }
  }

  /** The state machine registry of the server. */
  createMachine({ uuid }: RaftGroupId): PipelineMachine | undefined {
    const member = this.#members.get(uuid);
    if (member === undefined || member.failure !== undefined) return undefined;
    member.machine = new PipelineMachine(this.#deps, member.row);
    return member.machine;
  }

  /** Opens the groups one by one, so that a broken log fails only its own pipeline. */
  async recoverEach(): Promise<void> {
    for (const member of this.#members.values()) {
      if (member.failure === undefined) await this.#addGroup(member, false);
    }
  }

  get reports(): PipelineReport[] {
    const members = [...this.#members.values()].filter(({ isNew }) => !isNew);
    return members.map((member) => {
      const { id } = member.row;
      const failure = this.#failureOf(member);
      const isLeader = this.#divisionOf(id)?.isLeaderReady === true;
      const laggingIds = this.#laggingIn(member, isLeader);
      return {
        ...{ id, isLeader, ...(failure !== undefined && { failure }) },
        ...(laggingIds.length > 0 && { laggingIds }),
      };
    });
  }

  /** The other members of the pipelines that run. */
  get partners(): NodeRef[] {
    // The admission of each write asks for them.
    const byId = new Map<string, NodeRef>();
    for (const { failure, row } of this.#members.values()) {
      if (failure !== undefined) continue;
      for (const node of row.members) if (node.id !== this.#deps.nodeId) byId.set(node.id, node);
    }
    return [...byId.values()];
  }

  /** The paths of logs that belong to no pipeline, such as those that could not be read. */
  async orphanLogs(): Promise<string[]> {
    const { fs } = this.#deps.environment;
    const paths: string[] = [];
    for (const root of this.#server.properties.get('raft.server.storage.dir')) {
      const before = new Set(this.#members.keys());
      for (const { name } of (await fs.exists(root)) ? await fs.list(root) : []) {
        const isLog = /^[\da-f-]{36}$/.test(name) || name.endsWith(UNREADABLE_SUFFIX);
        if (isLog && !before.has(name) && !this.#members.has(name)) paths.push(`${root}/${name}`);
      }
    }
    return paths;
  }

  /** Whether this member's log is intact, so that it may create the pipeline's containers. */
  isRunning(id: string): boolean {
    const member = this.#members.get(id);
    return member !== undefined && !member.isNew && member.failure === undefined;
  }

  /**
   * Whether this member has stopped for good, and applies nothing until the SCM closes it again.
   */
  isAtRest(id: string): boolean {
    const member = this.#members.get(id);
    return member === undefined || member.isWaiting === true;
  }

  async create(pipeline: Pipeline): Promise<void> {
    if (this.#members.has(pipeline.id)) return;
    const { environment, nodeId, onNews } = this.#deps;
    if (!groupOf(pipeline).peers.some(({ id }) => id === nodeId)) {
      throw new Error('this node is not one of its members');
    }
    const member: Member = { row: pipeline, order: new Semaphore(1), isNew: true };
    this.#members.set(pipeline.id, member);
    await member.order.run(async () => {
      environment.index.write((tx) => tx.put(PIPELINES, pipeline.id, pipeline));
      await environment.index.flush();
      await this.#addGroup(member, true);
      member.isNew = false;
      onNews();
    });
  }

  async closeContainer(pipelineId: string, containerId: number): Promise<void> {
    if (this.#divisionOf(pipelineId)?.isLeaderReady !== true) return;
    await this.#members.get(pipelineId)?.machine?.closeContainer(containerId);
  }

  /** See `PipelineMachine.settle`. False if this node does not lead the pipeline. */
  async settle(pipelineId: string, block: BlockId, isFinal: boolean): Promise<boolean> {
    const machine = this.#members.get(pipelineId)?.machine;
    if (machine === undefined || this.#divisionOf(pipelineId)?.isLeaderReady !== true) return false;
    await machine.settle(block, isFinal);
    return true;
  }

  /** See the command `closePipeline`. */
  async close(id: string, containerIds: readonly number[]): Promise<void> {
    const member = this.#members.get(id);
    await member?.order.run(async () => {
      if (this.#members.get(id) !== member) return;
      if (member.isWaiting === true && this.#absent(id).length > 0) return;
      const { index } = this.#deps.environment;
      member.failure ??= 'it is closing';
      member.machine?.stop();
      const division = this.#divisionOf(id);
      if (division !== undefined) {
        const keepLog = { deleteDirectory: false, renameDirectory: false };
        await this.#server.removeGroup(division.groupId, keepLog);
      }
      member.row = { ...member.row, closingWith: containerIds };
      // The index keeps its order, so this is durable no later than anything that sealing applies.
      index.write((tx) => tx.put(PIPELINES, id, member.row));
      await this.#seal(member);
    });
  }

  /** Call it before the server is closed. */
  stop(): void {
    for (const { machine } of this.#members.values()) machine?.stop();
  }

  async #addGroup(member: Member, isNew: boolean): Promise<void> {
    try {
      await this.#server.addGroup(groupOf(member.row), isNew);
    } catch (error) {
      this.#deps.environment.signal.throwIfAborted();
      member.failure = `its log cannot be opened: ${messageOf(error)}`;
      const text = `pipeline ${member.row.id} must be closed: ${member.failure}`;
      this.#deps.environment.logger.log('error', text, logEvent({ code: 'pipeline-failed' }));
    }
  }

  #divisionOf(id: string): Division | undefined {
    return this.#server.findDivision(RaftGroupId.parse(id));
  }

  #failureOf({ row, failure, machine }: Member): string | undefined {
    const known = failure ?? machine?.failure ?? this.#divisionOf(row.id)?.failure?.message;
    if (known !== undefined) return known;
    const lost = this.#deps.containers
      .unclosed(row.id)
      .find((one) => one.row.state === 'sealed' || one.isAbsent);
    return lost && `container ${lost.id} cannot be written here`;
  }

  #laggingIn(member: Member, isLeader: boolean): string[] {
    const division = isLeader ? this.#divisionOf(member.row.id) : undefined;
    member.lag = division && (member.lag ?? new FollowerLag());
    if (division === undefined || member.lag === undefined) return [];
    const nowMs = this.#deps.environment.runtime.clock.nowMs();
    return member.lag.among(division.followerIndices, division.commitIndex, nowMs);
  }

  /** The open containers of a pipeline whose disk is missing. */
  #absent(id: string): Container[] {
    const { containers } = this.#deps;
    return containers.unclosed(id).filter((one) => one.row.state === 'open' && one.isAbsent);
  }

  /**
   * Applies the rest of the log of a stopped group, seals its containers, and removes it. The log
   * may be the only record of acknowledged blocks in a container whose disk is missing. It is then
   * kept until that container is back, is replaced by a copy, or is written off.
   */
  async #seal(member: Member): Promise<void> {
    const { environment, containers, onNews } = this.#deps;
    const { index, fs, tasks } = environment;
    const { id, closingWith = [] } = member.row;
    member.failure ??= 'it is closing';
    member.isWaiting = false;
    const directory = await this.#logDirectory(id);
    const logEnd = directory === undefined ? undefined : await this.#applyRest(id, directory);
    for (const containerId of logEnd === undefined ? [] : closingWith) {
      if (!this.#isForeign(containerId, id)) containers.ofPipeline(containerId, id);
    }
    for (const container of containers.unclosed(id)) {
      if (container.row.state !== 'open' || container.isAbsent) continue;
      container.seal(logEnd);
    }
    // Both are decided before the flush: what a repair changes during it is not durable after it.
    const isWaiting = this.#absent(id).length > 0;
    const isNeeded = logEnd === undefined && containers.unclosed(id).some(({ row }) => !row.logEnd);
    await index.flush();
    member.isWaiting = isWaiting;
    if (member.isWaiting) return onNews();
    const isSealed = containers.unclosed(id).every(({ row }) => row.state === 'sealed');
    assertRule(isSealed, 'O-12', `the log of pipeline ${id} would go before its open containers`);
    if (directory !== undefined) {
      await (isNeeded
        ? fs.rename(directory, directory + UNREADABLE_SUFFIX)
        : fs.removeTree(directory));
    }
    // An earlier attempt may have removed the directory, and ended before its fsync.
    for (const root of this.#server.properties.get('raft.server.storage.dir')) {
      if (await fs.exists(root)) await fs.syncDirectory(root);
    }
    index.write((tx) => {
      tx.delete(PIPELINES, id);
      tx.delete(APPLIED, id);
    });
    this.#members.delete(id);
    for (const container of containers.values()) {
      if (container.row.state !== 'deleted' || container.row.pipelineId !== id) continue;
      const purge = async () => container.row.state === 'deleted' && containers.purge(container);
      tasks.add(`remove container ${container.id}`, container.exclusive(purge));
    }
    onNews();
  }

  /** Returns the end of the log, or undefined if some of it is lost. */
  async #applyRest(id: string, directory: string): Promise<TermIndex | undefined> {
    const { index, fs, logger } = this.#deps.environment;
    const applied = index.get(APPLIED, id) ?? INITIAL_TERM_INDEX;
    let entries: readonly StoredEntry[];
    try {
      const log = await readStoredLog(directory, { from: applied.index + 1, fileSystem: fs });
      entries = log.entries;
      const hasGap = entries.some((entry, n) => entry.index !== applied.index + 1 + n);
      if (hasGap || (log.last === undefined && applied.index >= 0)) {
        throw new Error('entries are missing');
      }
    } catch (error) {
      // This says nothing about the log, and the SCM repeats its command.
      if (codeOf(error) === 'EMFILE' || codeOf(error) === 'ENFILE') throw error;
      logger.log('error', `the log of pipeline ${id} cannot be read: ${messageOf(error)}`);
      return undefined;
    }
    const applier = new Applier(this.#deps, id);
    await applier.recover(applied.index);
    let isInOrder = true;
    for (const { term, index: at, logData } of entries) {
      const request = logData && decodeRequest(logData);
      if (request === undefined || request.command === Command.StreamInit) continue;
      // Only a close that is known to be committed proves that the replica is complete.
      if (request.command === Command.CloseContainer) continue;
      if (this.#isForeign(request.containerId, id)) continue;
      await applier.verify(request);
      if (this.#absent(id).some((one) => one.id === request.containerId)) isInOrder = false;
      else applier.apply(request, { term, index: at }, isInOrder);
      await index.capacity();
    }
    const { term, index: end } = entries.at(-1) ?? applied;
    return { term, index: end };
  }

  #isForeign(containerId: number, pipelineId: string): boolean {
    return this.#deps.containers.get(containerId)?.isForeignTo(pipelineId) === true;
  }

  async #logDirectory(id: string): Promise<string | undefined> {
    for (const root of this.#server.properties.get('raft.server.storage.dir')) {
      if (await this.#deps.environment.fs.exists(`${root}/${id}`)) return `${root}/${id}`;
    }
    return undefined;
  }
}
