import {
  BaseStateMachine,
  type LogEntry,
  logDataOf,
  type RaftClientRequest,
  type RaftPeer,
  ResourceUnavailableException,
  type RoleInfo,
  type SnapshotInfo,
  type StateMachineDataApi,
  StateMachineException,
  type StateMachineServer,
  type StateMachineStreamApi,
  type TermIndex,
  type TransactionContext,
} from 'kontiki';
import { logEvent } from '../../common/log-events.js';
import type { BlockId, NodeRef, Pipeline } from '../../model/blocks.js';
import { type Chunk, sameChunk } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import { decodeRequest, encodeRequest, splitFrame } from '../../proto/datanode-request.js';
import { encodeResponse } from '../../proto/datanode-response.js';
import {
  Command,
  createRequest,
  type DatanodeRequest,
  Result,
} from '../../proto/datanode-types.js';
import { APPLIED } from '../storage/rows.js';
import {
  admit,
  checkMatch,
  checkWrite,
  refusal,
  unknownChunks,
  writableContainer,
} from './admission.js';
import { Applier, type ApplierDependencies } from './apply.js';
import { openBlockStream, parseStreamHeader } from './block-stream.js';
import { COMMIT_MARKER, EntryData, type EntryDataDependencies } from './entry-data.js';
import type { LocalRequest } from './local-writes.js';

/** What the pipelines of one datanode hold as leaders. */
export interface LeaderMemory {
  /** The size of the writes that are logged and not applied. */
  pendingBytes: number;
}

export interface PipelineMachineDependencies
  extends ApplierDependencies,
    Pick<EntryDataDependencies, 'connections' | 'fetches'> {
  readonly nodeId: string;
  readonly memory: LeaderMemory;
  /** Whether a writer in this process has sent the request. */
  isLocal(request: RaftClientRequest): request is LocalRequest;
  /** The pipeline's report has changed. */
  onNews(): void;
}

/** A log entry on its way through this member. */
interface Write {
  readonly request: DatanodeRequest;
  /** `unseen`: it was stored by an earlier run. A promise: it is being stored. */
  data: 'unseen' | 'stored' | Promise<void>;
  /** Leader: the leadership whose pending bytes include it. */
  leadership?: object | undefined;
}

const newWrite = (request: DatanodeRequest): Write => ({ request, data: 'unseen' });

const DONE = Promise.resolve();

/** The state machine of one pipeline. Its state is in the index, so a snapshot is a flush. */
export class PipelineMachine extends BaseStateMachine {
  /** Why the pipeline must be closed. */
  failure: string | undefined;
  readonly #deps: PipelineMachineDependencies;
  readonly #id: string;
  readonly #peers: readonly NodeRef[];
  readonly #data: EntryData;
  readonly #applier: Applier;
  readonly #ownMessages = new WeakSet<Uint8Array>();
  /** Leader: the writes whose bytes another thread is verifying. */
  readonly #verifying = new Set<DatanodeRequest>();
  #server: StateMachineServer | undefined;
  #leaderId: string | undefined;
  #leadership = { pendingBytes: 0 };
  #snapshot: TermIndex | undefined;
  #applyFailure: unknown;

  constructor(dependencies: PipelineMachineDependencies, { id, members }: Pipeline) {
    super({ logger: dependencies.environment.logger, sequentialApplies: true });
    this.#deps = dependencies;
    this.#id = id;
    this.#peers = members.filter((member) => member.id !== dependencies.nodeId);
    const rank = (peer: NodeRef): number => Number(peer.id !== this.#leaderId);
    const peers = () => this.#peers.toSorted((a, b) => rank(a) - rank(b));
    this.#data = new EntryData({ ...dependencies, pipelineId: id, peers });
    this.#applier = new Applier(dependencies, id);
  }

  override get dataApi(): StateMachineDataApi {
    return {
      // A decoded request has no view of its message, and only `write` uses the data.
      borrowsData: true,
      write: (entry, context) => this.#writeData(entry, context),
      read: (entry, context) => this.#readData(entry, context),
      // `write` has done all that an acknowledgement needs.
      flush: () => DONE,
      truncate: (index) => this.#data.truncate(index),
    };
  }

  override get streamApi(): StateMachineStreamApi {
    const { environment, containers } = this.#deps;
    return {
      stream: ({ message }) => openBlockStream(environment, containers, this.#id, message),
      // The entry with which Ozone's client ends a stream commits nothing.
      link: () => undefined,
    };
  }

  override async initialize(server: StateMachineServer): Promise<void> {
    this.#server = server;
    this.#snapshot = this.#deps.environment.index.get(APPLIED, this.#id);
    if (this.#snapshot !== undefined) this.setLastAppliedTermIndex(this.#snapshot);
    await this.#applier.recover(this.lastAppliedTermIndex.index);
  }

  override reinitialize(): Promise<void> {
    return DONE;
  }

  /** Call it before the group is closed. */
  stop(): void {
    this.#data.stop();
  }

  override close(): void {
    this.notifyNotLeader();
  }

  /** On the leader: logs the close of a container. */
  closeContainer(containerId: number): Promise<void> {
    return this.#writeOwn(createRequest(Command.CloseContainer, containerId));
  }

  /**
   * On the leader: resolves when every acknowledged write is applied here. With `isLast`, the
   * block takes no write after that. The entry is a StreamInit, which the first release ignores.
   */
  settle({ containerId, localId }: BlockId, isLast: boolean): Promise<void> {
    return this.#writeOwn({ ...createRequest(Command.StreamInit, containerId, localId), isLast });
  }

  override startTransaction(context: TransactionContext): Promise<void> | undefined {
    const { environment, containers, memory } = this.#deps;
    const message = context.logData;
    if (this.#ownMessages.has(message)) return undefined;
    if (memory.pendingBytes > environment.settings.maxPendingBytes) {
      throw new ResourceUnavailableException('the datanode has too many bytes of pending writes');
    }
    try {
      const { header, data } = splitFrame(message);
      context.logData = header;
      if (context.dataStream !== undefined) {
        parseStreamHeader(message);
        return undefined;
      }
      const request = decodeRequest(header);
      checkWrite(request);
      context.stateMachineContext = newWrite(request);
      context.stateMachineData = request.command === Command.PutBlock ? COMMIT_MARKER : data;
      if (request.command !== Command.PutBlock) {
        const { clientRequest } = context;
        if (!clientRequest || !this.#deps.isLocal(clientRequest))
          return this.#verify(request, data);
        // The writer has just computed the checksums from these bytes (spec: O-37a).
        checkMatch(request, data.length === request.chunk?.length);
        request.dataCrc = clientRequest.dataCrc;
        return undefined;
      }
      const container = writableContainer(containers, this.#id, request);
      const unknown = unknownChunks(container, request).filter(
        (chunk) => !this.#isVerifying(request, chunk),
      );
      if (unknown.length === 0) return undefined;
      return container.openBlock(request.localId).discover(unknown);
    } catch (error) {
      throw this.#refused(error);
    }
  }

  override preAppendTransaction(context: TransactionContext): void {
    const { containers, memory } = this.#deps;
    const write = this.#writeOf(context);
    const { request } = write;
    if (request.command === Command.StreamInit) {
      if (request.isLast) containers.get(request.containerId)?.finalizing.add(request.localId);
      return;
    }
    try {
      if (request.command === Command.CloseContainer) {
        containers.ofPipeline(request.containerId, this.#id).isClosing = true;
        return;
      }
      admit(writableContainer(containers, this.#id, request), request);
    } catch (error) {
      throw this.#refused(error);
    }
    const bytes = context.stateMachineData?.length ?? 0;
    write.leadership = this.#leadership;
    this.#leadership.pendingBytes += bytes;
    memory.pendingBytes += bytes;
  }

  /** An entry may prove too large after `preAppendTransaction`. */
  override cancelTransaction(context: TransactionContext): void {
    const write = context.stateMachineContext as Write | undefined;
    if (write?.leadership === undefined) return;
    this.#release(write, context);
    const container = this.#deps.containers.get(write.request.containerId);
    const block = container?.openBlocks.get(write.request.localId);
    container?.proposed.delete(write.request.localId);
    if (block?.logged?.index === Number.POSITIVE_INFINITY) block.logged = undefined;
    block?.forget();
  }

  applyTransaction(context: TransactionContext): Promise<Uint8Array> | Uint8Array {
    if (this.#applyFailure !== undefined) throw this.#applyFailure;
    try {
      const write = this.#writeOf(context);
      const isUnchecked = write.data === 'unseen' && write.request.command === Command.PutBlock;
      const data = typeof write.data === 'string' ? undefined : write.data;
      const wait = isUnchecked ? this.#applier.verify(write.request) : data;
      const capacity = this.#deps.environment.index.capacity();
      if (wait === undefined && capacity === undefined) return this.#apply(write, context);
      return Promise.all([wait, capacity])
        .then(() => this.#apply(write, context))
        .catch((error) => this.#failApply(error));
    } catch (error) {
      return this.#failApply(error);
    }
  }

  query(): never {
    throw refusal("blocks are read from the datanode's read port, not through Raft");
  }

  override async takeSnapshot(captured?: () => void): Promise<number> {
    if (this.#applyFailure !== undefined) throw this.#applyFailure;
    const position = this.lastAppliedTermIndex;
    if (position.index < 0) return -1;
    const { index } = this.#deps.environment;
    index.write((tx) => tx.put(APPLIED, this.#id, position));
    captured?.();
    await index.flush();
    this.#snapshot = position;
    return position.index;
  }

  override getLatestSnapshot(): SnapshotInfo | undefined {
    return this.#snapshot === undefined ? undefined : { termIndex: this.#snapshot, files: [] };
  }

  notifyLeaderChanged(_memberId: string, leaderId: string): void {
    this.#leaderId = leaderId;
  }

  notifyLeaderReady(): void {
    this.#deps.onNews();
  }

  notifyNotLeader(): void {
    this.#deps.memory.pendingBytes -= this.#leadership.pendingBytes;
    this.#leadership = { pendingBytes: 0 };
    this.#forgetProposals();
    this.#deps.onNews();
  }

  notifyLogFailed(cause: Error): void {
    this.#fail(`its log has failed: ${cause.message}`);
  }

  notifyFollowerSlowness(_role: RoleInfo, peer: RaftPeer): void {
    this.#fail(`the member at ${peer.address} does not answer`);
  }

  notifyExtendedNoLeader(): void {
    this.#fail('it has no leader');
  }

  async notifyInstallSnapshotFromLeader(): Promise<undefined> {
    this.#fail('this member needs entries that the leader has purged');
  }

  /** Raft keeps the writes of each client in order while one of them waits here. */
  #verify(request: DatanodeRequest, data: Uint8Array): Promise<void> | undefined {
    const verdict = this.#deps.environment.checksums.matches(request.chunk as Chunk, data);
    if (typeof verdict === 'boolean') {
      checkMatch(request, verdict);
      return undefined;
    }
    this.#verifying.add(request);
    return verdict
      .then((isMatch) => {
        this.#verifying.delete(request);
        checkMatch(request, isMatch);
      })
      .catch((error) => {
        throw this.#refused(error);
      });
  }

  /** Such a chunk is not looked for in the file. `admit` sees whether it has arrived after all. */
  #isVerifying({ containerId, localId }: BlockId, chunk: Chunk): boolean {
    return [...this.#verifying].some(
      (one) =>
        one.containerId === containerId && one.localId === localId && sameChunk(chunk, one.chunk),
    );
  }

  async #writeOwn(request: DatanodeRequest): Promise<void> {
    if (this.#server === undefined) throw refusal('the pipeline has not started');
    const message = encodeRequest(request);
    this.#ownMessages.add(message);
    await this.#server.write(message);
  }

  #writeOf(context: TransactionContext): Write {
    context.stateMachineContext ??= newWrite(decodeRequest(context.logData));
    return context.stateMachineContext as Write;
  }

  #writeData(entry: LogEntry, context: TransactionContext): Promise<void> {
    const write = this.#writeOf(context);
    const isVerified = context.clientRequest !== undefined;
    write.data = this.#data.write(entry, write.request, isVerified).then(() => {
      write.data = 'stored';
    });
    return write.data;
  }

  async #readData(entry: LogEntry, context: TransactionContext | undefined): Promise<Uint8Array> {
    const write = context?.stateMachineContext as Write | undefined;
    try {
      await write?.data;
      return await this.#data.read(
        entry,
        write?.request ?? decodeRequest(logDataOf(entry) as Uint8Array),
      );
    } catch (error) {
      this.#fail(messageOf(error));
      throw error;
    }
  }

  #apply(write: Write, context: TransactionContext): Uint8Array {
    const { request } = write;
    const { term, index } = context.logEntry as LogEntry;
    const position = { term, index };
    if (request.command === Command.StreamInit) {
      if (request.isLast) this.#applier.finalize(request);
      return encodeResponse(request, { result: Result.SUCCESS });
    }
    const response = this.#applier.apply(request, position);
    this.#release(write, context);
    return encodeResponse(request, response);
  }

  #release(write: Write, context: TransactionContext): void {
    if (write.leadership === this.#leadership) {
      const bytes = context.stateMachineData?.length ?? 0;
      this.#leadership.pendingBytes -= bytes;
      this.#deps.memory.pendingBytes -= bytes;
    }
    write.leadership = undefined;
  }

  /** What was proposed is applied or truncated before this member leads again. */
  #forgetProposals(): void {
    for (const container of this.#deps.containers.unclosed(this.#id)) {
      container.proposed.clear();
      container.finalizing.clear();
      container.isClosing = false;
    }
  }

  #refused(error: unknown): Error {
    this.#deps.environment.metrics.refusedWrites.increment();
    return error instanceof StateMachineException ? error : refusal(messageOf(error));
  }

  #fail(why: string): void {
    if (this.failure !== undefined || this.#deps.environment.signal.aborted) return;
    this.failure = why;
    const text = `pipeline ${this.#id} must be closed: ${why}`;
    this.logger.log('warn', text, logEvent({ code: 'pipeline-failed' }));
    this.#deps.onNews();
  }

  /** Raft counts a rejected apply as applied, so nothing may be applied after it. */
  #failApply(error: unknown): never {
    this.#applyFailure ??= error;
    this.#fail(`an entry cannot be applied: ${messageOf(error)}`);
    throw error;
  }
}
