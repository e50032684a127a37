import type { TermIndex } from 'kontiki';
import { loanOf } from 'kontiki/internal';
import type { Transaction } from '../../db/types.js';
import { messageOf, StoreError } from '../../model/errors.js';
import {
  Command,
  type DatanodeRequest,
  type DatanodeResponse,
  Result,
} from '../../proto/datanode-types.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import type { Environment } from '../environment.js';
import { slicesOf, trySlice } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { APPLIED, type Block, createBlock } from '../storage/rows.js';

export interface ApplierDependencies {
  readonly environment: Environment;
  readonly containers: ContainerSet;
}

/** Applies the log entries of one pipeline to the index. */
export class Applier {
  readonly #deps: ApplierDependencies;
  readonly #pipelineId: string;

  constructor(dependencies: ApplierDependencies, pipelineId: string) {
    this.#deps = dependencies;
    this.#pipelineId = pipelineId;
  }

  /** Finds the pack records of the entries after `appliedIndex`. */
  async recover(appliedIndex: number): Promise<void> {
    const { containers } = this.#deps;
    for (const container of containers.unclosed(this.#pipelineId)) {
      await container.settled();
      if (container.row.state !== 'open' || container.isAbsent) continue;
      // The blocks that are not found make the container corrupt when their entries are applied.
      try {
        container.needsRecovery = true;
        await container.packs.recover(appliedIndex);
        container.needsRecovery = false;
      } catch (error) {
        containers.onWriteError(container, error);
      }
    }
  }

  /**
   * Before an entry from an earlier run is applied: checks that its bytes are there. Without
   * `syncWrites`, a power failure may have lost them.
   */
  async verify(request: DatanodeRequest): Promise<void> {
    if (request.command !== Command.PutBlock) return;
    const { containers } = this.#deps;
    const { containerId, localId } = request;
    const container = containers.ofPipeline(containerId, this.#pipelineId);
    if (container.row.state !== 'open' || container.isAbsent) return;
    const found = container.find(localId);
    if (found === 'deleted') return;
    const chunks = request.chunks.slice(found?.chunks.length ?? 0);
    if (await this.#renew(container, { localId, chunks, record: undefined })) {
      container.syncLater(container.blockPath(localId));
      container.syncLater();
    } else if ((await container.load(localId)) !== 'deleted') {
      container.markCorrupt(`${nameOf(request)} is logged, and its bytes are not here`);
    }
  }

  /**
   * Applies an entry, atomically with its position. With `isInOrder` false an earlier entry was
   * left out, and the position stays before that one. Throws for an open container without its
   * disk.
   */
  apply(request: DatanodeRequest, position: TermIndex, isInOrder = true): DatanodeResponse {
    const { environment, containers } = this.#deps;
    const container = containers.ofPipeline(request.containerId, this.#pipelineId);
    if (container.row.state === 'open' && container.isAbsent) {
      throw new StoreError('Unavailable', `the disk of container ${container.id} is missing`);
    }
    return environment.index.write((tx) => {
      if (isInOrder) tx.put(APPLIED, this.#pipelineId, position);
      if (request.command === Command.CloseContainer) return this.#close(tx, container);
      if (container.row.state !== 'open') {
        const message = `container ${container.id} is closed`;
        return { result: Result.CONTAINER_NOT_OPEN, message };
      }
      if (request.command === Command.WriteChunk) return { result: Result.SUCCESS };
      environment.metrics.blockCommits.increment();
      return request.command === Command.PutBlock
        ? this.#putBlock(tx, container, request, position.index)
        : this.#putSmallFile(tx, container, request, position);
    });
  }

  /** Applies the finalization of a block. Applying it twice changes nothing. */
  finalize({ containerId, localId }: DatanodeRequest): void {
    const container = this.#deps.containers.get(containerId);
    if (container?.row.state !== 'open') return;
    container.finalizing.delete(localId);
    container.finalizeBlock(localId);
  }

  /** Whether the file has these chunks, which are then written again for the next fsync. */
  async #renew(container: Container, block: Pick<Block, 'localId' | 'chunks' | 'record'>) {
    const { environment, containers } = this.#deps;
    for (const slice of slicesOf(block)) {
      const data = await trySlice(environment, container, block, slice);
      if (data === undefined) return false;
      const path = container.blockPath(block.localId);
      // A full disk must not keep the entry from being applied.
      try {
        await environment.files.writeAgain(path, slice.offset, data);
        // A write that has timed out may still read the buffer.
        loanOf(data)?.release();
      } catch (error) {
        environment.logger.log('warn', `cannot write ${path} again: ${messageOf(error)}`);
        containers.onWriteError(container, error);
      }
    }
    return true;
  }

  #close(tx: Transaction, container: Container): DatanodeResponse {
    container.isClosing = false;
    if (container.row.state === 'open') container.close(tx);
    return { result: Result.SUCCESS };
  }

  #putBlock(
    tx: Transaction,
    container: Container,
    request: DatanodeRequest,
    commitSequenceId: number,
  ): DatanodeResponse {
    const { localId } = request;
    const found = container.find(localId);
    container.recordCommit(tx, commitSequenceId);
    if (found === 'deleted') {
      return { result: Result.NO_SUCH_BLOCK, message: `${nameOf(request)} is deleted` };
    }
    const own = createBlock(localId, commitSequenceId, request.chunks);
    const block = found && found.length > own.length ? { ...found, commitSequenceId } : own;
    container.replace(tx, localId, [found, block]);
    const open = container.openBlocks.get(localId);
    if (open?.logged?.index === commitSequenceId) {
      open.logged = undefined;
      if (request.isLast && open.heldEnd <= block.length) {
        container.openBlocks.delete(localId);
        this.#deps.environment.tasks.add(`finish ${nameOf(request)}`, open.finish(block.length));
      }
    }
    return { result: Result.SUCCESS, committed: { commitSequenceId, length: own.length } };
  }

  #putSmallFile(
    tx: Transaction,
    container: Container,
    request: DatanodeRequest,
    { term, index: commitSequenceId }: TermIndex,
  ): DatanodeResponse {
    const { localId, chunks } = request;
    const staged = container.packs.staged.delete(commitSequenceId);
    container.proposed.delete(localId);
    const found = container.find(localId);
    if (found !== undefined) {
      container.recordCommit(tx, commitSequenceId);
      container.markForCleanup(tx);
      if (found !== 'deleted') return { result: Result.SUCCESS, committed: found };
      return { result: Result.NO_SUCH_BLOCK, message: `${nameOf(request)} is deleted` };
    }
    const isOwn = staged?.localId === localId && staged.term === term >>> 0;
    const record = isOwn ? staged.position : undefined;
    if (record === undefined) {
      container.markCorrupt(`${nameOf(request)} is logged, and its bytes are not here`);
    } else if (staged?.chunk === undefined) {
      // It is from an earlier run, which may have ended before the fsync.
      container.syncLater(container.packs.pathOf(record[0]));
    }
    const block = createBlock(localId, commitSequenceId, chunks, record);
    const recoverFrom = container.packs.firstStaged ?? record ?? container.row.recoverFrom;
    container.addCommitted(tx, block, { commitSequenceId, recoverFrom });
    return { result: Result.SUCCESS, committed: block };
  }
}
