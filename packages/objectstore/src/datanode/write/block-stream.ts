import type { DataStreamSink, Logger } from 'kontiki';
import { MAX_BLOCK_BYTES } from '../../model/blocks.js';
import type { Chunk, RunningChecksums } from '../../model/checksums.js';
import { decodeRequest, splitFrame } from '../../proto/datanode-request.js';
import { Command, commandName, type DatanodeRequest } from '../../proto/datanode-types.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import type { OpenBlock } from '../storage/open-block.js';
import { checkIds, notOpen, refusal, writableContainer } from './admission.js';

/** Ozone's client ends a stream with a copy of its last PutBlock, which is cut off again. */
const MAX_TRAILER_BYTES = 1024 * 1024 + 4;

interface StreamTarget {
  readonly environment: Environment;
  readonly containers: ContainerSet;
  readonly container: Container;
  readonly localId: number;
  readonly block: OpenBlock;
  readonly stream: RunningChecksums;
}

/** Writes a data stream to a block's file. Only a PutBlock through Raft commits the bytes. */
export class BlockSink implements DataStreamSink {
  readonly acceptsSharedMemory = true;
  readonly #target: StreamTarget;

  constructor(target: StreamTarget) {
    this.#target = target;
  }

  get container(): Container {
    return this.#target.container;
  }

  write(data: Uint8Array, offset: number): Promise<void> {
    return this.writev([data], offset);
  }

  async writev(parts: readonly Uint8Array[], offset: number): Promise<void> {
    const { block, stream } = this.#target;
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    if (offset + length > MAX_BLOCK_BYTES + MAX_TRAILER_BYTES) {
      throw refusal(`a block has at most ${MAX_BLOCK_BYTES} bytes`);
    }
    // The PutBlock will be refused, unless it came before and this is its trailer.
    if (!this.account(length)) return;
    await this.#onDisk(block.appendToStream(stream, parts));
  }

  /** Appends the bytes of a writer in this process, which ends with `vouch`. */
  async writeUnchecked(parts: readonly Uint8Array[]): Promise<void> {
    const { block, stream } = this.#target;
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    if (this.account(length)) await this.#onDisk(block.writeUnchecked(stream, parts));
  }

  vouch(chunks: readonly Chunk[]): void {
    this.#target.block.vouch(this.#target.stream, chunks);
  }

  /** Counts bytes against the disk, or throws. False if the container takes no more. */
  account(bytes: number): boolean {
    const { environment, container } = this.#target;
    const { id, disk, row } = container;
    if (disk === undefined || disk.isExhausted) {
      throw notOpen(`the disk of container ${id} is full or has failed`);
    }
    if (row.state !== 'open') return false;
    disk.consume(bytes);
    environment.metrics.written.increment(bytes);
    return true;
  }

  /** Resolves to the path at which another thread writes the stream; see `drafts.ts`. */
  createDraft(): Promise<string> {
    const { block, stream } = this.#target;
    return this.#onDisk(block.createDraft(stream));
  }

  async adoptDraft(chunks: readonly Chunk[]): Promise<void> {
    const { container, localId, block, stream } = this.#target;
    // A repair may put the block there as soon as the container is no longer open.
    const isOpen = container.row.state === 'open' && container.isReplica;
    if (!isOpen || container.openBlocks.get(localId) !== block) {
      throw notOpen(`container ${container.id} is closed`);
    }
    await this.#onDisk(block.adoptDraft(stream, chunks));
  }

  /** Nothing of a stream counts before its PutBlock, which fsyncs it. */
  sync(): void {}

  close(): void {}

  async cleanUp(): Promise<void> {
    const { container, localId, block, stream } = this.#target;
    if (block.draftPath !== undefined) await block.removeDraft(block.draftPath);
    const isCurrent = container.openBlocks.get(localId) === block;
    if (!isCurrent || !block.endStream(stream)) return;
    // A repair may have put the block there since. If not, the container's sweep removes the file.
    if (container.row.state !== 'open') return;
    await block.remove();
    if (block.heldEnd === 0 && block.logged === undefined) {
      container.openBlocks.delete(localId);
    }
  }

  #onDisk<Result>(work: Promise<Result>): Promise<Result> {
    const { containers, container } = this.#target;
    return work.catch((error) => {
      containers.onWriteError(container, error);
      throw error;
    });
  }
}

/** The reasons for which a healthy member refuses a data stream. */
const ROUTINE_REFUSALS = [
  // The writer has not heard yet that the container or its pipeline is closed.
  /container \d+ is closed$/,
  /group-\w+ not found\.$/,
  // The writer has left this member behind, and its log entry has overtaken the stream's packets or
  // the stream's header (spec: O-172).
  /the block no longer takes this data stream$/,
  /was written or deleted before$/,
];

/**
 * Raft warns of every failed stream. The routine refusals are recognized by their text, because the
 * earlier members of a chain get nothing else.
 */
export function withRoutineRefusals(logger: Logger): Logger {
  return {
    isEnabled: (level) => logger.isEnabled(level),
    log(level, message, fields) {
      const isFailedStream = level === 'warn' && /data stream \S+ failed: /.test(message);
      const isRoutine = isFailedStream && ROUTINE_REFUSALS.some((one) => one.test(message));
      if (!isRoutine) logger.log(level, message, fields);
      else if (logger.isEnabled('debug')) logger.log('debug', message, fields);
    },
  };
}

/** Throws unless the message is a StreamInit. */
export function parseStreamHeader(message: Uint8Array): DatanodeRequest {
  const request = decodeRequest(splitFrame(message).header);
  if (request.command !== Command.StreamInit) {
    throw refusal(`the command ${commandName(request.command)} does not open a data stream`);
  }
  checkIds(request);
  return request;
}

/** Accepts a data stream for a block that has no bytes yet. */
export async function openBlockStream(
  environment: Environment,
  containers: ContainerSet,
  pipelineId: string,
  header: Uint8Array,
): Promise<BlockSink> {
  const request = parseStreamHeader(header);
  const container = writableContainer(containers, pipelineId, request);
  return await openSink(environment, containers, container, request.localId);
}

/** The same in a container that is known to take writes. */
export async function openSink(
  environment: Environment,
  containers: ContainerSet,
  container: Container,
  localId: number,
): Promise<BlockSink> {
  const isUsed = container.openBlocks.has(localId) || container.proposed.has(localId);
  if (isUsed || container.hasRow(localId)) {
    throw notOpen(
      `${nameOf({ containerId: container.id, localId })} was written or deleted before`,
    );
  }
  const block = container.openBlock(localId);
  const stream = await block.openStream().catch((error) => {
    containers.onWriteError(container, error);
    throw error;
  });
  return new BlockSink({ environment, containers, container, localId, block, stream });
}
