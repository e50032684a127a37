import { messageOf } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { Runtime } from '../../../common/runtime.js';
import { RaftIOException } from '../../../protocol/exceptions.js';
import { InstallSnapshotResult, type SnapshotChunk } from '../../../protocol/server-messages.js';
import type { VirtualFileSystem } from '../../../runtime/index.js';
import { discardIncoming, IncomingSnapshot, incomingDirectory } from '../../../storage/index.js';
import type { RaftStorage } from '../../../storage/types.js';
import type { RetryCacheStore } from '../../retry-cache/retry-cache-store.js';
import type { SnapshotReload } from './snapshot-reload.js';

interface Transfer {
  readonly requestId: string;
  readonly leaderTerm: number;
  readonly index: number;
  /** Undefined when the snapshot is not needed. */
  readonly incoming: IncomingSnapshot | undefined;
  expected: number;
}

/** Request ids are used as directory names. */
const SAFE_ID = /^[A-Za-z0-9_-]{1,100}$/;

/** What `ChunkReceiver` uses of its division. */
export interface ChunkReceiverDependencies {
  readonly fileSystem: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly storage: Pick<
    RaftStorage,
    'rootDirectory' | 'stateMachineDirectory' | 'temporaryDirectory'
  >;
  readonly retryCacheStore: Pick<RetryCacheStore<object>, 'pathOf'>;
}

/**
 * Receives the chunks of a snapshot in strict order (spec: consensus 5.3). A transfer is identified
 * by its request id and the leader's term (spec: H-24). Chunk 0 starts a new transfer and removes
 * the previous one's files.
 */
export class ChunkReceiver {
  readonly #deps: ChunkReceiverDependencies;
  readonly #reload: SnapshotReload;
  #transfer: Transfer | undefined;

  constructor(deps: ChunkReceiverDependencies, reload: SnapshotReload) {
    this.#deps = deps;
    this.#reload = reload;
  }

  /** Handles a chunk. Rejects and aborts the transfer if the chunk is invalid. */
  async take(leaderTerm: number, chunk: SnapshotChunk): Promise<InstallSnapshotResult> {
    const { requestIndex, requestId } = chunk;
    if (requestIndex === 0) await this.#start(leaderTerm, chunk);
    const transfer = this.#transfer;
    if (transfer?.requestId !== requestId || transfer.leaderTerm !== leaderTerm) {
      return InstallSnapshotResult.SNAPSHOT_EXPIRED;
    }
    if (requestIndex !== transfer.expected) {
      await this.abandon();
      throw new RaftIOException(`expected chunk ${transfer.expected}, got ${requestIndex}`);
    }
    transfer.expected++;
    if (transfer.incoming === undefined || this.#isCovered(chunk)) {
      return InstallSnapshotResult.ALREADY_INSTALLED;
    }
    try {
      for (const fileChunk of chunk.fileChunks) await transfer.incoming.write(fileChunk);
      if (!chunk.done) return InstallSnapshotResult.SUCCESS;
      await transfer.incoming.complete();
    } catch (error) {
      await this.abandon();
      throw error;
    }
    return this.#install(transfer.incoming, chunk);
  }

  /** True if the log or another leader has already delivered what this transfer covers. */
  get isSuperseded(): boolean {
    const transfer = this.#transfer;
    return transfer?.incoming !== undefined && this.#reload.isCovered(transfer.index);
  }

  /** Removes a superseded transfer's files. Its remaining chunks get ALREADY_INSTALLED. */
  async dropSuperseded(): Promise<void> {
    const transfer = this.#transfer;
    if (transfer === undefined || !this.isSuperseded) return;
    this.#transfer = { ...transfer, incoming: undefined };
    await this.#remove(transfer.incoming);
  }

  /** Removes the files of an incomplete transfer. */
  async abandon(): Promise<void> {
    const transfer = this.#transfer;
    this.#transfer = undefined;
    await this.#remove(transfer?.incoming);
  }

  async #remove(incoming: IncomingSnapshot | undefined): Promise<void> {
    try {
      await incoming?.abandon();
    } catch (error) {
      const text = `failed to remove the files of an aborted transfer: ${messageOf(error)}`;
      this.#deps.logger.log('warn', text, { error });
    }
  }

  async #start(leaderTerm: number, chunk: SnapshotChunk): Promise<void> {
    const { requestId } = chunk;
    const { storage, fileSystem, logger, runtime, retryCacheStore } = this.#deps;
    await this.abandon();
    if (!SAFE_ID.test(requestId)) throw new RaftIOException('the request id is not acceptable');
    let incoming: IncomingSnapshot | undefined;
    if (!this.#isCovered(chunk)) {
      await discardIncoming({ storage, fs: fileSystem, logger });
      incoming = await IncomingSnapshot.create({
        directory: incomingDirectory(storage, requestId),
        retryCachePath: retryCacheStore.pathOf(chunk.termIndex),
        fs: fileSystem,
        logger,
        wallTimeMs: () => runtime.clock.wallTimeMs(),
      });
      logger.log('info', `receiving the snapshot at ${chunk.termIndex.index}`);
    }
    const { index } = chunk.termIndex;
    this.#transfer = { requestId, leaderTerm, index, incoming, expected: 0 };
  }

  #isCovered(chunk: SnapshotChunk): boolean {
    return this.#reload.isCovered(chunk.termIndex.index);
  }

  async #install(incoming: IncomingSnapshot, chunk: SnapshotChunk): Promise<InstallSnapshotResult> {
    const isInstalled = await this.#reload.install(chunk.termIndex, incoming.directory);
    if (!isInstalled) await this.abandon();
    this.#transfer = undefined;
    const { SUCCESS, ALREADY_INSTALLED } = InstallSnapshotResult;
    return isInstalled ? SUCCESS : ALREADY_INSTALLED;
  }
}
